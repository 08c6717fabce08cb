/** Rows as the Python package cicflowmeter 0.5.0 writes them. */
import { expect, test } from 'vitest';
import { flowReader } from '#actors/telemetry/flows/reader.ts';
import { F, FEATURE_NAMES } from '#proto/flow-batch.ts';

type Row = Record<string, number>;

const side = (name: string, frames: number[]): Row => ({
  [`tot_${name}_pkts`]: frames.length,
  [`totlen_${name}_pkts`]: frames.reduce((sum, size) => sum + size),
  [`${name}_pkt_len_min`]: Math.min(...frames),
  [`${name}_pkt_len_max`]: Math.max(...frames),
  [`${name}_header_len`]: 20 * frames.length,
});

/** Returns the client's packets, the SYNs, and the payload of each direction, for a flow of one second. */
const read = (forward: number[], backward: number[], rest: Row) => {
  const times = { flow_duration: 1, flow_pkts_s: forward.length + backward.length };
  const row: Row = {
    protocol: 6,
    ...times,
    ...side('fwd', forward),
    ...side('bwd', backward),
    ...rest,
  };
  const text = `${FEATURE_NAMES}\n${FEATURE_NAMES.map((name) => row[name] ?? 0)}\n`;
  const reader = flowReader(0, 10, [], () => {});
  const [batch] = [...reader.push(Buffer.from(text)), ...reader.end()];
  return [F.tot_fwd_pkts, F.syn_flag_cnt, F.totlen_fwd_pkts, F.totlen_bwd_pkts].map(
    (at) => batch?.vectors[at],
  );
};

test('a health check has no payload, in a cooked capture too', () => {
  expect(read([74, 74, 66, 66, 66], [74, 66], { syn_flag_cnt: 3 })).toEqual([4, 2, 0, 0]);
  expect(read([80, 80, 72, 72], [80, 72], { syn_flag_cnt: 3, protocol: 2048 })).toEqual([
    3, 2, 0, 0,
  ]);
});

test('a health check that gets a banner has sent nothing', () => {
  expect(read([74, 74, 66, 54], [74, 106], { syn_flag_cnt: 3, psh_flag_cnt: 1 })[2]).toBe(0);
});

test('a refused probe has one SYN', () => {
  expect(read([58, 58], [54], { syn_flag_cnt: 2, rst_flag_cnt: 1 })).toEqual([1, 1, 0, 0]);
});

test('commands that are no larger than a SYN remain payload', () => {
  const login = { syn_flag_cnt: 3, psh_flag_cnt: 4, fwd_act_data_pkts: 2 };
  expect(read([74, 74, 66, 76, 76], [74, 96, 96, 66], login)).toEqual([4, 2, 20, 60]);
  expect(read([62, 62, 60, 64, 64], [62, 84, 84, 60], login)).toEqual([4, 2, 20, 60]);
});

test('a version that writes microseconds keeps packets that have the same time', () => {
  expect(read([74, 66, 66], [74], { syn_flag_cnt: 2, flow_duration: 1e6 })).toEqual([3, 2, 0, 0]);
});

test('a query of 30 bytes is one datagram of that size', () => {
  expect(read([72, 72], [142], { protocol: 17 })).toEqual([1, 0, 30, 100]);
});

test('the rows of CICFlowMeter stay as they are, even if all their packets have data', () => {
  const own = { flow_duration: 1e6, fwd_act_data_pkts: 1 };
  expect(read([72, 72], [142], own)).toEqual([2, 0, 144, 142]);
  expect(read([72, 72], [142], { ...own, protocol: 17 })).toEqual([2, 0, 144, 142]);
});
