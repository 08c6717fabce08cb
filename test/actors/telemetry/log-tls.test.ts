/** How connections over TLS began, as logs tell it, reaches the engine that judges habits. */
import { renameSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { eveFormat } from '#actors/telemetry/logs/eve.ts';
import { isTlsHandshake } from '#actors/telemetry/logs/format.ts';
import { zeekFormat } from '#actors/telemetry/logs/zeek.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { anyCharacter } from '#test/kit/any-character.ts';
import { judgedLog, type Logs, logFolder, writeLogs } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';
import { jsonLines, zeekColumns } from '#test/lab/zeek.ts';

const T = 1_700_000_000.25;
const [CLIENT, SERVER] = ['10.0.0.20', '203.0.113.50'];

/** One short connection; without `tls` its handshake is not in the log. */
type Call = {
  readonly at: number;
  readonly port?: number;
  readonly from?: number;
  readonly tls?: { readonly name?: string; readonly selfMade?: string; readonly ja4?: string };
};
const fromOf = ({ at, from }: Call): number => from ?? 20_000 + (Math.round(at) % 40_000);

const idOf = (call: Call) => ({
  ...{ ts: T + call.at, 'id.orig_h': CLIENT, 'id.orig_p': fromOf(call) },
  ...{ 'id.resp_h': SERVER, 'id.resp_p': call.port ?? 443 },
});
const conn = (call: Call) => ({
  ...{ ...idOf(call), proto: 'tcp', service: 'ssl', duration: 0.4, history: 'ShADadFf' },
  ...{ orig_bytes: 900, resp_bytes: 4_000, orig_pkts: 8, orig_ip_bytes: 1_316 },
  ...{ resp_pkts: 9, resp_ip_bytes: 4_468 },
});
const ssl = (call: Call) => ({
  ...{ ...idOf(call), ts: T + call.at + 0.05, version: 'TLSv12', server_name: call.tls?.name },
  ...{ resumed: false, established: true, ssl_history: 'CsxknGIi' },
  cert_chain_fps: call.tls?.selfMade === undefined ? ['597e', '4bcc'] : ['cb3c'],
  ja4: call.tls?.ja4,
});

const iso = (at: number): string => new Date((T + at) * 1e3).toISOString().replace('Z', '000+0000');
const eventOf = (call: Call, type: string) => ({
  ...{ timestamp: iso(call.at + 0.1), event_type: type, src_ip: CLIENT, src_port: fromOf(call) },
  ...{ dest_ip: SERVER, dest_port: call.port ?? 443, proto: 'TCP' },
});
const flowEvent = (call: Call) => ({
  ...{ ...eventOf(call, 'flow'), app_proto: 'tls' },
  flow: {
    ...{ pkts_toserver: 8, pkts_toclient: 9, bytes_toserver: 1_428, bytes_toclient: 4_594 },
    ...{ start: iso(call.at), end: iso(call.at + 0.4) },
  },
  tcp: { tcp_flags_ts: '1b', tcp_flags_tc: '1b' },
});
const tlsEvent = (call: Call) => ({
  ...eventOf(call, 'tls'),
  tls: {
    ...{ version: 'TLS 1.2', sni: call.tls?.name, ja4: call.tls?.ja4 },
    ...{ subject: call.tls?.selfMade ?? 'CN=example.org', issuerdn: call.tls?.selfMade ?? 'CN=R3' },
  },
});

const greeted = (calls: readonly Call[]) => calls.filter(({ tls }) => tls !== undefined);

type Writer = (calls: readonly Call[]) => Logs;
const zeekJson: Writer = (calls) => ({
  'conn.log': jsonLines(calls.map(conn)),
  'ssl.log': jsonLines(greeted(calls).map(ssl)),
});
const WRITERS: readonly (readonly [string, 'zeek' | 'eve', Writer])[] = [
  ['Zeek as JSON', 'zeek', zeekJson],
  [
    'Zeek in columns',
    'zeek',
    (calls) => ({
      'conn.log': zeekColumns('conn', calls.map(conn)),
      'ssl.log': zeekColumns('ssl', greeted(calls).map(ssl)),
    }),
  ],
  [
    'Suricata',
    'eve',
    (calls) => ({
      'eve.json': jsonLines(
        calls.flatMap((one) => [...greeted([one]).map(tlsEvent), flowEvent(one)]),
      ),
    }),
  ],
];

const series = (count: number, gapS: number, call: Omit<Call, 'at'>): Call[] =>
  Array.from({ length: count }, (_, k) => ({ ...call, at: k * gapS }));
const blurred = (calls: readonly Call[]): Call[] =>
  calls.map((call, k) => ({ ...call, at: call.at + ((k * 7) % 11) }));
const untold = (calls: readonly Call[]): Call[] => calls.map(({ tls: _, ...call }) => call);

describe.each(WRITERS)('%s', (_name, kind, files) => {
  const threatsOf = async (calls: readonly Call[]) => {
    const { incidents, counters } = await judgedLog(kind, files(calls));
    expect(counters).not.toHaveProperty('rows_malformed');
    expect(counters.rows_with_tls ?? 0).toBe(greeted(calls).length);
    return [...new Set(incidents.map(({ type }) => type))];
  };

  test.each([
    ['asks a server with a name for news', series(40, 61, { tls: { name: 'news.example.org' } })],
    ['calls its maker', blurred(series(40, 61, { tls: { name: 'settings.data.microsoft.com' } }))],
  ])('a program that %s is left alone, as it is not without its handshakes', async (_, calls) => {
    expect(await threatsOf(calls)).toEqual([]);
    expect(await threatsOf(untold(calls))).toEqual(['malware_c2']);
  });

  test('... also where one of them is missing', async () => {
    const calls = series(40, 61, { tls: { name: 'news.example.org' } });
    expect(await threatsOf([...calls.slice(0, -1), ...untold(calls.slice(-1))])).toEqual([]);
  });

  test.each([
    [
      'with a certificate of its own at an odd port',
      series(4, 20, { port: 6_606, tls: { selfMade: 'CN=Server' } }),
    ],
    [
      'with a name that costs nothing, by no browser',
      series(14, 61, {
        tls: { name: 'xkqzvbwt.top', ja4: 't12d190800_d83cc789557e_7af1ed941c26' },
      }),
    ],
  ])('calls of a server %s are found, as they are not without them', async (_, calls) => {
    expect(await threatsOf(calls)).toEqual(['malware_c2']);
    expect(await threatsOf(untold(calls))).toEqual([]);
  });

  test('a handshake does not count for another connection from the same port', async () => {
    const [first, second] = series(2, 30, { from: 40_000, tls: {} }) as [Call, Call];
    const [all, one] = [files([...untold([first]), second]), files([first, second])];
    for (const logs of [all, one])
      expect((await judgedLog(kind, logs)).counters.rows_with_tls).toBe(1);
  });
});

const bitsOf = (format: typeof zeekFormat, line: object) => {
  const told = format().line(JSON.stringify(line));
  if (!isTlsHandshake(told)) return told;
  const named = (bits: number, names: object): string[] =>
    Object.entries(names).flatMap(([name, bit]) => ((bits & bit) === 0 ? [] : [name]));
  return [...named(told.clues, CLUE), ...named(told.doubts, DOUBT)].join(' ');
};
const NAMED: Call = { at: 1, tls: { name: 'example.org' } };

test.each([
  [{}, 'hello halfHello'],
  [{ server_name: undefined, resumed: true }, 'hello resumed nameless halfHello'],
  [{ cert_chain_fps: ['a'] }, 'hello lone halfHello'],
  [{ cert_chain_fps: ['a'], validation_status: 'ok' }, 'hello halfHello'],
  [{ cert_chain_fps: undefined, cert_chain_fuids: ['a'] }, 'hello lone halfHello'],
  [{ validation_status: 'self signed certificate' }, 'hello lone selfMade halfHello'],
  [{ validation_status: 'self signed certificate in certificate chain' }, 'hello halfHello'],
  [{ subject: 'CN=AsyncRAT', issuer: 'CN=AsyncRAT' }, 'hello lone selfMade stockName halfHello'],
  [{ server_name: 'a.duckdns.org' }, 'hello anybodys halfHello'],
  [{ ja4: 't13d1516h2_8daaf6152771_02713d6af862' }, 'hello halfHello'],
  [{ ssl_history: 'sxkn', server_name: undefined }, 'other'],
])('of a line of ssl.log with %j it is known: %s', (fields, bits) => {
  expect(bitsOf(zeekFormat, { ...ssl(NAMED), ...fields })).toBe(bits);
});

test.each([
  [{ ja3: { string: '771,49196-49195,0-10-11-13,29-23,0' } }, 'hello blunt tool'],
  [{ ja3: { string: '771,4865-4866,0-10-16-13,29-23,0' } }, 'hello halfHello'],
  [{ version: undefined, sni: undefined }, 'other'],
])('of an event of Suricata with %j it is known: %s', (fields, bits) => {
  const event = tlsEvent(NAMED);
  expect(bitsOf(eveFormat, { ...event, tls: { ...event.tls, ...fields } })).toBe(bits);
});

test('blanks at the end of a line are no certificate', () => {
  const format = zeekFormat();
  const { ja4: _, ...line } = { ...ssl(NAMED), cert_chain_fps: undefined };
  const told = zeekColumns('ssl', [line])
    .trimEnd()
    .split('\n')
    .map((text) => format.line(`${text}  `));
  expect(told.at(-1)).toMatchObject({ clues: CLUE.hello });
});

test('ssl.log alone is refused by its name', async () => {
  const { log } = await judgedLog('zeek', { 'ssl.log': jsonLines([ssl(NAMED)]) });
  expect(log.join()).toContain("it tells of no connection: give Zeek's conn.log");
});

test('ssl.log is read on where it had stopped, over a rotation and a restart', async () => {
  const folder = logFolder();
  const calls = series(1_500, 2.3, { tls: { name: 'example.org' } });
  const source = { kind: 'zeek', path: writeLogs(folder, zeekJson(calls.slice(0, 1_407))) };
  const seen: boolean[] = [];
  let [now, judged] = [T * 1e3, 0];
  const read = async (isEnough: () => boolean): Promise<void> => {
    const reader = await telemetryReader(folder, source, undefined, () => (now += 10_000));
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets');
      judged = seen.length;
      const view = recordsOf(batch.columns);
      for (let row = 0; row < batch.count; row++) seen.push(FLOW.get.clues(view, row) !== 0);
      return isEnough() ? 'stop' : 'on';
    });
    await reader.adapter.close?.();
  };
  await read(() => judged > 0);
  seen.splice(judged);
  for (const log of ['conn', 'ssl']) {
    renameSync(path.join(folder, `${log}.log`), path.join(folder, `${log}.1.log`));
  }
  writeLogs(folder, zeekJson(calls.slice(1_407)));
  await read(() => seen.length >= calls.length);
  expect(seen).toHaveLength(calls.length);
  expect(seen).not.toContain(false);
});

test('whatever stands in a handshake, the formats answer', () => {
  const value = fc.oneof(fc.jsonValue(), fc.string({ unit: anyCharacter, maxLength: 300 }));
  const lines = [
    { format: zeekFormat, line: { ...ssl(NAMED), subject: 'a', validation_status: 'ok' } },
    { format: eveFormat, line: tlsEvent(NAMED) },
  ];
  fc.assert(
    fc.property(fc.constantFrom(...lines), fc.nat(), fc.boolean(), value, (one, at, inner, it) => {
      const line = structuredClone(one.line) as { [name: string]: unknown };
      const into = (inner && line.tls ? line.tls : line) as { [name: string]: unknown };
      const names = Object.keys(into);
      into[names[at % names.length]!] = it;
      const told = one.format().line(JSON.stringify(line));
      if (!isTlsHandshake(told)) return;
      expect(told.ends).toHaveLength(34);
      expect(told.lastUs).toBeGreaterThan(0);
    }),
    { seed: 13, numRuns: 1_000 },
  );
});
