/** Ingest cannot tell a committee without a quorum from a validator that was away, because its chain is old in both cases. */
import { ingest } from '../ingest/protocol.ts';
import { pathTo } from './machine/tree.ts';
import type { Fx, State } from './messages.ts';

/** A validator that keeps up may lack the newest block for a moment, but its head is then only a few views old. */
const VIEWS_BEHIND_MIN = 8;

/** Tells ingest if a verified certificate shows that the others have gone on without this validator. */
export const checkCatchingUp = ({ machine }: State, fx: Fx): void => {
  if (machine === undefined) return;
  const { highQc, head } = machine;
  if (highQc.view - head.header.view < VIEWS_BEHIND_MIN) return;
  if (pathTo(machine, highQc.blockHash).kind === 'gap') fx.tell(ingest, { kind: 'catchingUp' });
};
