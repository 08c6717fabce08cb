import { expect, test } from 'vitest';
import { Asks, isOpen, OPEN_ASKS_MAX, type OpenAsk } from '#runtime/mailbox/asks.ts';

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
