/**
 * Recognises an sFlow datagram that arrives again, as over two relays. Its samples cannot show that, because a flood consists of
 * equal packets. The sequence number cannot either, because switches may have the same agent address, and restart.
 */
import { crc32 } from 'node:zlib';

/** A datagram is remembered for one or two periods. A period ends after this time, or after this many datagrams. */
const PERIOD_US = 2e6;
const PERIOD_MAX = 1 << 15;

/** Notes a datagram. If it is a copy, returns the `domain` with which it came first. */
export type Copies = (
  datagram: DataView,
  sequence: number,
  domain: string,
  nowUs: number,
) => string | undefined;

export const copies = (): Copies => {
  let [newer, older] = [new Map<number, string>(), new Map<number, string>()];
  let beganUs = 0;
  return (datagram, sequence, domain, nowUs) => {
    const sinceUs = Math.abs(nowUs - beganUs);
    if (sinceUs >= PERIOD_US || newer.size >= PERIOD_MAX) {
      older = sinceUs < 2 * PERIOD_US ? newer : new Map();
      newer = new Map();
      beganUs = nowUs;
    }
    // The checksum alone would be equal by chance every few minutes on a busy collector.
    const key = (sequence % 2 ** 21) * 2 ** 32 + crc32(datagram);
    const first = newer.get(key) ?? older.get(key);
    if (first === undefined) newer.set(key, domain);
    return first;
  };
};
