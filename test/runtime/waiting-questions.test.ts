import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { OpenAsk } from '#runtime/mailbox/asks.ts';
import { WaitingQuestions } from '#runtime/mailbox/waiting-questions.ts';

const lane = { depthMax: 5 };
const call = fc.record({
  what: fc.constantFrom('add', 'add', 'add', 'send', 'give up', 'expire'),
  target: fc.nat(1),
  key: fc.constantFrom('a', 'b', 'c', undefined),
  dueMs: fc.nat(9),
});

test('questions leave in order for each receiver, whichever are given up or expire meanwhile', () => {
  const property = fc.property(fc.array(call, { maxLength: 60 }), (calls) => {
    const queue = new WaitingQuestions(() => {});
    let model: OpenAsk[] = [];
    const waitingFor = (target: number) => model.filter(({ route }) => route.target === target);
    for (const [slot, { what, target, key, dueMs }] of calls.entries()) {
      if (what === 'add') {
        const entry = { slot, key, dueMs, route: { target, lane } } as OpenAsk;
        const hasRoom = waitingFor(target).length < lane.depthMax;
        expect(queue.add({ entry, message: { kind: 'who' }, copies: undefined })).toBe(hasRoom);
        if (hasRoom) model.push(entry);
      } else if (what === 'send') {
        const sent: OpenAsk[] = [];
        queue.flush(
          ({ entry }) => entry.route.target === target && sent.length < 2 && sent.push(entry) > 0,
        );
        expect(sent).toEqual(waitingFor(target).slice(0, 2));
        model = model.filter((entry) => !sent.includes(entry));
      } else if (what === 'expire') {
        const isOver = (entry: OpenAsk) => entry.dueMs < dueMs / 2;
        expect(new Set(queue.take(isOver))).toEqual(new Set(model.filter(isOver)));
        model = model.filter((entry) => !isOver(entry));
      } else if (key !== undefined) {
        queue.giveUp(key);
        model = model.filter((entry) => entry.key !== key);
      }
      expect(queue.length).toBe(model.length);
      expect(queue.nextDueMs()).toBe(Math.min(...model.map((entry) => entry.dueMs)));
      expect(new Set(queue.heads())).toEqual(
        new Set([0, 1].flatMap((k) => waitingFor(k)[0] ?? [])),
      );
    }
  });
  fc.assert(property, { seed: 1 });
});
