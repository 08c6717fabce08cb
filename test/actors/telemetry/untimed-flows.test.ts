/** Some exporters send no times, and GoFlow2 loses those of softflowd's IPFIX. */
import { expect, test, vi } from 'vitest';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { warnOfUntimed } from '#actors/telemetry/exporters/warnings.ts';
import { type RouterFlow, routerFlowOf } from '#actors/telemetry/topic/goflow.ts';
import { bytesOf } from '#proto/flow-batch.ts';
import { goflowRecord, T } from '#test/kit/kafka/topic-records.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';

const stream = (packets: number, tookS = 0, over = {}) => {
  const fields = {
    src_addr: '203.0.113.9',
    dst_port: 16_400,
    packets,
    bytes: 200 * packets,
    time_flow_start_ns: (T - tookS) * 1e9,
  };
  const { record } = routerFlowOf(goflowRecord(0, { ...fields, ...over })) as RouterFlow;
  return { ...record, backward: { packets: 0, bytes: 0, flags: 0 } };
};

test.each([
  ['a minute of one-way voice is no flood', 3_000, false, {}],
  ['a large flood is still found', 6_000_000, true, {}],
  [
    'as many SYNs as that voice has packets are a flood',
    3_000,
    true,
    { proto: 'TCP', tcp_flags: 2, bytes: 120_000 },
  ],
])('without times, %s', async (_, packets, isFlood, over) => {
  const { count, vectors, columns } = rowsOf([stream(packets, 0, over)], 1);
  const batch = { shape: 'rows', count, vectors: bytesOf(vectors), columns } as const;
  const { incidents } = await judge([{ batch, fileEnd: true }], { ml: false });
  expect(incidents.length > 0).toBe(isFlood);
});

test('the log names such an exporter once, but not one that counts in whole seconds', () => {
  const [exporter, log] = [{ name: 'gw', sight: { both: 0, one: 0 } }, vi.fn()];
  const put = (tookS: number) =>
    warnOfUntimed(stream(20, tookS), exporter, { log, emit: () => {} });
  for (let k = 0; k < 500; k++) put(k % 50 === 0 ? 1 : 0);
  expect(log).not.toHaveBeenCalled();
  for (let k = 0; k < 500; k++) put(0);
  expect(log.mock.calls).toEqual([
    ['warn', expect.stringContaining('no duration'), { exporter: 'gw' }],
  ]);
});
