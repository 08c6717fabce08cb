import {
  appendFileSync,
  copyFileSync,
  mkdtempSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { select } from '#actors/ml/selection.ts';
import { isFlow } from '#actors/telemetry/logs/format.ts';
import { zeekFormat } from '#actors/telemetry/logs/zeek.ts';
import { F, FEATURE_COUNT, FLOW, floatsOf, flowHandshake, recordsOf } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { type TelemetryReader, telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

const NAMES =
  'ts uid id.orig_h id.orig_p id.resp_h id.resp_p proto service duration orig_bytes resp_bytes conn_state history orig_pkts orig_ip_bytes resp_pkts resp_ip_bytes tunnel_parents'.split(
    ' ',
  );
const header = (opened: string, path = 'conn'): readonly string[] => [
  '#separator \\x09',
  '#set_separator\t,',
  '#empty_field\t(empty)',
  '#unset_field\t-',
  `#path\t${path}`,
  `#open\t${opened}`,
  `#fields\t${NAMES.join('\t')}`,
];
const T = 1_700_000_000;
/** A finished web request, a refused SYN, an answered question, a ping, and a connection over IPv6. */
const LINES = [
  `${T}.123456\tC1\t198.51.100.7\t40001\t192.0.2.80\t443\ttcp\tssl\t0.250001\t500\t4000\tSF\tShADadFf\t8\t828\t9\t4368\t(empty)`,
  `${T + 1}.000000\tC2\t198.51.100.7\t40002\t192.0.2.80\t22\ttcp\t-\t0.000100\t0\t0\tREJ\tSr\t1\t60\t1\t40\t-`,
  `${T + 2}.000000\tC3\t198.51.100.7\t40003\t192.0.2.53\t53\tudp\tdns\t0.010000\t30\t90\tSF\tDd\t1\t58\t1\t118\t-`,
  `${T + 3}.000000\tC4\t198.51.100.7\t8\t192.0.2.80\t0\ticmp\t-\t-\t-\t-\tOTH\t-\t1\t84\t0\t0\t-`,
  `${T + 4}.000000\tC5\t2001:db8::7\t40005\t2001:db8::80\t80\ttcp\t-\t-\t-\t-\tS0\tS\t1\t80\t0\t0\t-`,
];
const text = (lines: readonly string[], end = '\n'): string =>
  lines.map((line) => `${line}${end}`).join('');
const LOG = text([...header('2023-11-14-22-13-20'), ...LINES, '#close\t2023-11-14-23-00-00']);

const asJson = (line: string, time: (ts: number) => unknown): string => {
  const cells = line.split('\t');
  const entries = NAMES.flatMap((name, at) => {
    const cell = cells[at]!;
    if (cell === '-') return [];
    if (name === 'ts') return [[name, time(Number(cell))]];
    const isNumber = /_p$|bytes$|pkts$|duration/.test(name);
    return [[name, isNumber ? Number(cell) : cell]];
  });
  return JSON.stringify(Object.fromEntries(entries));
};

const temporary = (): string => {
  const folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
};

type Row = { readonly from: string; readonly columns: string; readonly vector: readonly number[] };

/** Reads on until so many flows have come, or to the end of the source. */
const rowsFrom = async (
  reader: TelemetryReader,
  count = Number.POSITIVE_INFINITY,
): Promise<readonly Row[]> => {
  const rows: Row[] = [];
  await reader.read(({ batch }) => {
    if (batch.shape !== 'rows') throw new Error('packets');
    const view = recordsOf(batch.columns);
    const vectors = floatsOf(batch.vectors);
    for (let row = 0; row < batch.count; row++) {
      const { source } = FLOW.address;
      rows.push({
        from: `${formatIp(source(view, row))}:${FLOW.get.sourcePort(view, row)}`,
        columns: Buffer.from(
          batch.columns.subarray(row * FLOW.size, (row + 1) * FLOW.size),
        ).toString('hex'),
        vector: [...vectors.subarray(row * FEATURE_COUNT, (row + 1) * FEATURE_COUNT)],
      });
    }
    return rows.length >= count ? 'stop' : 'on';
  });
  return rows;
};

const readOnce = async (bytes: string | Uint8Array, settings: object = {}) => {
  const folder = temporary();
  const file = path.join(folder, 'conn.log');
  writeFileSync(file, bytes);
  const reader = await telemetryReader(folder, {
    kind: 'zeek',
    path: file,
    follow: false,
    ...settings,
  });
  const rows = await rowsFrom(reader);
  await reader.adapter.close?.();
  return { rows, reader };
};

test('a connection has what Zeek says of it, and what it does not say is missing', async () => {
  const { rows, reader } = await readOnce(LOG);
  expect(rows.map(({ from }) => from)).toEqual([
    '198.51.100.7:40001',
    '198.51.100.7:40002',
    '198.51.100.7:40003',
    '198.51.100.7:0',
    '2001:db8::7:40005',
  ]);
  const [web, refused, , ping] = rows.map(({ vector }) => vector);
  const view = recordsOf(Buffer.from(rows.map(({ columns }) => columns).join(''), 'hex'));
  expect(FLOW.get.firstUs(view, 0)).toBe(T * 1e6 + 123_456);
  expect(FLOW.get.lastUs(view, 0)).toBe(T * 1e6 + 373_457);
  expect([0, 1, 4].map((row) => flowHandshake(view, row))).toEqual(['complete', 'syn', 'syn']);
  expect([web?.[F.totlen_fwd_pkts], web?.[F.totlen_bwd_pkts]]).toEqual([500, 4_000]);
  expect([refused?.[F.rst_flag_cnt], refused?.[F.tot_bwd_pkts]]).toEqual([1, 1]);
  expect([FLOW.get.icmpType(view, 3), ping?.[F.tot_fwd_pkts]]).toEqual([8, 1]);
  for (const name of ['psh_flag_cnt', 'fwd_iat_mean', 'init_fwd_win_byts'] as const) {
    expect(web?.[F[name]], name).toBeNaN();
  }
  const vectors = Float32Array.from(rows.flatMap(({ vector }) => vector));
  const knows = { packetsMin: 1, protocols: [6], forwardPayloadMinBytes: 0 };
  expect(select(knows, vectors, view, rows.length).rows).toHaveLength(0);
  expect(reader.counters).toMatchObject({ rows_other: 8 });
  expect(reader.counters).not.toHaveProperty('rows_malformed');
});

const iso = (ts: number): string => {
  const [seconds, fraction = ''] = String(ts).split('.');
  return `${new Date(Number(seconds) * 1e3).toISOString().slice(0, 19)}.${fraction.padEnd(6, '0')}Z`;
};
const forms: readonly (readonly [string, string | Uint8Array])[] = [
  ['line ends of Windows', text(LOG.trimEnd().split('\n'), '\r\n')],
  ['line ends of old Macs', LOG.replaceAll('\n', '\r')],
  ['spaces at the ends of lines', text(LOG.trimEnd().split('\n'), '  \n')],
  ['a byte-order mark', `\uFEFF${LOG}`],
  ['UTF-16', Buffer.from(`\uFEFF${LOG}`, 'utf16le')],
  ['gzip', gzipSync(LOG)],
  ['another separator', LOG.replace('\\x09', '\\x7c').replaceAll('\t', '|')],
  [
    'another word for what is unset',
    LOG.replace('#unset_field\t-', '#unset_field\tNULL').replace(/\t-(?=[\t\n])/g, '\tNULL'),
  ],
  ['no end of the last line', LOG.slice(0, LOG.indexOf('#close') - 1)],
  ['JSON', text(LINES.map((line) => asJson(line, (ts) => ts)))],
  ['JSON with ISO times', text(LINES.map((line) => asJson(line, iso)))],
];

test.each(forms)('the log gives the same with %s', async (_name, bytes) => {
  expect((await readOnce(bytes)).rows).toEqual((await readOnce(LOG)).rows);
});

test('lines that are no connections are counted, and each cause is told once', async () => {
  const wrong = [
    LINES[0]!.replace('198.51.100.7', 'laptop.example'),
    LINES[0]!.replace('198.51.100.7', 'phone.example'),
    LINES[0]!.slice(0, 40),
    `{"ts":${T}`,
    `${'x'.repeat(2 << 20)}`,
  ];
  const lines = [...header('now'), ...wrong, ...LINES];
  const { rows, reader } = await readOnce(text(lines));
  expect(rows).toHaveLength(5);
  expect(reader.counters).toMatchObject({ rows_malformed: 5, rows_read: lines.length });
  const said = reader.log.filter((line) => line.includes('lines of the log are left out'));
  expect(said).toHaveLength(4);
  expect(said[0]).toContain('laptop.example');
  expect(said[3]).toContain('longer than 1 MiB');
});

test('another log of Zeek is refused with its name', async () => {
  const folder = temporary();
  const file = path.join(folder, 'smtp.log');
  writeFileSync(file, text([...header('now', 'smtp'), ...LINES]));
  const source = { kind: 'zeek', path: file, follow: false };
  const { adapter, messages } = await telemetryReader(folder, source);
  await adapter.commands.begin({});
  await adapter.commands.next({ epoch: 1 });
  await adapter.close?.();
  const why = "it is of smtp.log: give Zeek's conn.log";
  expect(messages.at(-1)).toMatchObject({ kind: 'useless', text: expect.stringContaining(why) });
});

describe('a log that grows', () => {
  /** A clock on which ten seconds pass between two looks: what waits for others is soon due. */
  const open = (folder: string) => {
    const source = { kind: 'zeek', path: path.join(folder, 'conn.log') };
    let now = T * 1e3;
    return telemetryReader(folder, source, undefined, () => (now += 10_000));
  };
  const line = (port: number): string =>
    LINES[0]!.replace(String(T), String(T + 1_000 * port)).replace('40001', String(port));
  const ports = (rows: readonly Row[]): readonly number[] =>
    rows.map(({ from }) => Number(from.split(':').pop()));

  test('is followed over a torn line, a rename, and a copy that empties it', async () => {
    const folder = temporary();
    const log = path.join(folder, 'conn.log');
    writeFileSync(log, text([...header('1'), line(1)]) + line(2).slice(0, 30));
    const reader = await open(folder);
    onTestFinished(() => reader.adapter.close?.());
    const seen: number[] = [];
    const does: (() => void)[] = [
      () => appendFileSync(log, `${line(2).slice(30)}\n`),
      () => {
        renameSync(log, path.join(folder, 'conn.2023-11-14.log'));
        appendFileSync(path.join(folder, 'conn.2023-11-14.log'), text([line(3)]));
        writeFileSync(log, text([...header('2'), line(4)]));
      },
      () => undefined,
      () => {
        appendFileSync(log, text([line(5)]));
        copyFileSync(log, `${log}.1`);
        truncateSync(log);
        appendFileSync(log, text([...header('3'), line(6)]));
      },
    ];
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets');
      const view = recordsOf(batch.columns);
      for (let row = 0; row < batch.count; row++) {
        seen.push(FLOW.get.sourcePort(view, row));
        does[seen.length - 1]?.();
      }
      return seen.length < 6 ? 'on' : 'stop';
    });
    expect(seen).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test('is read from where the last run stopped, though it was rotated and packed since', async () => {
    const folder = temporary();
    const log = path.join(folder, 'conn.log');
    const first = text([...header('1'), ...Array.from({ length: 1_500 }, (_, k) => line(k + 1))]);
    writeFileSync(log, first);
    const before = await open(folder);
    let judged = 0;
    await before.read(({ batch }) => {
      if (judged > 0) return 'stop';
      judged += batch.count;
      return 'on';
    });
    expect(judged).toBeLessThan(1_500);
    await before.adapter.close?.();
    rmSync(log);
    writeFileSync(path.join(folder, 'conn.1.log.gz'), gzipSync(first + text([line(2_000)])));
    writeFileSync(log, text([...header('2'), line(2_001)]));
    const after = await open(folder);
    onTestFinished(() => after.adapter.close?.());
    const rest = Array.from({ length: 1_500 - judged }, (_, k) => judged + 1 + k);
    const unread = [...rest, 2_000, 2_001];
    expect(ports(await rowsFrom(after, unread.length))).toEqual(unread);
    expect(after.log.join('\n')).not.toContain('no longer beside it');
  });
});

test('whatever stands in a line, the format answers and the next line is read', () => {
  const cell = fc.oneof(
    fc.string(),
    fc.double().map(String),
    fc.constantFrom('-', '(empty)', '::', '1e999', 'tcp'),
  );
  const mutated = fc
    .tuple(fc.nat(LINES.length - 1), fc.nat(NAMES.length - 1), cell)
    .map(([at, field, value]) => {
      const cells = LINES[at]!.split('\t');
      cells[field] = value;
      return cells.join('\t');
    });
  const any = fc.oneof(
    mutated,
    fc.string(),
    fc.json(),
    fc.json().map((json) => `{"id.orig_h":${json}}`),
  );
  fc.assert(
    fc.property(fc.array(any, { maxLength: 8 }), (lines) => {
      const format = zeekFormat();
      for (const one of lines) {
        const told = format.line(one);
        if (!isFlow(told)) continue;
        expect(Number.isInteger(told.firstUs) && told.lastUs >= told.firstUs).toBe(true);
        expect(told.forward.packets).toBeGreaterThan(0);
      }
      for (const one of header('1')) format.line(one);
      expect(isFlow(format.line(LINES[0]!))).toBe(true);
    }),
    { seed: 13, numRuns: 500 },
  );
});
