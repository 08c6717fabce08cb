/**
 * Recognises an sFlow datagram that arrives again, as over two relays. Its samples cannot show that, because a flood consists of
 * equal packets. The sequence number cannot either, because switches may have the same agent address, and restart.
 */
import { stir } from '../capture/duplicates.ts';
import type { Agent } from './agents.ts';

/** A datagram is remembered for one or two periods. A period ends after this time, or after this many datagrams. */
const PERIOD_US = 2e6;
const PERIOD_MAX = 1 << 15;

/** The head of a datagram, with the address and the uptime of its switch, is at most this long. */
const HEAD_BYTES = 40;

/** Covers the length, the head, and about 32 words spread over the samples. A checksum of all bytes costs as much as several samples. */
const fingerprintOf = (datagram: DataView): number => {
  const { byteLength } = datagram;
  const step = 4 * (1 + (byteLength >> 7));
  let hash = byteLength;
  for (let at = 0; at + 4 <= byteLength; at += at < HEAD_BYTES ? 4 : step) {
    hash = stir(hash, datagram.getInt32(at, true));
  }
  return hash >>> 0;
};

/** Notes a datagram. If it is a copy, returns the `agent` with which it came first. */
export type Copies = (
  datagram: DataView,
  sequence: number,
  agent: Agent,
  nowUs: number,
) => Agent | undefined;

export const copies = (): Copies => {
  let [newer, older] = [new Map<number, Agent>(), new Map<number, Agent>()];
  let beganUs = 0;
  return (datagram, sequence, agent, nowUs) => {
    const sinceUs = Math.abs(nowUs - beganUs);
    if (sinceUs >= PERIOD_US || newer.size >= PERIOD_MAX) {
      older = sinceUs < 2 * PERIOD_US ? newer : new Map();
      newer = new Map();
      beganUs = nowUs;
    }
    // The fingerprint alone would be equal by chance every few minutes on a busy collector.
    const key = (sequence % 2 ** 21) * 2 ** 32 + fingerprintOf(datagram);
    const first = newer.get(key) ?? older.get(key);
    if (first === undefined) newer.set(key, agent);
    return first;
  };
};
