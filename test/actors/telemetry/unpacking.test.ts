/** Compressed files that do not end as they should: everything that can be decompressed arrives. */
import { execFileSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { constants, crc32, createInflateRaw, deflateRawSync, gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { codeOf } from '#actors/telemetry/files.ts';
import { through } from '#actors/telemetry/unpacking/through.ts';
import { type Packing, unpack, unpackingFault } from '#actors/telemetry/unpacking/unpacking.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';

const TEXT = Array.from({ length: 40 }, (_, i) => `line ${i}\n`).join('');
const PACKED = gzipSync(TEXT);

const unpacked = async (bytes: Buffer, chunkBytes: number, packing: Packing = 'gzip') => {
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, i) =>
    bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  let text = '';
  try {
    for await (const chunk of unpack(Readable.from(chunks), packing)) text += Buffer.from(chunk);
    return { text, fault: undefined };
  } catch (error) {
    return { text, fault: unpackingFault(packing, codeOf(error)) };
  }
};

/** A header with an extra field, a name, a comment and a checksum of its own (RFC 1952, 2.3). */
const fullHeader = (): Buffer => {
  const fields = Buffer.from(
    '\x1f\x8b\x08\x1e\0\0\0\0\0\x03\x06\0BC\x02\0\0\0x.pcap\0note\0',
    'latin1',
  );
  const sum = crc32(fields);
  return Buffer.concat([fields, Uint8Array.of(sum & 0xff, (sum >> 8) & 0xff)]);
};

const DAMAGED = 'the gzip stream is damaged';

test.each([
  ['text behind it', [PACKED, Buffer.from('logout\n')], 1, DAMAGED],
  ['a wrong checksum', [PACKED.subarray(0, -8), Buffer.alloc(4), PACKED.subarray(-4)], 1, DAMAGED],
  ['a wrong length', [PACKED.subarray(0, -4), Buffer.alloc(4)], 1, DAMAGED],
  ['zeros behind it', [PACKED, Buffer.alloc(100)], 1, undefined],
  ['zeros between two members', [PACKED, Buffer.alloc(100), PACKED], 2, undefined],
  ['an empty member', [PACKED, gzipSync(''), PACKED], 2, undefined],
  ['every field of a header', [fullHeader(), PACKED.subarray(10)], 1, undefined],
])('a gzip file with %s is read whole, however its bytes come', async (_, parts, times, fault) => {
  for (const chunkBytes of [1_000, 7, 1]) {
    const found = await unpacked(Buffer.concat(parts), chunkBytes);
    expect(found).toEqual({ text: TEXT.repeat(times), fault });
  }
});

test('wherever a gzip file is cut off, it is said to end early', async () => {
  const bytes = Buffer.concat([fullHeader(), PACKED.subarray(10)]);
  for (let length = 1; length < bytes.length; length++) {
    const { text, fault } = await unpacked(bytes.subarray(0, length), 50);
    expect([TEXT.startsWith(text), fault]).toEqual([true, 'the gzip stream ends early']);
  }
});

test('a gzip file with a changed byte gives its text or names a fault', async () => {
  const whole = Buffer.concat([fullHeader(), PACKED.subarray(10), PACKED]);
  const changes = [
    fc.nat(whole.length - 1),
    fc.nat(255),
    fc.integer({ min: 5, max: 300 }),
  ] as const;
  const property = fc.asyncProperty(...changes, async (at, byte, chunkBytes) => {
    const { text, fault } = await unpacked(Buffer.from(whole.with(at, byte)), chunkBytes);
    if (fault === undefined) expect(text).toBe(TEXT.repeat(2));
    else expect(fault).toMatch(/^the gzip stream (is damaged|ends early)$/);
  });
  await fc.assert(property, { seed: 1952, numRuns: 300 });
});

test('what was decompressed while the reader was busy is not lost with an error', async () => {
  const inflate = createInflateRaw({ chunkSize: 64 });
  const cut = deflateRawSync(TEXT, { finishFlush: constants.Z_SYNC_FLUSH });
  let text = '';
  const reading = async (): Promise<void> => {
    for await (const chunk of through(Readable.from([cut]), inflate)) {
      text += Buffer.from(chunk);
      await finished(inflate).catch(() => undefined);
    }
  };
  await expect(reading()).rejects.toMatchObject({ code: 'Z_BUF_ERROR' });
  expect(text).toBe(TEXT);
});

test.skipIf(!hasPrograms('xz'))(
  'an xz file is read whole, whatever follows it and however its bytes come (needs xz)',
  async () => {
    // This fills the decoder's output buffer more than once.
    const input = TEXT.repeat(500);
    const packed = execFileSync('xz', ['-0'], { input });
    for (const [parts, times, fault] of [
      [[packed, Buffer.from('Connection to sensor closed.\n')], 1, 'the xz stream is damaged'],
      [[packed.subarray(0, -4)], 1, 'the xz stream ends early'],
      [[packed, Buffer.alloc(100), packed], 2, undefined],
    ] as const) {
      for (const chunkBytes of [10_000, 7]) {
        const found = await unpacked(Buffer.concat(parts), chunkBytes, 'xz');
        expect([found.text.length, found.fault]).toEqual([input.length * times, fault]);
        expect(found.text === input.repeat(times)).toBe(true);
      }
    }
  },
);
