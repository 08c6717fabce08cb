/** What a snap length has cut off is no evidence that a client keeps its server waiting. */
import { expect, test } from 'vitest';
import { CONTEXT } from '#proto/context.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { meterBytes } from '#test/kit/traffic/metering.ts';
import { ethernet, ip6, pcap, tcp } from '#test/kit/traffic/packets.ts';
import { START_MS } from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['2001:db8:1:0:0:0:0:9', '2001:db8:2:0:0:0:0:7'];
const HEAD = 'GET /orders HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: okhttp/4.12.0\r\n';
const { waited, stalled } = CONTEXT;

/** Who is blamed if the client sends `pieces` ten seconds apart, and the server never responds. */
const blameOf = (pieces: readonly string[], snap: number): number => {
  const next = [100, 900];
  const segment = (side: number, second: number, flags: string, text = '') => {
    const [from, to] = side === 0 ? [50_000, 80] : [80, 50_000];
    const numbers = { sequence: next[side]!, acknowledgement: next[1 - side]! };
    const body = [...tcp({ from, to, flags, ...numbers }), ...Buffer.from(text)];
    next[side] = next[side]! + text.length + Number(flags.includes('S'));
    const datagram = side === 0 ? ip6(CLIENT, SERVER, 6, body) : ip6(SERVER, CLIENT, 6, body);
    return { frame: ethernet(datagram), snap, timeUs: START_MS * 1e3 + second * 1e6 };
  };
  const packets = [
    ...[segment(0, 0, 'S'), segment(1, 0, 'SA'), segment(0, 0, 'A')],
    ...pieces.map((text, k) => segment(0, 10 * k, 'A', text)),
    segment(0, 10 * pieces.length, 'FA'),
  ];
  const { columns } = meterBytes(pcap(packets)).batches[0]!;
  return FLOW.get.context(recordsOf(columns), 0) & (waited | stalled);
};

test.each([
  ['nothing', 1_600],
  ['the end of the request', 128],
  ['the TCP window', 68],
])('a whole request waits and a slow one stalls if %s is cut off', (_, snap) => {
  expect(blameOf([`${HEAD}\r\n`], snap)).toBe(waited);
  expect(blameOf([HEAD, 'X-a: b\r\n'], snap)).toBe(stalled);
});
