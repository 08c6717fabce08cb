/** Flow records as programs write them into a topic. */
import { FEATURE_NAMES } from '#proto/flow-batch.ts';

export const T = 1_700_000_000;

/** A flow with the columns of CICFlowMeter, dated `at` seconds after `T`. */
export const flowRecord = (
  at: number,
  over: object = {},
): { readonly [column: string]: unknown } => ({
  ...Object.fromEntries(FEATURE_NAMES.map((name) => [name, 0])),
  ...{ src_ip: '198.51.100.7', dst_ip: '192.0.2.80', src_port: 40_000, dst_port: 443, protocol: 6 },
  ...{ tot_fwd_pkts: 8, tot_bwd_pkts: 9, flow_duration: 250_000 },
  timestamp: new Date((T + at) * 1e3).toISOString(),
  ...over,
});

/** A connection record in Zeek's format. */
export const zeekRecord = (at: number) => ({
  ...{ ts: T + at, 'id.orig_h': '198.51.100.7', 'id.orig_p': 40_000, 'id.resp_h': '192.0.2.80' },
  ...{ 'id.resp_p': 443, proto: 'tcp', history: 'ShADadFf', orig_bytes: 500, resp_bytes: 900 },
  ...{ orig_pkts: 8, orig_ip_bytes: 900, resp_pkts: 9, resp_ip_bytes: 1_300 },
});

/** A DNS query as GoFlow2 2.2.7 writes it in JSON, without the fields that are not read. It is received 15 seconds after its end. */
export const goflowRecord = (second: number, over: object = {}) => ({
  ...{
    type: 'IPFIX',
    time_received_ns: (T + second + 15) * 1e9,
    sampling_rate: 0,
    sampler_address: '192.0.2.1',
  },
  ...{ time_flow_start_ns: (T + second - 0.5) * 1e9, time_flow_end_ns: (T + second) * 1e9 },
  ...{ bytes: 70, packets: 1, src_addr: '10.0.0.7', dst_addr: '10.0.0.53', proto: 'UDP' },
  ...{ src_port: 40_000, dst_port: 53, tcp_flags: 0, icmp_type: 0, icmp_code: 0, ...over },
});
