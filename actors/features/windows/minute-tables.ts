/**
 * A table whose times have no seconds does not show how a minute's flows were spread, and floods are counted over ten seconds at most.
 * But the busiest ten seconds had at least a sixth of the flows, so a window of that size exaggerates no rate.
 */
import { isSweep, loadOf } from '#proto/unsolicited.ts';
import { WINDOW } from '#proto/window.ts';
import { FAILURES, SUMMED, SUMMED_BYTES } from './record.ts';

const { get, set, size } = WINDOW;

const SPAN_MS = 10_000;
const PARTS = 60_000 / SPAN_MS;
/** The default rules need more flows or packets in a minute for a flood. Quieter hosts get no estimate, so that it cannot accuse them. */
const LOAD_MIN = 600;
const DIVIDED = [
  ...SUMMED,
  ...SUMMED_BYTES,
  ...(['botPages', 'botConnections', 'topPeerPackets'] as const),
];

/** Writes the mean ten seconds of the minute's record at `row` into the next row, if they may be a flood. Returns whether it did. */
export const writeMeanOfMinute = (view: DataView, row: number): boolean => {
  // Distinct ports cannot be divided, so only the whole minute tells a scan from a flood.
  if (isSweep(view, row) === 1) return false;
  if (Math.max(loadOf(view, row), get.flows(view, row)) < LOAD_MIN) return false;
  const mean = row + 1;
  if ((mean + 1) * size > view.byteLength) return false;
  new Uint8Array(view.buffer, view.byteOffset).copyWithin(mean * size, row * size, mean * size);
  set.spanMs(view, mean, SPAN_MS);
  set.startMs(view, mean, get.firstMs(view, row));
  for (const name of DIVIDED) set[name](view, mean, Math.floor(get[name](view, row) / PARTS));
  for (const name of FAILURES) set[name](view, mean, 0);
  return true;
};
