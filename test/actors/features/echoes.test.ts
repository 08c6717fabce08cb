/** Monitors ping one host with several sizes at once, to watch both its latency and the MTU of its path. */
import { expect, test } from 'vitest';
import { lastWindow, windowsOf } from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['10.3.0.9', '81.2.69.1'];
const REQUEST = { from: CLIENT, to: SERVER, protocol: 1, icmpType: 8 };
const REPLY = { from: SERVER, to: CLIENT, protocol: 1, icmpType: 0 };

test.each([
  [[1_400, 56], [1_400, 56], 0],
  [[1_400, 56], [56, 1_400], 0],
  [[1_400, 1_400, 500, 56], [1_400, 1_400, 500, 56], 0],
  [[1_400, 56], [1_000, 56], 20],
  [[1_400, 56], [1_400, 1_400], 20],
])('20 rounds of pings of %j bytes with replies of %j have %i swollen', (asked, echoed, count) => {
  const packets = Array.from({ length: 20 }, (_, k) => [
    ...asked.map((payload) => ({ ...REQUEST, atMs: 100 * k, payload })),
    ...echoed.map((payload) => ({ ...REPLY, atMs: 100 * k + 30, payload })),
  ]).flat();
  expect(lastWindow(windowsOf(packets), 'source', CLIENT, 10_000).of('swollenEchoes')).toBe(count);
});
