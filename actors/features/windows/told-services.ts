/** Services whose requests or logins appear in a log, so that nothing has to be inferred from the sizes of their flows. */
import { acquaint, areAcquainted } from './acquaintances.ts';
import { mix } from './sketch.ts';
import type { Windows } from './windows.ts';

/** Added to a port, so that its hash differs from the other keys in `services`. */
const TOLD = 2 ** 21;

/** Records that the log covers the destination service of the current row. */
export const noteTold = ({ services, segment: p }: Windows): void =>
  acquaint(services, p.destinationHash, mix(TOLD + p.destinationPort), p.second);

export const isTold = ({ services, segment: p }: Windows): boolean =>
  areAcquainted(services, p.destinationHash, mix(TOLD + p.destinationPort), p.second);
