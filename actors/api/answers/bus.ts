/** Requests to this node's bus, which publish orders and follow their outcome. */

import type { RequestOf } from '../requests/request.ts';
import { type Answers, type Context, give, type Outcome, silent, want } from './composer.ts';

export const composeBus = ({ call }: RequestOf<'bus'>, { bus }: Answers, c: Context): Outcome => {
  if (bus === undefined) return want({ part: 'bus', call });
  return bus.ok ? give(bus.value) : silent('the bus', bus.error, c);
};
