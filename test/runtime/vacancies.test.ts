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

test.each([
  ['an unread message', { unread: 2 }, [[1, 3]]],
  ['an unconfirmed delivery', { unconfirmed: 2 }, [[1, 2, 3], [1], [2], [3]]],
])(
  'of children that leave together, only the one with %s keeps its place',
  async (_, given, calls) => {
    const { unread, unconfirmed } = { unread: 0, unconfirmed: 0, ...given };
    const parted: number[][] = [];
    const part = async (actors: number[]): Promise<boolean> => {
      parted.push(actors);
      return !actors.includes(unconfirmed);
    };
    const freed: number[] = [];
    const population = {
      announce: async () => {},
      threads: () => [
        { alive: () => true, waitedMs: () => 0, eventsRead: async () => {}, control: { part } },
      ],
      links: { isReadOf: (actors: Set<number>) => !actors.has(unread), drop: () => {} },
      census: { release: (members: Member[]) => freed.push(...members.map((m) => m.place.index)) },
    };
    const vacancies = new Vacancies(population as unknown as Population, () => {});
    onTestFinished(() => vacancies.close());
    const metrics = new SharedArrayBuffer(0);
    await Promise.all(
      [1, 2, 3].map((index) => vacancies.add([{ place: { index }, metrics } as Member])),
    );
    expect(freed).toEqual([1, 3]);
    expect(parted).toEqual(calls);
  },
);
