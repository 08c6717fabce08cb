/** When the place of an actor that has ended is given to another one. */
import { once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import type { Member } from '#runtime/system/member.ts';
import type { Population } from '#runtime/system/population.ts';
import { Vacancies } from '#runtime/system/vacancies.ts';

test('a lane with unread messages is kept, also if its report is overtaken by the answers of its thread', async () => {
  const { port1: events, port2: thread } = new MessageChannel();
  onTestFinished(() => events.close());
  let isReported = false;
  events.on('message', () => {
    isReported = true;
  });
  const dropped: number[] = [];
  const population = {
    announce: async () => thread.postMessage('linked'),
    threads: () => [
      { alive: () => true, waitedMs: () => 0, eventsRead: () => once(events, 'message') },
    ],
    links: { isReadOf: () => !isReported, drop: (actors: Set<number>) => dropped.push(...actors) },
    census: { release: () => {} },
  };
  const vacancies = new Vacancies(population as unknown as Population, () => {});
  onTestFinished(() => vacancies.close());
  await vacancies.add([{ place: { index: 7 }, metrics: new SharedArrayBuffer(0) } as Member]);
  expect(dropped).toEqual([]);
});
