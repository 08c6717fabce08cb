import { expect, test } from 'vitest';
import { writer } from '#runtime/durable/topic.ts';

const driver = {
  publish: async (records: readonly unknown[]) => records.map(() => ({ outcome: 'ok' })),
};

test('letters are confirmed while more wait for the brokers than a call takes arguments', async () => {
  const confirmed = Promise.withResolvers<unknown>();
  const port = { deliver: confirmed.resolve };
  const closing = new AbortController();
  const topic = writer({ topic: 'orders', driver, port, closing: closing.signal } as never);
  const body = new Uint8Array();
  let writing: Promise<void> | undefined;
  for (let n = 1; n <= 200_000; n++) {
    const letter = { sender: 'till', n, kind: 'order', layout: '', trace: '', body };
    writing = topic.send({ letter, delivery: { from: 0, n, gap: 0 } });
  }
  const first = await Promise.race([confirmed.promise, writing]).finally(() => closing.abort());
  expect(first).toMatchObject({ kind: '\0kept' });
});
