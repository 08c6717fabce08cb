import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { equal, hex } from '#proto/bytes.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { decodeEvidence } from '#proto/wire/evidence.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { verify } from '#proto/wire/verification.ts';
import { detection } from './incidents.ts';
import { identity, messageOf, type Published, storeFile, world } from './world.ts';

const START_MS = 1_800_000_000_000;
const anomalies = (bus: readonly Published[]): Published[] =>
  bus.filter(({ topic }) => topic === TOPICS.anomalies);
const decoded = (one: Published) => {
  const read = decodeAnomaly(one.value);
  if (!read.ok) throw new Error(read.error.detail);
  return read.value;
};
const nonceOf = (one: Published): string => {
  const read =
    one.topic === TOPICS.anomalies ? decodeAnomaly(one.value) : decodeEvidence(one.value);
  if (!read.ok) throw new Error(read.error.detail);
  return hex(read.value.nonce);
};
const repliesOf = (told: readonly unknown[]) =>
  (told as { to: string; message: Record<string, unknown> }[])
    .filter(({ to }) => to === 'ensemble')
    .map(({ message }) => message);

test('a detection becomes its anomaly and then its evidence, both of which a validator accepts: no block is made of evidence alone while the anomaly waits', () => {
  const one = world({ file: storeFile() });
  one.tell(messageOf(detection(1), 7));
  one.run(START_MS + 100);
  expect(one.bus.map(({ topic }) => topic)).toEqual([TOPICS.anomalies, TOPICS.evidence]);
  // Both are published at the same moment, so that they can get into the same block.
  expect(one.bus[1]!.atMs).toBe(one.bus[0]!.atMs);
  for (const { topic, value, atMs, key } of one.bus) {
    expect(key).toBe('10.0.0.1');
    const believed = verify(topic, value, {
      crypto,
      nowMs: atMs,
      roleOf: (key32) => (equal(key32, identity.keys.publicKey) ? 'detector' : undefined),
      nonceSeen: () => undefined,
      contentKnown: () => false,
      detectorsMayPropose: false,
    });
    expect(believed.ok ? 'believed' : believed.error).toBe('believed');
  }
  const { id } = decoded(one.bus[0]!);
  expect(repliesOf(one.told)).toEqual([
    { kind: 'published', id, outcome: 'published', epoch: 1, seq: 7 },
  ]);
});

test('feedback learns of a detection when it is durable, before it is on the bus', () => {
  const one = world({ file: storeFile(), mood: () => 'unavailable' });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 50);
  expect(one.told).toMatchObject([{ to: 'feedback', message: { kind: 'detected' } }]);
  expect(one.store.waiting()).toHaveLength(1);
});

test('no second sees more than the limit, and everything arrives', () => {
  const one = world({ file: storeFile(), settings: { perSecondMax: 10, inFlightMax: 100 } });
  for (let n = 0; n < 45; n += 1) one.tell(messageOf(detection(n), n));
  one.run(START_MS + 10_000);
  const times = anomalies(one.bus).map(({ atMs }) => atMs);
  expect(times).toHaveLength(45);
  for (const from of times) {
    expect(times.filter((at) => at >= from && at < from + 1_000).length).toBeLessThanOrEqual(10);
  }
});

/** Sends a detection at each of these times, and returns when their anomalies were published. All times are ms since the start. */
const releasedMs = (settings: object, momentsMs: readonly number[]): number[] => {
  const one = world({ file: storeFile(), settings });
  for (const [n, at] of momentsMs.entries()) {
    one.run(START_MS + at);
    one.tell(messageOf(detection(n), n));
  }
  one.run(START_MS + 10_000);
  return anomalies(one.bus).map(({ atMs }) => atMs - START_MS);
};

test('after a pause a detection goes out at once, and those that follow it go out together', () => {
  const told = [0, 20, 60, 149, 1000, 1100];
  expect(releasedMs({ gatherMs: 150 }, told)).toEqual([0, 150, 150, 150, 1000, 1150]);
  expect(releasedMs({ gatherMs: 0 }, told)).toEqual(told);
});

test('detections of one moment are not held apart, and none waits when as many are there as may be on their way', () => {
  expect(releasedMs({ gatherMs: 1000 }, [0, 0, 3])).toEqual([0, 0, 3]);
  const settings = { gatherMs: 1000, inFlightMax: 3 };
  expect(releasedMs(settings, [0, 100, 200, 300])).toEqual([0, 300, 300, 300]);
});

test('a stop waits for no further detections', () => {
  const one = world({ file: storeFile(), settings: { gatherMs: 1000 } });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 50);
  one.tell(messageOf(detection(2), 2));
  one.run(START_MS + 60);
  one.drain();
  one.run(START_MS + 100);
  expect(anomalies(one.bus)).toHaveLength(2);
  expect(one.told).toContainEqual({ effect: 'stop', reason: 'normal' });
});

test('an unavailable bus is tried again with growing pauses until it takes the message', () => {
  const times: number[] = [];
  const one = world({
    file: storeFile(),
    mood: (attempt, atMs, topic) => {
      if (topic === TOPICS.anomalies) times.push(atMs);
      return attempt <= 5 ? 'unavailable' : 'ok';
    },
  });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 60_000);
  const pauses = times.slice(1, 6).map((at, k) => at - times[k]!);
  expect(pauses).toEqual([102, 202, 402, 802, 1_602]);
  expect(anomalies(one.bus)).toHaveLength(1);
});

test('detections for a partition without a leader hold up no others, and follow in order when it is back', () => {
  const one = world({
    file: storeFile(),
    settings: { inFlightMax: 2 },
    mood: (_, atMs, __, key) =>
      key.startsWith('10.9.') && atMs < START_MS + 60_000 ? 'unavailable' : 'ok',
  });
  for (let n = 0; n < 12; n += 1) one.tell(messageOf(detection(n, `10.9.9.${n % 6}`), n));
  one.tell(messageOf(detection(12, '10.1.1.1'), 12));
  one.run(START_MS + 5_000);
  expect(anomalies(one.bus).map(({ key }) => key)).toEqual(['10.1.1.1']);
  one.run(START_MS + 70_000);
  const order = repliesOf(one.told).map(({ seq }) => seq);
  expect([order.length, one.bus.length]).toEqual([13, 26]);
  for (let n = 0; n < 6; n += 1) expect(order.indexOf(n)).toBeLessThan(order.indexOf(n + 6));
});

test('after an outage, detections for a partition that is back do not wait for one that is not', () => {
  const isAway = (key: string, atMs: number): boolean =>
    atMs < START_MS + (key.startsWith('10.9.') ? 120_000 : 2000);
  const one = world({
    file: storeFile(),
    settings: { inFlightMax: 2 },
    mood: (_, atMs, __, key) => (isAway(key, atMs) ? 'unavailable' : 'ok'),
  });
  const entities = ['10.9.9.1', '10.1.1.1', '10.9.9.2', '10.1.1.2', '10.1.1.2', '10.9.9.1'];
  for (const [n, entity] of entities.entries()) one.tell(messageOf(detection(n, entity), n));
  one.run(START_MS + 60_000);
  expect(repliesOf(one.told).map(({ seq }) => seq)).toEqual([1, 3, 4]);
  one.run(START_MS + 130_000);
  const order = repliesOf(one.told).map(({ seq }) => seq);
  expect([order.length, one.bus.length]).toEqual([6, 12]);
  expect(order.indexOf(0)).toBeLessThan(order.indexOf(5));
});

test.for([240_000, 5000])(
  'they do not wait either when no detection has been published since the outage, with resignAfterMs %i',
  (resignAfterMs) => {
    const one = world({
      file: storeFile(),
      settings: { inFlightMax: 2, resignAfterMs },
      mood: (_, atMs, __, key) =>
        key.startsWith('10.9.') || atMs < START_MS + 2000 ? 'unavailable' : 'ok',
    });
    const entities = ['10.9.9.1', '10.9.9.2', '10.1.1.1'];
    for (const [n, entity] of entities.entries()) one.tell(messageOf(detection(n, entity), n));
    one.run(START_MS + 70_000);
    expect(anomalies(one.bus).map(({ key }) => key)).toEqual(['10.1.1.1']);
  },
);

test('retries that take turns do not use up a low rate limit', () => {
  const one = world({
    file: storeFile(),
    settings: { inFlightMax: 12, perSecondMax: 1 },
    mood: (_, __, ___, key) => (key.startsWith('10.9.') ? 'unavailable' : 'ok'),
  });
  for (let n = 0; n < 12; n += 1) one.tell(messageOf(detection(n, `10.9.9.${n}`), n));
  for (let n = 0; n < 20; n += 1) {
    one.run(START_MS + 20_000 + n * 2000);
    one.tell(messageOf(detection(12 + n, `10.1.1.${n}`), 12 + n));
  }
  one.run(START_MS + 61_000);
  expect(anomalies(one.bus)).toHaveLength(20);
});

test('in the first minute without a bus each detection is tried once, and only the oldest again and again', () => {
  const tries = new Map<string, number>();
  const one = world({
    file: storeFile(),
    settings: { inFlightMax: 2 },
    mood: (_, __, topic, key) => {
      if (topic === TOPICS.anomalies) tries.set(key, (tries.get(key) ?? 0) + 1);
      return 'unavailable';
    },
  });
  for (let n = 1; n <= 8; n += 1) one.tell(messageOf(detection(n), n));
  one.run(START_MS + 59_000);
  const repeated = [...tries].filter(([, count]) => count > 1).map(([key]) => key);
  expect(repeated).toEqual(['10.0.0.1', '10.0.0.2']);
});

test('what could not be sent for four minutes is signed afresh', () => {
  const one = world({
    file: storeFile(),
    mood: (_, atMs) => (atMs < START_MS + 250_000 ? 'unavailable' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 300_000);
  const [sent] = anomalies(one.bus);
  const event = decoded(sent!);
  expect(sent!.atMs / 1000 - event.ts).toBeLessThan(240);
  expect(event.ts * 1000).toBeGreaterThanOrEqual(START_MS + 240_000);
});

test('a chain that accepts signatures for only a minute gets a fresh one after an outage', () => {
  const one = world({
    file: storeFile(),
    skewMs: 60_000,
    mood: (_, atMs) => (atMs < START_MS + 90_000 ? 'unavailable' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 120_000);
  const [sent] = anomalies(one.bus);
  expect(sent!.atMs / 1000 - decoded(sent!).ts).toBeLessThan(60);
});

test('a message whose answer was lost goes out again as the same bytes', () => {
  const one = world({
    file: storeFile(),
    mood: (attempt) => (attempt === 1 ? 'lost-answer' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 20_000);
  const [first, second] = anomalies(one.bus);
  expect(equal(first!.value, second!.value)).toBe(true);
  expect(repliesOf(one.told)).toHaveLength(1);
});

test('the messages of one entity keep their order when one of them is retried', () => {
  const one = world({
    file: storeFile(),
    mood: (attempt) => (attempt < 4 ? 'unavailable' : 'ok'),
  });
  for (let n = 1; n <= 3; n += 1) one.tell(messageOf(detection(n, '10.9.9.9'), n));
  one.run(START_MS + 30_000);
  const flows = anomalies(one.bus).map(
    (sent) => JSON.parse(new TextDecoder().decode(decoded(sent).payload)).flows,
  );
  expect(flows).toEqual([1, 2, 3]);
});

test('what one entity has in a round goes out in it, one message right after the other', () => {
  const one = world({ file: storeFile(), settings: { gatherMs: 1_000 } });
  for (let n = 1; n <= 20; n += 1) one.tell(messageOf(detection(n, '10.9.9.9'), n));
  one.run(START_MS + 900);
  expect(anomalies(one.bus)).toHaveLength(20);
});

test('published content that comes again is a duplicate and is not sent', () => {
  const one = world({ file: storeFile() });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 1_000);
  one.tell(messageOf(detection(1), 9, 2));
  one.run(START_MS + 2_000);
  expect(anomalies(one.bus)).toHaveLength(1);
  expect(repliesOf(one.told).at(-1)).toMatchObject({ outcome: 'duplicate', epoch: 2, seq: 9 });
});

test('content that comes again while it waits is answered once, with the newest epoch', () => {
  const one = world({
    file: storeFile(),
    mood: (_, atMs) => (atMs < START_MS + 3_000 ? 'unavailable' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 1_000);
  one.tell(messageOf(detection(1), 4, 2));
  one.run(START_MS + 20_000);
  expect(repliesOf(one.told)).toMatchObject([{ outcome: 'published', epoch: 2, seq: 4 }]);
});

test('a full outbox drops what is new, says so, and keeps what it has', () => {
  const settings = { outboxMax: 2 };
  const one = world({ file: storeFile(), settings, mood: () => 'unavailable' });
  for (let n = 1; n <= 3; n += 1) one.tell(messageOf(detection(n), n));
  one.run(START_MS + 100);
  expect(repliesOf(one.told)).toMatchObject([{ outcome: 'dropped', seq: 3 }]);
  expect(one.store.waiting()).toHaveLength(2);
});

test('a detection whose envelope is not its payload never enters the outbox', () => {
  const one = world({ file: storeFile() });
  one.tell(messageOf({ ...detection(1), severity: 3 }, 1));
  one.run(START_MS + 100);
  expect(one.bus).toEqual([]);
  expect(repliesOf(one.told)).toMatchObject([{ outcome: 'dropped' }]);
});

test('what the bus refuses for good is dropped and does not block the next', () => {
  const one = world({
    file: storeFile(),
    mood: (attempt) => (attempt === 1 ? 'too-large' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.tell(messageOf(detection(2), 2));
  one.run(START_MS + 1_000);
  expect(repliesOf(one.told)).toMatchObject([
    { seq: 1, outcome: 'dropped' },
    { seq: 2, outcome: 'published' },
  ]);
});

test('an anomaly whose evidence the bus refuses for good is published all the same, and only once', () => {
  const one = world({
    file: storeFile(),
    mood: (_, __, topic) => (topic === TOPICS.evidence ? 'too-large' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 1_000);
  one.tell(messageOf(detection(1), 2));
  one.run(START_MS + 2_000);
  expect(one.bus.map(({ topic }) => topic)).toEqual([TOPICS.anomalies]);
  expect(repliesOf(one.told)).toMatchObject([
    { seq: 1, outcome: 'published' },
    { seq: 2, outcome: 'duplicate' },
  ]);
});

test('after the end of the source feedback is told when the outbox is empty, and again for a life of it that was not there', () => {
  const one = world({
    file: storeFile(),
    mood: (_, atMs) => (atMs < START_MS + 2_000 ? 'unavailable' : 'ok'),
  });
  one.tell(messageOf(detection(1), 1));
  one.tell({ kind: 'ended', epoch: 1 });
  const drained = () =>
    one.told.filter(({ message }) => (message as { kind: string })?.kind === 'drained');
  one.run(START_MS + 1_000);
  expect(drained()).toEqual([]);
  one.run(START_MS + 20_000);
  const told = drained();
  expect(told.length).toBeGreaterThan(1);
  for (const one of told) {
    expect(one).toMatchObject({ to: 'feedback', message: { published: 1, node: 'north' } });
  }
});

test('a drained signer stops when its outbox is empty, not before', () => {
  const one = world({ file: storeFile() });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS);
  one.drain();
  expect(one.told.some(({ effect }) => effect === 'stop')).toBe(false);
  one.run(START_MS + 1_000);
  expect(one.told.at(-1)).toMatchObject({ effect: 'stop', reason: 'normal' });
});

test('a stop does not wait for a bus that is away: what is left goes out at the next start', () => {
  const file = storeFile();
  const one = world({ file, mood: (_, atMs) => (atMs < START_MS + 5_000 ? 'unavailable' : 'ok') });
  one.tell(messageOf(detection(1), 1));
  one.run(START_MS + 1_000);
  one.drain();
  one.run(START_MS + 2_500);
  expect(one.told.at(-1)).toMatchObject({ effect: 'stop', reason: 'normal' });
  one.store.close();
  const next = world({ file, atMs: START_MS + 10_000 });
  next.run(START_MS + 20_000);
  expect(anomalies(next.bus)).toHaveLength(1);
});

test('a stop waits for a long outbox only as long as it may', () => {
  const one = world({ file: storeFile(), settings: { perSecondMax: 1, drainMaxMs: 2_000 } });
  for (let n = 0; n < 10; n += 1) one.tell(messageOf(detection(n), n));
  one.run(START_MS);
  one.drain();
  one.run(START_MS + 2_000);
  expect(one.told.some(({ effect }) => effect === 'stop')).toBe(true);
  expect(one.store.waiting().length).toBeGreaterThan(5);
});

test('no nonce is used for two messages, restarts within a millisecond included', () => {
  const file = storeFile();
  const bus: Published[] = [];
  for (let life = 0; life < 5; life += 1) {
    const one = world({ file, bus, atMs: START_MS });
    for (let n = 0; n < 20; n += 1) one.tell(messageOf(detection(life * 20 + n), n));
    one.run(START_MS + 3_000);
    one.store.close();
  }
  const nonces = bus.map(nonceOf);
  expect(nonces).toHaveLength(200);
  expect(new Set(nonces).size).toBe(200);
});
