/** Logs of attacks go through the reader and the whole chain of detection, without threads. */
import { expect, test } from 'vitest';
import { judgedLog } from '#test/kit/traffic/judged-log.ts';
import { jsonLines } from '#test/lab/zeek.ts';

const T = 1_700_000_000;
const SERVER = '192.0.2.80';

type Connection = {
  /** Seconds after the beginning; the log is written in the order of `told`. */
  readonly at: number;
  readonly told: number;
  readonly from: string;
  readonly ports: readonly [number, number];
  readonly proto: 'tcp' | 'udp';
  readonly history: string;
  readonly seconds?: number;
  /** Packets, bytes with and without headers. */
  readonly orig: readonly [number, number, number];
  readonly resp: readonly [number, number, number];
};

const web: readonly Connection[] = Array.from({ length: 800 }, (_, k) => ({
  at: k / 100,
  told: k / 100 + 5.4,
  seconds: 0.4,
  from: `198.51.100.${1 + (k % 200)}`,
  ports: [20_000 + k, 443],
  proto: 'tcp',
  history: 'ShADadFf',
  orig: [8, 1_400, 980],
  resp: [9, 9_000, 8_500],
}));

/** One SYN to each port, refused. */
const scan: readonly Connection[] = Array.from({ length: 200 }, (_, k) => ({
  at: 5 + k / 50,
  told: 5.1 + k / 50,
  from: '203.0.113.66',
  ports: [55_555, 1 + k],
  proto: 'tcp',
  history: 'Sr',
  orig: [1, 44, 0],
  resp: [1, 40, 0],
}));

/** Datagrams that nobody answers, from everywhere: Zeek tells them a minute later. */
const flood: readonly Connection[] = Array.from({ length: 3_000 }, (_, k) => ({
  at: 5 + k / 1_500,
  told: 65 + k / 1_500,
  from: `203.0.${k % 113}.${k % 251}`,
  ports: [1_024 + k, 9_999],
  proto: 'udp',
  history: 'D',
  orig: [1, 540, 512],
  resp: [0, 0, 0],
}));

const zeek = (one: Connection): object => ({
  ts: T + one.at,
  'id.orig_h': one.from,
  'id.orig_p': one.ports[0],
  'id.resp_h': SERVER,
  'id.resp_p': one.ports[1],
  proto: one.proto,
  ...(one.seconds === undefined ? {} : { duration: one.seconds }),
  history: one.history,
  ...{ orig_pkts: one.orig[0], orig_ip_bytes: one.orig[1], orig_bytes: one.orig[2] },
  ...{ resp_pkts: one.resp[0], resp_ip_bytes: one.resp[1], resp_bytes: one.resp[2] },
});

const iso = (second: number): string => {
  const [whole, fraction = ''] = second.toFixed(6).split('.');
  return `${new Date(Number(whole) * 1e3).toISOString().slice(0, 19)}.${fraction}+0000`;
};
const HEX: { readonly [history: string]: readonly [string, string] } = {
  ShADadFf: ['1b', '1b'],
  Sr: ['02', '14'],
};
/** Of frames, which Suricata counts, none is shorter than 60 bytes. */
const framed = (packets: number, bytes: number): number =>
  Math.max(60 * packets, bytes + 14 * packets);

const eve = (one: Connection): object => {
  const [toServer, toClient] = HEX[one.history] ?? [];
  return {
    timestamp: iso(T + one.told),
    event_type: 'flow',
    ...{ src_ip: one.from, src_port: one.ports[0], dest_ip: SERVER, dest_port: one.ports[1] },
    proto: one.proto.toUpperCase(),
    flow: {
      ...{ pkts_toserver: one.orig[0], pkts_toclient: one.resp[0] },
      bytes_toserver: framed(one.orig[0], one.orig[1]),
      bytes_toclient: framed(one.resp[0], one.resp[1]),
      ...{ start: iso(T + one.at), end: iso(T + one.at + (one.seconds ?? 0)) },
    },
    ...(toServer === undefined ? {} : { tcp: { tcp_flags_ts: toServer, tcp_flags_tc: toClient } }),
  };
};
const WRITERS = { zeek, eve } as const;

const detectedIn = async (kind: keyof typeof WRITERS, traffic: readonly Connection[]) => {
  const told = traffic.toSorted((one, other) => one.told - other.told);
  const logs = { 'log.json': jsonLines(told.map((one) => WRITERS[kind](one))) };
  const { incidents, counters } = await judgedLog(kind, logs);
  expect(counters).not.toHaveProperty('rows_malformed');
  return new Set(incidents.map(({ type }) => type));
};

test.each(Object.keys(WRITERS) as (keyof typeof WRITERS)[])(
  'a log of %s tells a scan and a flood from a busy web server',
  async (kind) => {
    expect(await detectedIn(kind, web)).toEqual(new Set());
    const attacked = await detectedIn(kind, [...web, ...scan, ...flood]);
    expect(attacked).toEqual(new Set(['port_scan', 'ddos']));
  },
);
