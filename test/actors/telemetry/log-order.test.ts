import { expect, test } from 'vitest';
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { orderOf } from '#actors/telemetry/logs/order.ts';
import { recordReader, type TopicRow } from '#actors/telemetry/topic/records.ts';

const T = 1_700_000_000;
const flow = (second: number): FlowRecord => ({
  addresses: new Uint8Array(32),
  ...{ sourcePort: 1, destinationPort: 2, protocol: 6, icmpType: 0, icmpCode: 0 },
  ...{ firstUs: second * 1e6, lastUs: second * 1e6, isTimeUnknown: false, sampling: 1 },
  forward: { packets: 1, bytes: 40, flags: 2 },
});
const secondsOf = (flows: readonly FlowRecord[]) => flows.map(({ lastUs }) => lastUs / 1e6 - T);

test('flows leave in the order of their ends, and late ones are refused', () => {
  const order = orderOf(10, 100);
  for (const second of [5, 1, 3, 20]) expect(order.put(flow(T + second))).toBe('taken');
  expect(secondsOf(order.take(2))).toEqual([1, 3]);
  expect(order.put(flow(T + 2))).toBe('late');
  expect(secondsOf(order.take(100))).toEqual([5]);
  expect(secondsOf(order.take(100, 11e6))).toEqual([20]);
});

test('beyond the bound the oldest leave early', () => {
  const order = orderOf(600, 10);
  for (let second = 30; second > 0; second--) order.put(flow(T + second));
  expect(secondsOf(order.take(100))).toEqual(Array.from({ length: 20 }, (_, k) => k + 1));
});

test('one line with a wrong time does not hold up the others for long', () => {
  const order = orderOf(10, 1_000);
  order.put(flow(T + 86_400 * 365));
  let taken = 0;
  for (let second = 0; second < 200; second++) {
    if (order.put(flow(T + second)) === 'late') continue;
    taken += order.take(1_000).filter(({ lastUs }) => lastUs < (T + 200) * 1e6).length;
  }
  expect(taken).toBeGreaterThan(180);
  expect(order.newestUs()).toBe((T + 199) * 1e6);
});

test('what a log tells minutes late takes a later turn, at the pace at which it happened', () => {
  const order = orderOf(10, 100);
  const logged = (second: number): FlowRecord => ({ ...flow(T + second), isLogged: true });
  for (const second of [289, 300]) order.put(logged(second));
  expect(secondsOf(order.take(100))).toEqual([289]);
  for (const second of [1, 2, 301, 302, 313]) expect(order.put(logged(second))).toBe('taken');
  expect(secondsOf(order.take(100))).toEqual([300, 1, 301, 2, 302]);
  expect(order.put(logged(-700))).toBe('late');
});

test.each([
  ['half an hour', 1_800],
  ['the hour of summer time', 3_600],
])('a clock that is set back by %s costs a minute of flows at most', (_, backS) => {
  const order = orderOf(10, 1_000);
  const late: number[] = [];
  for (let second = 0; second < 400; second++) {
    const at = T + second - (second < 100 ? 0 : backS);
    for (let k = 0; k < 2; k++) {
      if (order.put({ ...flow(at), isLogged: true }) === 'late') late.push(second);
    }
    order.take(1_000);
  }
  expect(late.at(-1)).toBeLessThanOrEqual(160);
});

test.each([
  [200, true],
  [840, true],
  [1_000, true],
  [300, false],
])(
  'after a step back of %i s flows go on leaving at their pace (logged: %s)',
  (backS, isLogged) => {
    const order = orderOf(70, 10_000);
    const left: number[] = [];
    for (let second = 0; second < 600; second++) {
      order.put({ ...flow(T + second - (second < 200 ? 0 : backS)), isLogged });
      // The last line before the step is an idle connection.
      if (second === 199) order.put({ ...flow(T + second - 100), isLogged });
      left.push(order.take(1_000).length);
    }
    expect(left.slice(340)).toEqual(Array(260).fill(1));
  },
);

test('idle connections that are told together, far too late, leave the clock where it is', () => {
  const order = orderOf(10, 1_000);
  for (const second of [1_989, 2_000]) order.put(flow(T + second));
  order.take(1_000);
  for (let k = 0; k < 200; k++) expect(order.put(flow(T + (k % 10)))).toBe('late');
  expect(order.newestUs()).toBe((T + 2_000) * 1e6);
});

test.each([
  ['half-open connections', false, { proto: 'tcp', history: 'Sh' }],
  ['idle UDP flows', false, { proto: 'udp', history: 'Dd' }],
  ['closed connections', true, { proto: 'tcp', history: 'ShAFf' }],
  ['unanswered SYNs', true, { proto: 'tcp', history: 'S', resp_pkts: 0, resp_ip_bytes: 0 }],
])(
  'a quiet log with %s that are ten minutes late counts as set back: %s',
  (_, isSetBack, fields) => {
    const read = recordReader(undefined);
    const order = orderOf<TopicRow>(10, 1_000);
    for (const second of [980, 1_000, ...Array.from({ length: 100 }, (_, k) => 400 + k)]) {
      const text = JSON.stringify({
        ...{
          'id.orig_h': '10.0.0.1',
          'id.orig_p': 2_000,
          'id.resp_h': '10.0.0.2',
          'id.resp_p': 80,
        },
        ...{ ts: T + second, orig_pkts: 1, orig_ip_bytes: 60, resp_pkts: 1, resp_ip_bytes: 60 },
        ...fields,
      });
      order.put(read({ value: Buffer.from(text), toldMs: 0, partition: 0, offset: 0 }) as TopicRow);
      order.take(1_000);
    }
    expect(order.newestUs() / 1e6 - T).toBe(isSetBack ? 499 : 1_000);
  },
);
