/**
 * The form in which packets, flows, windows and verdicts travel, as one text. Machines are upgraded one after the other, and whoever
 * reads records that are laid out in another way accuses the innocent. So it stands in the declarations of messages with records:
 * nodes that differ in it refuse each other (runtime/remote/wire.ts).
 */
import { FEATURE_NAMES, FLOW, PACKET, WINDOW } from './flow-batch.ts';
import { THREATS } from './threats.ts';

/**
 * These lie in bytes that earlier releases leave at 0 and do not read, and 0 accuses nobody. So such nodes may still meet. Without
 * `unfinished`, a slow request shows only when its client adds to it.
 */
const IN_SPARE_BYTES: ReadonlySet<string> = new Set([
  'unfinished',
  'freshSynPercent',
  'botPages',
  'botConnections',
]);

const LAYOUTS = [PACKET, FLOW, WINDOW].map(({ size, offset }) => [
  size,
  ...Object.entries(offset).filter(([name]) => !IN_SPARE_BYTES.has(name)),
]);

export const RECORD_FORM: string = [...LAYOUTS, ...FEATURE_NAMES, ...THREATS].join();
