/** Tables of flows as spreadsheets, ports of CICFlowMeter and the publishers of data sets write them. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { lackOf } from '#actors/telemetry/flows/columns.ts';
import {
  decimalOf,
  noNumberEvidence,
  numberOf,
  seeNumber,
} from '#actors/telemetry/flows/numbers.ts';
import { flowReader } from '#actors/telemetry/flows/reader.ts';
import { type DateOrder, timeOf } from '#actors/telemetry/flows/times.ts';
import { F, FEATURE_NAMES, FLOW, recordsOf } from '#proto/flow-batch.ts';
import { FORMS } from '#test/kit/traffic/encodings.ts';

const SEED = 20_270_104;
type Row = { readonly [name: string]: string | number };

const BASE: Row = {
  ...{ src_ip: '192.0.2.7', dst_ip: '198.51.100.1', timestamp: '2017-07-14 15:05:02.25' },
  ...{ src_port: 40_000, dst_port: 22, protocol: 6, tot_fwd_pkts: 5, tot_bwd_pkts: 4 },
  ...{ syn_flag_cnt: 2, ack_flag_cnt: 8, flow_iat_mean: 312_500.25, fwd_header_len: 160 },
};
/** Nine packets in this time; packets a second to go with it. */
const lasting = (durationUs: number): Row => ({
  ...{ flow_duration: durationUs, flow_pkts_s: durationUs === 0 ? 0 : 9e6 / durationUs },
});
const ROWS: readonly Row[] = Array.from({ length: 12 }, (_, i) => ({
  ...{ ...BASE, ...lasting(2_500_000 + i * 1_000), src_port: 40_000 + i },
}));
const NAMES = ['src_ip', 'dst_ip', 'timestamp', ...FEATURE_NAMES];

const table = (rows: readonly Row[], separator = ',', names: readonly string[] = NAMES): string =>
  [names, ...rows.map((row) => names.map((name) => row[name] ?? 0))]
    .map((cells) => cells.join(separator))
    .join('\n');

const read = (bytes: Uint8Array | string, dates?: DateOrder) => {
  const why: string[] = [];
  const reader = flowReader(0, 1_000, [], (_, text) => why.push(text), dates);
  const batches = [
    ...reader.push(typeof bytes === 'string' ? Buffer.from(bytes) : bytes),
    ...reader.end(),
  ];
  const vectors = batches.flatMap((batch) => [...batch.vectors]);
  const columns = Buffer.concat(batches.map((batch) => batch.columns));
  return { vectors, columns, why, fault: reader.fault(), counts: reader.counts, reader };
};
const firstMs = ({ columns }: ReturnType<typeof read>, row = 0): number =>
  FLOW.get.firstUs(recordsOf(new Uint8Array(columns)), row) / 1000;

const CLEAN = read(table(ROWS));

const commas = (rows: readonly Row[]): readonly Row[] =>
  rows.map((row) =>
    Object.fromEntries(
      Object.entries(row).map(([name, value]) => [
        name,
        typeof value === 'number' ? String(value).replace('.', ',') : value,
      ]),
    ),
  );
const quoted = (text: string): string =>
  text.replace(/[^,\n]+/g, (cell) => `"${cell}"`).replaceAll(',', ', ');

const SAVED: readonly (readonly [string, Uint8Array | string])[] = [
  ...FORMS.map(([name, save]) => [name, save(table(ROWS))] as const),
  ['a space after each comma', table(ROWS, ', ')],
  ['semicolons', table(ROWS, ';')],
  ['tabs', table(ROWS, '\t')],
  ['a line that names the separator', `sep=;\n${table(ROWS, ';')}`],
  ['quotes and spaces', quoted(table(ROWS))],
  ['a title and an empty row above the header', `Flows of July\n,,,,\n${table(ROWS)}`],
  ['empty rows below', `${table(ROWS)}\n${','.repeat(NAMES.length - 1)}\n\n`],
  ['a separator at the end of each line', table(ROWS).replaceAll('\n', ',\n')],
  ['its header once more in the middle', table(ROWS).replace('\n', `\n${NAMES.join(',')}\n`)],
  ['names in capitals', table(ROWS, ',').replace(/^.*/, (line) => line.toUpperCase())],
  ['decimal commas', table(commas(ROWS), ';')],
];

test.each(SAVED)('a table with %s gives the rows of the clean one', (_, bytes) => {
  const { vectors, columns, counts, fault } = read(bytes);
  expect(fault).toBeUndefined();
  expect(counts).toEqual({ rows: 12, malformed: 0 });
  expect(vectors).toEqual(CLEAN.vectors);
  expect(columns.equals(CLEAN.columns)).toBe(true);
});

test('flows without a duration have no rates, as our own: they count', () => {
  const rows = ['Infinity', 'NaN', 'inf', '', '-1', 'nan', '#DIV/0!'].map((rate) => ({
    ...{ ...BASE, flow_duration: 0, flow_byts_s: rate, flow_pkts_s: rate, fwd_pkts_s: rate },
  }));
  const { vectors, counts } = read(table(rows));
  expect(counts).toEqual({ rows: rows.length, malformed: 0 });
  expect(vectors).toEqual(
    read(table(rows.map((row) => ({ ...row, ...lasting(0), flow_byts_s: 0, fwd_pkts_s: 0 }))))
      .vectors,
  );
  const lasts = { ...BASE, ...lasting(5_000), flow_byts_s: 'Infinity' };
  expect(read(table([lasts])).why).toEqual(['flow_byts_s is "Infinity"']);
});

const scaled = (row: Row, by: number): Row => ({
  ...{
    ...row,
    flow_duration: Number(row.flow_duration) / by,
    flow_iat_mean: Number(row.flow_iat_mean) / by,
  },
});

test.each([
  ['seconds', 1e6],
  ['milliseconds', 1e3],
])('times in %s are known by the packets a second', (_, by) => {
  const { vectors, counts } = read(table(ROWS.map((row) => scaled(row, by))));
  expect(counts.malformed).toBe(0);
  for (const [i, value] of vectors.entries()) expect(value).toBeCloseTo(CLEAN.vectors[i]!, -1);
});

test('the unit of times is also known behind a scan, whose flows have no duration', () => {
  const scan: readonly Row[] = Array(1_500).fill({ ...BASE, ...lasting(0) });
  const { vectors } = read(table([...scan, scaled(ROWS[0]!, 1e6)]));
  expect(vectors.at(F.flow_duration - FEATURE_NAMES.length)).toBe(2_500_000);
});

test('rows without a duration do not wait in a pipe for one that has it', () => {
  const reader = flowReader(0, 2_000, []);
  const scan: readonly Row[] = Array(1_500).fill({ ...BASE, ...lasting(0) });
  const batches = [...reader.push(Buffer.from(`${table(scan)}\n`)), ...reader.begun()];
  expect(batches.map(({ count }) => count)).toEqual([1_500]);
});

test('in a pipe, the unit of times is learned from the rows that follow a scan', () => {
  const why: string[] = [];
  const reader = flowReader(0, 2_000, [], (_, text) => why.push(text));
  reader.push(Buffer.from(`${table(Array(1_000).fill({ ...BASE, ...lasting(0) }))}\n`));
  expect(reader.begun().map(({ count }) => count)).toEqual([1_000]);
  const later = table([...Array(120).fill(scaled(ROWS[0]!, 1e6)), scaled(ROWS[0]!, 1e3)]);
  reader.push(Buffer.from(`${later.slice(later.indexOf('\n') + 1)}\n`));
  const { vectors } = reader.begun()[0]!;
  const durations = vectors.filter((_, at) => at % FEATURE_NAMES.length === F.flow_duration);
  expect([...durations]).toEqual(Array(120).fill(2_500_000));
  expect(why).toEqual(['its times are in another unit than those before']);
});

test('a table whose times are in two units is refused, and a late row in another one is left out', () => {
  const mixed = ROWS.map((row, i) => (i % 2 === 0 ? row : scaled(row, 1e6)));
  expect(read(table(mixed)).fault).toMatch(
    /seconds in some rows and .*seconds in others: split it/,
  );
  const late = [...Array.from({ length: 2_000 }, () => ROWS[0]!), scaled(ROWS[0]!, 1e6)];
  expect(read(table(late))).toMatchObject({
    counts: { rows: 2_001, malformed: 1 },
    why: ['its times are in another unit than those before'],
  });
});

test('a late row in microseconds is left out of a table in seconds', () => {
  const { why } = read(table([...Array(150).fill(scaled(ROWS[0]!, 1e6)), ROWS[0]!]));
  expect(why).toEqual(['its times are in another unit than those before']);
});

const dated = (...times: readonly string[]): string =>
  table(times.map((timestamp) => ({ ...BASE, timestamp })));
const JULY_14 = Date.UTC(2017, 6, 14, 15, 5);
const JULY_5 = Date.UTC(2017, 6, 5, 15, 5);

test.each([
  ['7/14/2017 15:05', '7/5/2017 15:05'],
  ['14/7/2017 15:05', '5/7/2017 15:05'],
  ['7/14/17 3:05 PM', '7/5/17 3:05 PM'],
  ['14-07-2017 15:05:00', '05-07-2017 15:05:00'],
])('a day beyond 12 decides for its column: %s, so %s is 5 July', (clear, open) => {
  for (const times of [
    [clear, open],
    [open, clear],
  ]) {
    const found = read(dated(...times));
    const order = times[0] === clear ? [JULY_14, JULY_5] : [JULY_5, JULY_14];
    expect([firstMs(found), firstMs(found, 1)]).toEqual(order);
  }
});

test('where no day tells, the column is refused by name; the setting decides', () => {
  const open = dated('5/7/2017 15:05', '7/7/2017 15:05');
  expect(read(open).fault).toBe(
    '5/7/2017 15:05 is an ambiguous date, and no other row decides it: set dates of the source to day-first or month-first',
  );
  expect(firstMs(read(open, 'day-first'))).toBe(JULY_5);
  expect(firstMs(read(open, 'month-first'))).toBe(Date.UTC(2017, 4, 7, 15, 5));
  expect(read(dated('14/7/2017 15:05', '7/14/2017 15:05')).fault).toMatch(
    /write its dates in one way/,
  );
});

test.each([
  ['05/07/2017 03:05:00 PM', 200],
  ['07/07/2017 03:05:00 PM', 200],
  ['5/7/2017 15:05', 0],
  ['7/7/2017 15:05', 0],
])('of 200 rows dated %s in an open pipe, %i are handed on when due', (timestamp, count) => {
  const reader = flowReader(0, 150, []);
  const rows = Array(200).fill({ ...ROWS[0], timestamp });
  const batches = [...reader.push(Buffer.from(`${table(rows)}\n`)), ...reader.begun()];
  expect(batches.reduce((sum, batch) => sum + batch.count, 0)).toBe(count);
  expect([reader.begun(), reader.fault()]).toEqual([[], undefined]);
});

test('in a file, a late day beyond 12 also decides for dates that look like those of CICFlowMeter', () => {
  const times = [...Array(1_100).fill('07/05/2017 03:05:00 PM'), '07/14/2017 03:05:00 PM'];
  expect(firstMs(read(dated(...times)))).toBe(JULY_5);
});

test('CICFlowMeter writes the day first, with two digits and a half of the day', () => {
  expect(firstMs(read(dated('05/07/2017 03:05:00 PM')))).toBe(JULY_5);
});

test.each([
  '2017-07-14T15:05Z',
  '2017-07-14 17:05:00+02:00',
  '2017/07/14 15:05',
  '14.07.2017 15:05',
  '14-Jul-2017 15:05',
  'Jul 14, 2017, 3:05:00 PM',
  '14.7.17 15:05',
  '42930.628472222222',
  '1500044700',
  '1500044700000',
  '20170714150500',
  '201707141505',
  '20170714T150500Z',
  'Fri Jul 14 15:05:00 2017',
  'Fri, 14 Jul 2017 15:05:00 +0000',
  '14/Jul/2017:15:05:00 +0000',
])('%s is 14 July 2017, 15:05', (text) => {
  expect(timeOf(text)).toBeCloseTo(JULY_14 * 1000, -4);
});

test('a time that a spreadsheet keeps as a number of days is the millisecond that it was', () => {
  expect(timeOf('42930.6285069444')).toBe(Date.UTC(2017, 6, 14, 15, 5, 3) * 1000);
});

test.each(['57:44.8', '11:57:44', '########', '1.49917E+15'])(
  'of %s, which a spreadsheet has saved as it showed it, the remedy is told',
  (timestamp) => {
    expect(read(table([{ ...ROWS[0]!, timestamp }])).why).toEqual([
      expect.stringMatching(/has lost its date: let the spreadsheet show the whole column/),
    ]);
  },
);

test.each([
  '31/02/2017 10:00',
  '20171314150500',
  '15000447000000',
  '14/13/2017 10:00',
  '2017-07-14 25:00',
  '14/07/2017 13:00 PM',
])('%s is no point in time', (text) => expect(timeOf(text)).toBeNaN());

test('numbers of a table are read in one way, whichever cell it is that tells', () => {
  const seen = (...texts: readonly string[]) => {
    const evidence = noNumberEvidence();
    for (const text of texts) seeNumber(evidence, text);
    return decimalOf(evidence);
  };
  expect(seen('1.234', '0.5')).toEqual({ ok: true, value: '.' });
  expect(seen('1.234', '0,5')).toEqual({ ok: true, value: ',' });
  expect(seen('1,234', '1.234.567')).toEqual({ ok: true, value: ',' });
  expect(seen('1,234').ok).toBe(false);
  expect(seen('1,5', '1.5').ok).toBe(false);
  expect(numberOf('1.234', ',')).toBe(1_234);
  expect(numberOf('1.234,5', ',')).toBe(1_234.5);
  expect(numberOf('1,234,567.5', '.')).toBe(1_234_567.5);
  expect(numberOf('1\u202f234,5', ',')).toBe(1_234.5);
  expect(numberOf('\u22121.5', '.')).toBe(-1.5);
  for (const wrong of ['', ' ', '1,5', '12,34', 'ten', '1.2.3'])
    expect(numberOf(wrong, '.')).toBeNaN();
});

test('editions without source port, protocol, addresses and times are read as far as they go', () => {
  const names = FEATURE_NAMES.filter((name) => name !== 'src_port' && name !== 'protocol');
  const udp = { ...ROWS[0]!, syn_flag_cnt: 0, ack_flag_cnt: 0, dst_port: 53 };
  const { vectors, counts, reader } = read(table([ROWS[0]!, udp], ',', names));
  expect(counts).toEqual({ rows: 2, malformed: 0 });
  expect(vectors[F.protocol]).toBe(6);
  expect(vectors[FEATURE_NAMES.length + F.protocol]).toBe(17);
  expect(lackOf(reader.layout()!.columns)).toMatch(
    /^has no addresses, src_port, protocol, times: .* GeneratedLabelledFlows has them/,
  );
});

test('what is no table of flows is refused by what it is', () => {
  expect(read('[{"src_ip":"192.0.2.7"}]').fault).toMatch(/one JSON array: write a line for each/);
  expect(read('a;b\n1;2\n').fault).toMatch(/79 of 79 columns are missing/);
  expect(read('\n\n').fault).toMatch(/is empty/);
});

test('however the bytes are cut, and whatever they are, rows come out whole or are counted', () => {
  const forms = FORMS.map(([, save]) => save(table(ROWS)));
  fc.assert(
    fc.property(fc.nat(forms.length - 1), fc.integer({ min: 2, max: 900 }), (of, bytes) => {
      const reader = flowReader(0, 1_000, []);
      const form = forms[of]!;
      const batches = [];
      for (let at = 0; at < form.length; at += bytes) {
        batches.push(...reader.push(form.subarray(at, at + bytes)));
      }
      batches.push(...reader.end());
      expect(batches.flatMap((batch) => [...batch.vectors])).toEqual(CLEAN.vectors);
    }),
    { seed: SEED, numRuns: 40 },
  );
  const damage = fc.array(fc.tuple(fc.nat(3_000), fc.nat(255)), { maxLength: 20 });
  fc.assert(
    fc.property(damage, (changes) => {
      const bytes = Buffer.from(table(ROWS));
      for (const [at, value] of changes) bytes[at % bytes.length] = value;
      const { vectors, counts, fault } = read(bytes);
      const rows = vectors.length / FEATURE_NAMES.length;
      expect(fault !== undefined || rows === counts.rows - counts.malformed).toBe(true);
      expect(vectors.every(Number.isFinite)).toBe(true);
    }),
    { seed: SEED, numRuns: 200 },
  );
});

const withRow = (rows: readonly Row[], odd: Row): string => table(rows.toSpliced(3, 0, odd), ';');
const MONTH_FIRST = ROWS.map((row) => ({ ...row, timestamp: '7/14/2017 15:05' }));
const LINES = table(ROWS).split('\n');

test.each([
  [
    'a torn row that runs into the next',
    LINES.toSpliced(3, 0, LINES[1]!.slice(0, 60) + LINES[2]).join('\n'),
  ],
  ['an address in place of a number', withRow(ROWS, { ...ROWS[0], idle_max: '192.0.2.7' })],
  ['a decimal comma in one cell', withRow(ROWS, { ...ROWS[0], idle_max: '1,5' })],
  [
    'a date that does not exist',
    withRow(MONTH_FIRST, { ...ROWS[0], timestamp: '99/99/2017 15:05' }),
  ],
])('%s at the beginning of a table costs only that row', (_, text) => {
  const { counts, fault } = read(text);
  expect([fault, counts]).toEqual([undefined, { rows: 13, malformed: 1 }]);
});

test.each([
  ['beginning', (line: string) => line.slice(30)],
  ['end', (line: string) => line.slice(0, 30)],
])('JSON lines whose first one has lost its %s are read', (_, tear) => {
  const lines = ROWS.map((row) =>
    JSON.stringify(Object.fromEntries(NAMES.map((name) => [name, row[name] ?? 0]))),
  );
  const { counts, fault } = read([tear(lines[0]!), ...lines].join('\n'));
  expect([fault, counts]).toEqual([undefined, { rows: 13, malformed: 1 }]);
});

test.each([3, 1_500])(
  'megabytes of zeros behind row %i, as a crash leaves them, cost one row',
  (rows) => {
    const reader = flowReader(0, 1_000, []);
    reader.push(Buffer.from(`${table(Array(rows).fill(ROWS[0]))}\n`));
    for (let k = 0; k < 8; k++) reader.push(Buffer.alloc(1 << 18));
    reader.push(Buffer.from(LINES.slice(1).join('\n')));
    reader.end();
    expect([reader.fault(), reader.counts]).toEqual([undefined, { rows: rows + 12, malformed: 1 }]);
  },
);

test('a row that claims to have lasted for centuries is left out', () => {
  const { why } = read(withRow(ROWS, { ...BASE, flow_duration: 2 ** 63 }));
  expect(why).toEqual([expect.stringContaining('flow_duration cannot be')]);
});

test('a decimal comma in one cell also costs only its row if thousands of rows wait for a day beyond 12', () => {
  const row = { ...ROWS[0], timestamp: '05/07/2017 03:05:00 PM' };
  const { counts, fault } = read(withRow(Array(2_500).fill(row), { ...row, idle_max: '1,5' }));
  expect([fault, counts]).toEqual([undefined, { rows: 2_501, malformed: 1 }]);
});
