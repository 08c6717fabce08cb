import { expect, test } from 'vitest';
import type { Sent } from '#runtime/durable/desk.ts';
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

type Published = { readonly key: string; readonly value: Uint8Array };

/** A writer whose brokers answer each record with `outcomeOf`. */
const writerTo = (outcomeOf: (record: Published) => string | Promise<string>) => {
  const publish = (records: readonly Published[]) =>
    Promise.all(records.map(async (record) => ({ outcome: await outcomeOf(record) })));
  const kept: number[] = [];
  const deliver = ({ deliveries = [] }: { deliveries?: readonly Sent['delivery'][] }): void => {
    for (const { n } of deliveries) kept.push(n);
  };
  const { signal: closing } = new AbortController();
  const topic = writer({
    topic: 'orders',
    driver: { publish },
    port: { deliver },
    closing,
  } as never);
  const send = (sender: string, n: number, bytes = 0): Promise<void> => {
    const letter = { sender, n, kind: 'order', layout: '', trace: '', body: new Uint8Array(bytes) };
    return topic.send({ letter, delivery: { from: 0, n, gap: 0 } });
  };
  return { send, kept };
};

test('a sender whose partition has no leader holds up no other sender', async () => {
  const elected = Promise.withResolvers<string>();
  const { send, kept } = writerTo(({ key }) => (key === 'stuck' ? elected.promise : 'ok'));
  const stuck = send('stuck', 1);
  await send('till', 2);
  await send('till', 3);
  expect(kept).toEqual([2, 3]);
  elected.resolve('ok');
  await stuck;
  expect(kept).toEqual([2, 3, 1]);
});

test('a topic that takes only small records still gets many letters in each', async () => {
  let requests = 0;
  const { send, kept } = writerTo(({ value }) => {
    requests++;
    return value.length > 64_000 ? 'too-large' : 'ok';
  });
  const numbers = Array.from({ length: 300 }, (_, k) => k + 1);
  await Promise.all(numbers.map((n) => send('till', n, n === 100 ? 70_000 : 1000)));
  expect(kept).toEqual(numbers.filter((n) => n !== 100));
  expect(requests).toBeLessThan(60);
});
