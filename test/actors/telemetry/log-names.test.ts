/** What hosts ask name servers for, as logs tell it, reaches the engine that judges names. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { asksOf } from '#actors/math/habits/asks.ts';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { eveFormat } from '#actors/telemetry/logs/eve.ts';
import { isFlow, type LogFormat } from '#actors/telemetry/logs/format.ts';
import { zeekFormat } from '#actors/telemetry/logs/zeek.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { anyCharacter } from '#test/kit/any-character.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { judgedLog, logFolder, writeLogs } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';
import { jsonLines } from '#test/lab/zeek.ts';

const T = 1_700_000_000.25;
const CLIENT = '10.0.0.20';
const RESOLVER = '10.0.0.53';

type Asked = {
  /** Seconds after the beginning. */
  readonly at: number;
  readonly name: string;
  readonly type?: 'A' | 'TXT';
  readonly isLost?: boolean;
};
const NUMBERS = { A: 1, TXT: 16 } as const;

const zeek = ({ at, name, type = 'A', isLost = false }: Asked) => ({
  ts: T + at,
  uid: 'CHFRflzsgM15k9et4',
  ...{ 'id.orig_h': CLIENT, 'id.orig_p': 50_000 + (at % 999), 'id.resp_h': RESOLVER },
  ...{ 'id.resp_p': 53, proto: 'udp', trans_id: 7, rtt: 0.02, query: name },
  ...{ qclass: 1, qclass_name: 'C_INTERNET', qtype: NUMBERS[type], qtype_name: type },
  ...{ rcode: isLost ? 3 : 0, rcode_name: isLost ? 'NXDOMAIN' : 'NOERROR', rejected: false },
});

const iso = (second: number): string =>
  new Date(second * 1e3).toISOString().replace('Z', '000+0000');
const eve =
  (version: 2 | 3) =>
  ({ at, name, type = 'A', isLost = false }: Asked) => {
    const question = { rrname: name, rrtype: type };
    return {
      ...{
        timestamp: iso(T + at),
        event_type: 'dns',
        src_ip: CLIENT,
        src_port: 50_000 + (at % 999),
      },
      ...{ dest_ip: RESOLVER, dest_port: 53, proto: 'UDP' },
      dns: {
        ...{ version, type: version === 2 ? 'answer' : 'response', id: 7, flags: '8180', qr: true },
        ...(version === 2 ? question : { queries: [question] }),
        rcode: isLost ? 'NXDOMAIN' : 'NOERROR',
      },
    };
  };

const WRITERS: readonly (readonly [string, 'zeek' | 'eve', (asked: Asked) => object])[] = [
  ['dns.log of Zeek', 'zeek', zeek],
  ['eve.json of Suricata 7', 'eve', eve(2)],
  ['eve.json of Suricata 8', 'eve', eve(3)],
];
const FORMATS = { zeek: zeekFormat, eve: eveFormat } as const;

const rowOf = (format: LogFormat, line: object): DataView => {
  const told = format.line(JSON.stringify(line));
  if (!isFlow(told)) throw new Error(JSON.stringify(told));
  return recordsOf(rowsOf([told], 1).columns);
};

describe.each(WRITERS)('%s', (_name, kind, write) => {
  test('tells who asked whom for what, and whether that exists', () => {
    const asked = { at: 1, name: 'a1b2.Tunnel.example.org', type: 'TXT', isLost: true } as const;
    const row = rowOf(FORMATS[kind](), write(asked));
    expect(asksOf(row, 0)).toMatchObject({
      ...{ domain: 'example.org', questions: 1, nameBytes: 12, unusual: 1, failed: 1 },
    });
    const { source, destination } = FLOW.address;
    expect([source(row, 0), destination(row, 0)].map(formatIp)).toEqual([CLIENT, RESOLVER]);
    const usual = rowOf(FORMATS[kind](), write({ at: 1, name: 'www.example.org' }));
    expect(asksOf(usual, 0)).toMatchObject({ unusual: 0, failed: 0 });
  });

  const incidentsIn = async (asked: readonly Asked[]) => {
    const logs = { 'dns.log': jsonLines(asked.map(write)) };
    const { incidents, counters } = await judgedLog(kind, logs);
    expect(counters).not.toHaveProperty('rows_malformed');
    return incidents.map(({ type, src_ip, dst_ip }) => [type, src_ip, dst_ip]);
  };
  const hex = (k: number): string => (k * 2_654_435_761).toString(16).padStart(40, 'f');

  test('shows a channel through names and a search for a master, but no ordinary questions', async () => {
    const ordinary = Array.from({ length: 400 }, (_, k) => ({
      ...{ at: 5 * k, name: `www.site-${k % 90}.example${k % 7}.com`, isLost: k % 19 === 0 },
    }));
    expect(await incidentsIn(ordinary)).toEqual([]);
    const channel = ordinary.map(({ at }, k) => ({ at, name: `${hex(k)}.tunnel.org` }));
    expect(await incidentsIn(channel)).toContainEqual(['malware_c2', CLIENT, '']);
    const search = ordinary.map(({ at }, k) => ({
      at,
      name: `${(k * 2_654_435_761).toString(36)}.info`,
      isLost: true,
    }));
    expect(await incidentsIn(search)).toContainEqual(['malware_c2', CLIENT, '']);
  });

  test('never accuses the name server, however much was asked at once', async () => {
    const channel = Array.from({ length: 1_000 }, (_, k) => ({
      ...{ at: 3 * k, name: `${hex(k)}.tunnel.org` },
    }));
    const told = await incidentsIn(channel);
    expect(new Set(told.map(String))).toEqual(new Set([`malware_c2,${CLIENT},`]));
  });
});

test('what is no question about a domain, or was not answered, is passed over', () => {
  const format = zeekFormat();
  const { rcode: _, rcode_name: __, ...unanswered } = zeek({ at: 1, name: 'www.example.org' });
  const passed = [
    unanswered,
    { ...zeek({ at: 1, name: 'printer.local' }), 'id.resp_p': 5353 },
    zeek({ at: 1, name: '7.2.0.192.in-addr.arpa' }),
    zeek({ at: 1, name: 'printer' }),
  ];
  for (const line of passed) expect(format.line(JSON.stringify(line))).toBe('other');
  // Before version 2 an answer had as many events as records.
  const { dns, ...event } = eve(2)({ at: 1, name: 'www.example.org' });
  const old = { ...event, dns: { ...dns, version: undefined } };
  expect(eveFormat().line(JSON.stringify(old))).toBe('other');
  const long = zeek({ at: 1, name: `${'x'.repeat(64)}.example.org` });
  expect(format.line(JSON.stringify(long))).toHaveProperty('fault');
});

const HEADER = ['#separator \\x09', '#unset_field\t-'];
const table = (log: 'conn' | 'dns', names: readonly string[], rows: readonly object[]): string =>
  [...HEADER, `#path\t${log}`, `#fields\t${names.join('\t')}`]
    .concat(rows.map((row) => names.map((name) => (row as never)[name] ?? '-').join('\t')))
    .map((line) => `${line}\n`)
    .join('');
const NAMES = Object.keys(zeek({ at: 0, name: '' }));
const connection = (at: number) => ({
  ...{ ts: T + at, 'id.orig_h': CLIENT, 'id.orig_p': 1_024 + at, 'id.resp_h': '192.0.2.80' },
  ...{ 'id.resp_p': 443, proto: 'tcp', history: 'ShADadFf', orig_bytes: 500, resp_bytes: 900 },
  ...{ orig_pkts: 8, orig_ip_bytes: 900, resp_pkts: 9, resp_ip_bytes: 1_300 },
});
const CONNECTIONS = Object.keys(connection(0));

test('dns.log is read beside conn.log, each line once over rotations and a restart, in the order of time', async () => {
  const folder = logFolder();
  const [conn, dns] = ['conn.log', 'dns.log'].map((name) => path.join(folder, name)) as [
    string,
    string,
  ];
  const from = (first: number, count: number): readonly number[] =>
    Array.from({ length: count }, (_, k) => 60 * (first + k));
  const name = (at: number) => zeek({ at, name: `n${at}.example.org` });
  writeFileSync(conn, table('conn', CONNECTIONS, from(0, 700).map(connection)));
  writeFileSync(dns, table('dns', NAMES, from(0, 650).map(name)));
  const seen: (readonly [string, number])[] = [];
  /** A clock on which ten seconds pass between two looks: what waits for others is soon due. */
  let now = T * 1e3;
  let judged = 0;
  const read = async (isEnough: () => boolean): Promise<void> => {
    const source = { kind: 'zeek', path: conn };
    const reader = await telemetryReader(folder, source, undefined, () => (now += 10_000));
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets');
      const view = recordsOf(batch.columns);
      judged = seen.length;
      for (let row = 0; row < batch.count; row++) {
        const at = Math.round(FLOW.get.firstUs(view, row) / 1e6 - T);
        seen.push([asksOf(view, row) === undefined ? 'flow' : 'name', at]);
      }
      return isEnough() ? 'stop' : 'on';
    });
    await reader.adapter.close?.();
    expect(reader.counters).not.toHaveProperty('rows_malformed');
  };
  await read(() => judged > 0);
  // The batch at which it has stopped was not judged.
  seen.splice(judged);
  for (const log of [conn, dns]) renameSync(log, log.replace('.log', '.1.log'));
  appendFileSync(dns.replace('.log', '.1.log'), table('dns', NAMES, from(650, 50).map(name)));
  writeFileSync(conn, table('conn', CONNECTIONS, from(700, 50).map(connection)));
  writeFileSync(dns, table('dns', NAMES, from(700, 50).map(name)));
  await read(() => seen.length >= 1_500);
  expect(new Set(seen.map(String)).size).toBe(seen.length);
  expect(seen).toHaveLength(1_500);
  const times = seen.map(([, at]) => at);
  expect(times).toEqual(times.toSorted((one, other) => one - other));
});

test.skipIf(!hasPrograms('xz'))(
  'conn.log.xz and dns.log.xz of a real size are read side by side (needs xz)',
  async () => {
    const folder = logFolder();
    const seconds = Array.from({ length: 5_000 }, (_, at) => at);
    const name = (at: number) => zeek({ at, name: `n${at}.example.org` });
    const logs = {
      'conn.log': table('conn', CONNECTIONS, seconds.map(connection)),
      'dns.log': table('dns', NAMES, seconds.map(name)),
    };
    const source = { kind: 'zeek', path: `${writeLogs(folder, logs)}.xz` };
    execFileSync('xz', Object.keys(logs), { cwd: folder });
    const reader = await telemetryReader(folder, source);
    let rows = 0;
    await reader.read(({ batch }) => {
      rows += batch.count;
      return 'on';
    });
    await reader.adapter.close?.();
    expect(rows).toBe(2 * seconds.length);
  },
);

test('whatever stands in a question, the formats answer', () => {
  const value = fc.oneof(
    fc.jsonValue(),
    fc.string({ unit: anyCharacter, maxLength: 300 }),
    fc.constantFrom('.', 'a..b', '__proto__', 'constructor', 'x.'.repeat(200), -1, 1e300),
  );
  const lines = WRITERS.map(([, kind, write]) => ({
    kind,
    line: write({ at: 1, name: 'a.b.org' }),
  }));
  fc.assert(
    fc.property(fc.constantFrom(...lines), fc.nat(), fc.boolean(), value, (one, at, inner, it) => {
      const line = structuredClone(one.line) as { [name: string]: unknown };
      const into = (inner && line.dns ? line.dns : line) as { [name: string]: unknown };
      const names = Object.keys(into);
      into[names[at % names.length]!] = it;
      const told = FORMATS[one.kind]().line(JSON.stringify(line));
      if (!isFlow(told)) return;
      expect(told.lastUs).toBeGreaterThanOrEqual(told.firstUs);
      const row = recordsOf(rowsOf([told], 1).columns);
      expect(asksOf(row, 0)?.questions ?? 0).toBe(told.question === undefined ? 0 : 1);
    }),
    { seed: 13, numRuns: 1_000 },
  );
});
