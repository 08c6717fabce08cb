/**
 * The layout of packets, flows, windows and verdicts, as one text. Machines are upgraded one at a time, and an engine that misreads
 * another layout would accuse innocent hosts. So this text is part of the declaration of each message with records, and nodes that
 * differ in it refuse each other (runtime/remote/wire.ts).
 */
import { FEATURE_NAMES, FLOW, PACKET, WINDOW } from './flow-batch.ts';
import { THREATS } from './threats.ts';

/**
 * These fields occupy bytes that earlier releases leave at 0 and do not read. A 0 accuses no host, so such nodes stay compatible.
 * Without `unfinished`, a slow request is noticed only when its client sends more of it.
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
