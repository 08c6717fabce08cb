/** The delivery, ordering and retry rate of a publisher whose bus fails, loses answers or answers late. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  answered,
  type Outgoing,
  type PublisherMessage,
  pausing,
  publish,
  publishAgain,
  publisher,
  unpublished,
  unpublishedCount,
  withdraw,
} from '#runtime/bus/publisher.ts';
import { recorder } from '#runtime/recorder.ts';

const SEED = 20_270_114;
const TOPIC = 'orders';
type Answer = 'ok' | 'unavailable' | 'too-large' | 'lost-answer' | 'lost-question';
type Published = Extract<PublisherMessage, { kind: 'published' }>;
type Named = Outgoing & { readonly name: string };

const record = (name: string, key = name): Named => ({ name, key, value: new Uint8Array(1) });

/** A publisher on a fake bus, which records pending attempts, back-off timers and the accepted records in order. */
const stage = (settings: Partial<Parameters<typeof publisher>[0]> = {}) => {
  const to = publisher<Named>({ topic: TOPIC, ...settings });
  const fx = recorder<PublisherMessage>(true);
  const asked: number[] = [];
  const pauses: { readonly id: number; readonly delayMs: number }[] = [];
  const log: string[] = [];
  const bus: string[] = [];
  const nameOf = (id: number): string => to.inFlight.get(id)!.record.name;
  const act = <T>(what: () => T): T => {
    const result = what();
    for (const { effect, resume, message, delayMs, text } of fx.take()) {
      if (effect === 'ask') asked.push((resume as Published).id);
      if (effect === 'after')
        pauses.push({ id: (message as Published).id, delayMs: Number(delayMs) });
      if (effect === 'log') log.push(String(text));
    }
    return result;
  };
  const again = () => ({ kind: 'publishAgain', topic: TOPIC, id: pauses.shift()!.id }) as const;
  return {
    ...{ to, asked, pauses, log, bus },
    /** The names of the records whose attempts are still unanswered. */
    open: () => asked.map(nameOf),
    publish: (one: Named) => act(() => publish(to, one, fx)),
    /** The bus answers one of the open attempts. */
    answer: (at: number, answer: Answer) => {
      const [id] = asked.splice(at % asked.length, 1) as [number];
      if (answer === 'ok' || answer === 'lost-answer') bus.push(nameOf(id));
      const result: Published['result'] = answer.startsWith('lost')
        ? { ok: false, error: 'timeout' }
        : { ok: true, value: { outcome: answer as 'ok', partition: 0, offset: 0 } };
      return act(() => answered(to, { kind: 'published', topic: TOPIC, id, result }, fx));
    },
    /** Fires the oldest back-off timer. */
    wake: () => act(() => publishAgain(to, again(), fx)),
    withdraw: () => {
      const message = again();
      const { name } = pausing(to, message)!;
      act(() => withdraw(to, message, fx));
      return name;
    },
  };
};

test('whatever the bus does, every record arrives, those of a key in their order, and no more are on their first attempt than allowed', () => {
  const answer = fc.constantFrom<Answer>('ok', 'ok', 'unavailable', 'lost-answer', 'lost-question');
  const steps = fc.array(
    fc.oneof(
      // More keys than records may be in flight: otherwise those that keep their order never wait for room.
      fc.record({ key: fc.nat({ max: 7 }) }),
      fc.record({ at: fc.nat({ max: 7 }), answer }),
      fc.constant('wake' as const),
    ),
    { maxLength: 100 },
  );
  const property = fc.property(steps, fc.boolean(), (all, inOrder) => {
    const { to, asked, pauses, bus, ...world } = stage({ inFlightMax: 4, inOrder });
    const wanted: Named[] = [];
    const failed = new Set<number>();
    const check = (): void => {
      for (const { id } of pauses) failed.add(id);
      // Records that are being retried may exceed the limit, so that they do not hold up the others.
      const untried = asked.filter((id) => !failed.has(id));
      const onTheWay = [...asked, ...pauses.map(({ id }) => id)];
      const isBounded = untried.length <= 4 && new Set(onTheWay).size === onTheWay.length;
      expect(isBounded && unpublished(to).length === unpublishedCount(to)).toBe(true);
    };
    for (const step of all) {
      if (step === 'wake') {
        if (pauses.length > 0) world.wake();
      } else if ('key' in step) {
        const one = record(`${step.key}.${wanted.length}`, `${step.key}`);
        wanted.push(one);
        world.publish(one);
      } else if (asked.length > 0) world.answer(step.at, step.answer);
      check();
    }
    while (asked.length + pauses.length > 0) {
      if (asked.length > 0) world.answer(0, 'ok');
      else world.wake();
      check();
    }
    expect(unpublishedCount(to)).toBe(0);
    const arrived = [...new Set(bus)];
    expect(arrived.toSorted()).toEqual(wanted.map(({ name }) => name).toSorted());
    if (!inOrder) return;
    for (const key of new Set(wanted.map((one) => one.key))) {
      const ofKey = wanted.filter((one) => one.key === key).map(({ name }) => name);
      expect(arrived.filter((name) => name.startsWith(`${key}.`))).toEqual(ofKey);
    }
  });
  fc.assert(property, { seed: SEED, numRuns: 100 });
});

test('pauses double up to the longest one, and an outage is logged once', () => {
  const world = stage({ retryFirstMs: 100, retryLastMs: 1000 });
  world.publish(record('a'));
  world.publish(record('b'));
  const pausesMs: number[] = [];
  for (let n = 0; n < 6; n++) {
    expect(world.answer(0, 'unavailable')).toMatchObject({ outcome: 'failed' });
    expect(world.answer(0, 'lost-question')).toMatchObject({ outcome: 'failed' });
    pausesMs.push(world.pauses[0]!.delayMs);
    world.wake();
    world.wake();
  }
  expect(pausesMs).toEqual([100, 200, 400, 800, 1000, 1000]);
  expect(world.log).toHaveLength(1);
  expect(world.answer(0, 'ok')).toMatchObject({ outcome: 'published', record: { name: 'a' } });
  world.answer(0, 'unavailable'); // This failure belongs to the outage that is already logged.
  expect(world.log).toHaveLength(1);
  world.publish(record('c'));
  world.answer(0, 'unavailable');
  expect(world.log).toHaveLength(2);
});

test('records that the bus never takes do not hold up the others, however many they are', () => {
  const world = stage({ inFlightMax: 4 });
  const isStuck = (name: string): boolean => name.startsWith('stuck');
  const settle = (): void => {
    while (world.asked.length > 0) {
      world.answer(0, isStuck(world.open()[0]!) ? 'unavailable' : 'ok');
    }
  };
  for (let n = 0; n < 40; n++) {
    world.publish(record(`stuck ${n}`));
    world.publish(record(`fine ${n}`));
    settle();
    // Each record that waits for its next attempt gets one.
    for (let k = world.pauses.length; k > 0; k--) world.wake();
    settle();
  }
  expect(world.bus).toEqual(Array.from({ length: 40 }, (_, n) => `fine ${n}`));
  while (world.pauses.length > 0) world.wake();
  while (world.asked.length > 0) world.answer(0, 'ok');
  expect(world.bus).toHaveLength(80);
  expect(world.to.failing + unpublishedCount(world.to)).toBe(0);
});

test('a record that is retried gives up its place once the bus has taken another', () => {
  const world = stage({ inFlightMax: 4 });
  for (let n = 0; n < 6; n++) world.publish(record(`${n}`));
  world.answer(0, 'lost-question');
  expect(world.open()).toEqual(['1', '2', '3']);
  world.answer(0, 'ok');
  expect(world.open()).toEqual(['2', '3', '4', '5']);
});

test('a bus that takes nothing is tried with one further record a round, and not with all that wait', () => {
  const world = stage({ inFlightMax: 4 });
  for (let n = 0; n < 1000; n++) world.publish(record(`${n}`));
  const onTheWay: number[] = [];
  let pausesMs: readonly number[] = [];
  for (let round = 0; round < 5; round++) {
    while (world.asked.length > 0) world.answer(0, 'unavailable');
    onTheWay.push(world.pauses.length);
    pausesMs = world.pauses.map(({ delayMs }) => delayMs);
    for (let k = world.pauses.length; k > 0; k--) world.wake();
  }
  expect(onTheWay).toEqual([5, 6, 7, 8, 9]);
  // With twice as many records in retry, the pause doubles, so that the request rate stays about the same.
  expect(Math.max(...pausesMs)).toBeGreaterThanOrEqual(2000);
});

test('what the bus refuses for good is given back, and the next record of its key goes', () => {
  const world = stage({ inOrder: true });
  world.publish(record('a', 'k'));
  world.publish(record('b', 'k'));
  expect(world.open()).toEqual(['a']);
  expect(world.answer(0, 'too-large')).toMatchObject({
    outcome: 'too-large',
    record: { name: 'a' },
  });
  expect(world.open()).toEqual(['b']);
});

test('a record that nobody needs any more is withdrawn after its pause, and the next of its key goes', () => {
  const world = stage({ inOrder: true });
  world.publish(record('a', 'k'));
  world.publish(record('b', 'k'));
  world.answer(0, 'unavailable');
  expect(world.withdraw()).toBe('a');
  expect(world.open()).toEqual(['b']);
  expect(unpublished(world.to).map(({ name }) => name)).toEqual(['b']);
});

test('many thousands go through, and their places do not stay', () => {
  const world = stage({ inOrder: true });
  for (let n = 0; n < 20_000; n++) world.publish(record(`${n}`, `${n % 7000}`));
  while (world.asked.length > 0) world.answer(0, 'ok');
  expect(world.bus).toEqual(Array.from({ length: 20_000 }, (_, n) => `${n}`));
  expect(world.to.waiting.length + world.to.behind.size).toBe(0);
});
