/** A flow of which the sensor has missed a part may look like an attack only for that reason, so it does not count towards a drop. */
import { expect, test } from 'vitest';
import { config } from '#actors/features/config.ts';
import { createMeter } from '#actors/features/meter/meter.ts';
import { describeInitiators } from '#actors/features/windows/initiators.ts';
import { mayBeOutage } from '#proto/context.ts';
import { recordsOf } from '#proto/flow-batch.ts';
import {
  ACK,
  FIN_ACK,
  newWindows,
  type Packet,
  packetRecords,
  SYN,
  SYN_ACK,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['198.51.100.9', '10.3.0.7'];
/** The server's sequence numbers wrap in its response. */
const FIRST = 2 ** 32 - 100;

/** The segments of one connection, by their indexes. */
const connection = (port: number, order: readonly number[]): Packet[] => {
  const out = { from: CLIENT, to: SERVER, fromPort: port, toPort: 80, flags: ACK };
  const back = { from: SERVER, to: CLIENT, fromPort: 80, toPort: port, flags: ACK };
  const segments = [
    { ...out, flags: SYN, sequence: 100 },
    { ...back, flags: SYN_ACK, sequence: FIRST - 1, acknowledgement: 101 },
    { ...out, sequence: 101, acknowledgement: FIRST },
    { ...out, sequence: 101, acknowledgement: FIRST, payload: 140 },
    { ...back, sequence: FIRST, acknowledgement: 241, payload: 180 },
    { ...back, flags: FIN_ACK, sequence: 80, acknowledgement: 241 },
    { ...out, flags: FIN_ACK, sequence: 241, acknowledgement: 81 },
    { ...back, sequence: 81, acknowledgement: 242 },
  ];
  return order.map((index, atMs) => ({ ...segments[index]!, atMs }));
};

const WHOLE = [0, 1, 2, 3, 4, 5, 6, 7];
const without = (...lost: number[]): number[] => WHOLE.filter((index) => !lost.includes(index));

/** Whether the flow is excused. `others` are further packets of its client. */
const isExcused = (order: readonly number[], others: readonly Packet[] = []): boolean => {
  const packets = connection(50_000, order);
  const meter = createMeter(config.parse({ flowsMax: 1_024 }));
  const view = recordsOf(packetRecords(packets));
  for (let row = 0; row < packets.length; row += 1) meter.packet(view, row);
  meter.flush();
  const flows = recordsOf(meter.take(true)[0]!.columns);
  const windows = newWindows();
  windowsOf([...others, ...packets], windows);
  describeInitiators(windows, flows, 1);
  return mayBeOutage(flows, 0);
};

test.each([
  ['its SYN', [0]],
  ['its SYN-ACK', [1]],
  ['its handshake', [0, 1, 2]],
  ['its request', [3]],
  ['its response', [4]],
  ['the FIN of its server', [5]],
  ['all that its server sent after the handshake', [4, 5, 7]],
])('a flow is excused without %s', (_, lost) => {
  expect(isExcused(without(...lost))).toBe(true);
});

test.each([
  ['is whole', WHOLE],
  ['lacks only an acknowledgement', without(2)],
  ['is seen out of order', [0, 2, 1, 4, 3, 5, 7, 6]],
  ['has retransmissions', [0, 0, 1, 1, 2, 3, 3, 4, 5, 5, 6, 7]],
])('a flow that %s is not', (_, order) => {
  expect(isExcused(order)).toBe(false);
});

test('a flow without an end is excused only if the sensor loses packets of its client', () => {
  const others = (order: readonly number[]): Packet[] =>
    Array.from({ length: 10 }, (_, k) => connection(40_000 + k, order)).flat();
  expect(isExcused([0, 1, 2], others(WHOLE))).toBe(false);
  expect(isExcused([0, 1, 2], others(without(1)))).toBe(true);
  expect(isExcused(WHOLE, others(without(1)))).toBe(false);
});
