/** NAT gateways and old systems give clients ports below those of many services. */
import { expect, test } from 'vitest';
import { isInitiator } from '#actors/telemetry/exporters/joining.ts';
import { flagPresumer } from '#actors/telemetry/exporters/presumed-flags.ts';
import { asks, type FlowRecord, type Way } from '#actors/telemetry/exporters/record.ts';
import { parseIp } from '#proto/ip.ts';

const half = (
  sourcePort: number,
  destinationPort: number,
  forward: Way,
  firstUs = 1e15,
): FlowRecord => ({
  addresses: Uint8Array.of(...parseIp('10.0.0.1')!, ...parseIp('10.0.0.2')!),
  ...{ sourcePort, destinationPort, protocol: 6, icmpType: 0, icmpCode: 0, forward },
  ...{ firstUs, lastUs: firstUs, isTimeUnknown: false, sampling: 1 },
});
const TALK = { packets: 6, bytes: 900, flags: undefined };
const RESET = { packets: 1, bytes: 40, flags: undefined };

test.each([
  [
    'a database answers within the millisecond',
    5432,
    { ...TALK, flags: 0x1b },
    { ...TALK, flags: 0x1b },
    0,
  ],
  ['a remote desktop sends first in mid-connection', 3389, TALK, TALK, -5_000],
  ['an unknown service answers later', 7777, TALK, TALK, 5_000],
  ['a high port refuses a probe', 50_000, { ...RESET, bytes: 60 }, RESET, 5_000],
])('the client on port 2000 is the initiator if %s', (_, port, there, back, afterUs) => {
  const [client, server] = [half(2000, port, there), half(port, 2000, back, 1e15 + afterUs)];
  expect([isInitiator(client, server, 0), isInitiator(server, client, 0)]).toEqual([true, false]);
});

test("without flags, a database's lone reset is not taken for a SYN", () => {
  const presume = flagPresumer();
  const records = [half(5432, 2000, RESET), half(2000, 5432, RESET)];
  expect(records.map((one) => asks(presume(one, { both: 0, one: 0 })))).toEqual([false, true]);
});
