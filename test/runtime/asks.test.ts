import { expect, test } from 'vitest';
import { Asks, isOpen, OPEN_ASKS_MAX, type OpenAsk, slotOf } from '#runtime/mailbox/asks.ts';

test('an actor may ask any number of questions, one after the other', () => {
  const shared = new Int32Array(OPEN_ASKS_MAX);
  const asks = new Asks(shared);
  const route = { answers: { words: 1, bespoken: 0 } };
  const entry = { route, protocol: { answerWords: 1 } } as OpenAsk;
  const isAnswered = (ask: number): boolean =>
    ask > 0 && isOpen(shared, ask) && asks.settle(ask) === entry;
  let answered = 0;
  while (answered < 1_100_000 && isAnswered(asks.add(entry))) answered++;
  expect(answered).toBe(1_100_000);
});

test('a late answer is not taken for the answer to a question that is asked half a million later', () => {
  const asks = new Asks(new Int32Array(OPEN_ASKS_MAX));
  const route = { answers: { words: 1, bespoken: 0 } };
  const entry = { route, protocol: { answerWords: 1 } } as OpenAsk;
  const late = asks.add(entry);
  asks.take(() => true);
  let asked = 0;
  for (; asked < 600_000; asked++) {
    const ask = asks.add(entry);
    if (asks.settle(late) !== undefined) break;
    asks.settle(ask);
  }
  expect(asked).toBe(600_000);
  const open = Array.from({ length: OPEN_ASKS_MAX + 1 }, () =>
    asks.add({ ...entry, protocol: { answerWords: 0 } } as OpenAsk),
  );
  expect(open.indexOf(-1)).toBe(OPEN_ASKS_MAX);
  expect(new Set(open.slice(0, -1).map(slotOf)).size).toBe(OPEN_ASKS_MAX);
});
