/** The table of codecs in kafkajs is shared by all actors of a thread. */
import { Codecs, Types } from 'kafkajs/src/protocol/message/compression/index.js';
import { expect, onTestFinished, test } from 'vitest';

/** The query loads the module again as on a thread where the user's actor came first. */
const ANEW = new URL('../../../runtime/bus/kafka/codecs.ts?anew', import.meta.url).href;

test("the driver leaves a user's own codec in place, and adds only those that are missing", async () => {
  await import('#runtime/bus/kafka/codecs.ts');
  const own = { compress: async () => Buffer.of(1), decompress: async () => Buffer.of(2) };
  const before = Codecs[Types.LZ4]!;
  onTestFinished(() => {
    Codecs[Types.LZ4] = before;
  });
  Codecs[Types.LZ4] = () => own;
  await import(ANEW);
  expect(Codecs[Types.LZ4]!()).toBe(own);
  const snappy = Buffer.from('010061', 'hex');
  expect(String(await Codecs[Types.Snappy]!().decompress(snappy))).toBe('a');
});
