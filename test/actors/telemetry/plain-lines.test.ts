import fc from 'fast-check';
import { expect, test } from 'vitest';
import { flowReader, type LabelTable } from '#actors/telemetry/flows/reader.ts';
import { timeOf } from '#actors/telemetry/flows/times.ts';
import { FEATURE_NAMES } from '#proto/flow-batch.ts';

const SEED = 20_261_221;
const HEADER = `src_ip,dst_ip,timestamp,label,${FEATURE_NAMES.join(',')}`;

/** Reads these rows as a table, in chunks of `chunkBytes`. Returns its contents and the reasons why rows were skipped. */
const read = (rows: readonly string[], end = '\n', chunkBytes = Number.MAX_SAFE_INTEGER) => {
  const labels: LabelTable = [];
  const why: string[] = [];
  const reader = flowReader(0, 1_000, labels, (row, text) => why.push(`${row} ${text}`));
  const text = new TextEncoder().encode([HEADER, ...rows, ''].join(end));
  const batches = [];
  for (let at = 0; at < text.length; at += chunkBytes) {
    batches.push(...reader.push(text.slice(at, at + chunkBytes)));
  }
  batches.push(...reader.end());
  const bytes = batches.flatMap(({ vectors, columns }) => [
    Buffer.from(vectors.buffer, 0, vectors.byteLength).toString('hex'),
    Buffer.from(columns).toString('hex'),
  ]);
  return { bytes, labels, why, counts: reader.counts, fault: reader.fault() };
};

const digits = fc.stringMatching(/^\d{1,11}$/);
/** Generates well-formed and malformed numbers. */
const number = fc.oneof(
  { weight: 100, arbitrary: fc.nat().map(String) },
  { weight: 100, arbitrary: fc.tuple(fc.nat(), fc.nat()).map(([a, b]) => String(a / (b + 1))) },
  { weight: 50, arbitrary: fc.tuple(digits, digits).map((parts) => parts.join('.')) },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.double({ noNaN: true, min: -1e9, max: 1e9 }), fc.integer({ min: -30, max: 30 }))
      .map(([value, power]) => `${value.toPrecision(9).replace(/e.*/, '')}E${power}`),
  },
  { weight: 1, arbitrary: fc.constantFrom('-0', '.5', '5.', '+7', ' 8', '-1', '1e+07', '1e') },
);
const row = fc
  .tuple(fc.nat(65_535), fc.nat(65_535), fc.array(number, { minLength: 73, maxLength: 73 }))
  .map(([from, to, rest]) => `${from},${to},6,2500000,5,4,${rest.join(',')}`);

test('a row says the same whether it is read in one pass or, for a quote in it, cell by cell', () => {
  const side = (label: string): string => `192.0.2.7,198.51.100.1,2017-07-05 11:42:48.25,${label},`;
  fc.assert(
    fc.property(fc.array(row, { minLength: 1, maxLength: 4 }), (rows) => {
      const plain = read(rows.map((text) => `${side('BENIGN')}${text}`));
      const quoted = read(rows.map((text) => `${side('"BENIGN"')}${text}`));
      expect(plain).toEqual(quoted);
    }),
    { seed: SEED, numRuns: 80 },
  );
});

test('a table says the same however it is cut into chunks, and whatever ends its lines', () => {
  const labels = ['BENIGN', 'DoS', 'Déni', '"quo,ted"', 'a\rb', 'a\tb', ''];
  const label = fc.constantFrom(...labels);
  const good = fc
    .tuple(label, row)
    .map(([name, rest]) => `192.0.2.7,198.51.100.1,2017-07-05 11:42:48.25,${name},${rest}`);
  const odd = fc.constantFrom('', ',,,', HEADER, 'no row', `${'9'.repeat(9_000)},1`);
  const line = fc.oneof({ weight: 9, arbitrary: good }, { weight: 1, arbitrary: odd });
  const rows = fc.array(line, { minLength: 1, maxLength: 20 });
  // The reader inspects the first 100 rows to decide how to read the rest.
  const known = `192.0.2.7,198.51.100.1,2017-07-05 11:42:48.25,BENIGN,1,2,6,2500000,5,4${',0.25'.repeat(73)}`;
  const first = Array.from({ length: 100 }, () => known);
  const end = fc.constantFrom('\n', '\r\n', '\r');
  fc.assert(
    fc.property(rows, end, fc.integer({ min: 200, max: 6_000 }), (others, ended, chunkBytes) => {
      const lines = [...first, ...others];
      expect(read(lines, ended, chunkBytes)).toEqual(read(lines, ended));
    }),
    // Shrinking a counterexample would take minutes.
    { seed: SEED, numRuns: 40, endOnFailure: true },
  );
});

test('a time in the form of ISO 8601 is the same with the zone that it lacks', () => {
  const moment = fc.date({
    min: new Date('1990-01-01'),
    max: new Date('2090-01-01'),
    noInvalidDate: true,
  });
  fc.assert(
    fc.property(moment, fc.stringMatching(/^(\.\d{1,6})?$/), (date, fraction) => {
      const text = date.toISOString().slice(0, 19) + fraction;
      expect(timeOf(text)).toBe(timeOf(`${text}Z`));
      expect(timeOf(text.replace('T', ' '))).toBe(timeOf(`${text}Z`));
    }),
    { seed: SEED, numRuns: 300 },
  );
  for (const none of [
    '2017-02-30 10:00:00',
    '2017-07-05 24:00:00',
    '2017-07-05 10:00:00.',
    '2017-07-05 10:6a:00',
  ]) {
    expect(timeOf(none), none).toBeNaN();
  }
});
