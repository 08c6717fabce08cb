import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { commands } from '#actors/bus/cli.ts';
import { config } from '#actors/bus/config.ts';
import { letterOf, readLetters, replay } from '#actors/bus/dead-letters.ts';
import { EMBEDDED_FILE, openDriver } from '#actors/bus/drivers.ts';
import { lagGauges } from '#actors/bus/lag.ts';
import { connectBus, serveBus } from '#actors/bus/local-access.ts';
import { recordsOf } from '#actors/enforcer/decisions/active-policies.ts';
import { DLQ_HEADERS, TOPICS } from '#proto/wire/topics.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import { main } from '#runtime/cli/dispatch.ts';
import { takeLock } from '#runtime/cli/lock.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder();
const topology = path.join(ROOT, 'config/local.yaml');
afterAll(folder.remove);

const open = (): Promise<Bus> => {
  mkdirSync(path.join(folder.path, 'bus'), { recursive: true });
  return openDriver(
    config.parse({}),
    {
      file: path.join(folder.path, 'bus', EMBEDDED_FILE),
      now: () => 1_700_000_000_000,
      say: (_, text) => {
        throw new Error(text);
      },
      appended: () => undefined,
      ends: () => undefined,
    },
    {},
  );
};

const letter = (code: string, offset: number, text: string) => ({
  topic: TOPICS.dlq,
  key: '192.0.2.7',
  value: new TextEncoder().encode(text),
  headers: {
    [DLQ_HEADERS.code]: code,
    [DLQ_HEADERS.detail]: 'why',
    [DLQ_HEADERS.topic]: TOPICS.anomalies,
    [DLQ_HEADERS.partition]: '2',
    [DLQ_HEADERS.offset]: String(offset),
    traceparent: '00-1-2-01',
  },
});

/** Runs a `dlq` command, and returns its output and exit code. */
const dlq = async (...args: string[]) => {
  const out: string[] = [];
  const err: string[] = [];
  const streams = {
    out: { write: (text: string) => out.push(text) > 0 },
    err: { write: (text: string) => err.push(text) > 0 },
  };
  const [action, ...rest] = args;
  const argv = ['dlq', action!, topology, ...rest, '--set', `node.dataDir=${folder.path}`];
  const code = await main(argv, streams as unknown as Parameters<typeof main>[1]);
  return { code, out: out.join(''), err: err.join('') };
};
const lettersOf = (out: string) =>
  (JSON.parse(out) as { letters: Record<string, unknown>[] }).letters;

beforeAll(async () => {
  expect((await dlq('list')).err).toMatch(/there is no bus yet at/);
  const bus = await open();
  const [one, two, three] = [
    letter('timestamp', 5, 'late'),
    letter('malformed', 6, '??'),
    letter('timestamp', 7, 'later'),
  ];
  await bus.publish([one, two, three]);
  await bus.close();
});

test('dead letters are listed with code, origin and reason, all or those of a code', async () => {
  const all = await dlq('list', '-o', 'json');
  expect(all.code).toBe(0);
  expect(lettersOf(all.out)).toMatchObject([
    {
      code: 'timestamp',
      topic: TOPICS.anomalies,
      partition: 2,
      offset: 5,
      key: '192.0.2.7',
      bytes: 4,
    },
    { code: 'malformed', detail: 'why' },
    { code: 'timestamp', offset: 7 },
  ]);
  expect(lettersOf((await dlq('list', '--code', 'malformed', '-o', 'json')).out)).toHaveLength(1);
  expect(lettersOf((await dlq('list', '--max', '1', '-o', 'json')).out)).toMatchObject([
    { offset: 7 },
  ]);
  expect((await dlq('list')).out).toMatch(/timestamp +ai\.anomalies\.v1\/2\/5 +why/);
  expect((await dlq('list', '--topic', TOPICS.policy)).out).toMatch(/no dead letters/);
});

test('the newest letters are kept, in the order of their partition, whichever partition is fetched last', async () => {
  const pages = [
    [10, 50, 40],
    [20, 30],
  ].map((times, partition) =>
    times.map((timestampMs, offset) => ({
      ...letter('timestamp', timestampMs, ''),
      partition,
      offset,
      timestampMs,
    })),
  );
  const ends: Bus['ends'] = async () => ({ ends: [3, 2], committed: [0, 0] });
  const fetch: Bus['fetch'] = async (_topic, _group, from) =>
    from.length === 0
      ? { outcome: 'ok', records: pages[0]!, positions: [3, 0] }
      : { outcome: 'ok', records: pages[1]!, positions: [3, 2] };
  const letters = await readLetters({ ends, fetch } as Bus, (topic) => topic, {}, 2);
  expect(letters.map(({ atMs }) => atMs)).toEqual([50, 40]);
});

test('one is shown with its bytes', async () => {
  const [first] = lettersOf((await dlq('list', '-o', 'json')).out);
  const id = String(first!.id);
  const shown = await dlq('show', id, '-o', 'json');
  expect(lettersOf(shown.out)).toMatchObject([
    { id, value: Buffer.from('late').toString('base64'), headers: { traceparent: '00-1-2-01' } },
  ]);
  expect((await dlq('show', id)).out).toMatch(/6c 61 74 65 +late/);
  const unknown = await dlq('show', '0:99');
  expect(unknown).toMatchObject({ code: 1, err: expect.stringMatching(/no dead letter 0:99/) });
});

test('a replay publishes the original bytes under their key to where they came from', async () => {
  const dry = await dlq('replay', '--code', 'timestamp', '--dry-run');
  expect(dry.out).toMatch(/2 would be replayed/);
  const done = await dlq('replay', '--code', 'timestamp');
  expect(done).toMatchObject({ code: 0, out: expect.stringMatching(/2 replayed, 0 refused/) });
  const bus = await open();
  const page = await bus.fetch(TOPICS.anomalies, 'g', [], 10);
  await bus.close();
  if (page.outcome !== 'ok') throw new Error(page.outcome);
  expect(page.records.map((one) => new TextDecoder().decode(one.value))).toEqual(['late', 'later']);
  expect(page.records[0]).toMatchObject({
    key: '192.0.2.7',
    headers: { traceparent: '00-1-2-01', 'replayed-from': expect.stringMatching(/^\d:0$/) },
  });
  expect(page.records[0]!.headers[DLQ_HEADERS.code]).toBeUndefined();
});

test('a message that four refused is replayed once, and none of its letters again', async () => {
  const bus = await open();
  const refused = [21, 22, 23].flatMap((offset) =>
    ['malformed', 'timestamp', 'timestamp', 'timestamp'].map((code) =>
      letter(code, offset, `message ${offset}`),
    ),
  );
  await bus.publish(refused);
  await bus.close();
  const dry = await dlq('replay', '--all', '--dry-run');
  expect(dry.out).toMatch(/4 would be replayed/); // This includes the earlier malformed one.
  expect((await dlq('replay', '--all')).out).toMatch(/4 replayed, 0 refused/);
  expect((await dlq('replay', '--all')).out).toMatch(/0 replayed, 0 refused/);
  expect((await dlq('list')).out).toMatch(/no dead letters/);
  const again = await open();
  const page = await again.fetch(TOPICS.anomalies, 'g', [], 100);
  await again.close();
  if (page.outcome !== 'ok') throw new Error(page.outcome);
  const texts = page.records.map((one) => new TextDecoder().decode(one.value));
  expect(texts.filter((text) => text.startsWith('message'))).toEqual([
    'message 21',
    'message 22',
    'message 23',
  ]);
});

test('a message at the same offset of a recreated topic is not taken for the earlier one', async () => {
  const refuse = async (...letters: ReturnType<typeof letter>[]): Promise<void> => {
    const bus = await open();
    await bus.publish(letters);
    await bus.close();
  };
  await refuse(letter('timestamp', 31, 'of the old topic'), letter('timestamp', 31, 'of the new'));
  expect((await dlq('replay', '--all')).out).toMatch(/2 replayed/);
  await refuse(letter('timestamp', 31, 'of the newest'));
  expect((await dlq('replay', '--all')).out).toMatch(/1 replayed/);
  // The markers of older releases name only the position.
  const marker = letter('', 32, '');
  const headers = { ...marker.headers, 'replayed-as': '0:0' };
  await refuse(letter('timestamp', 32, 'replayed long ago'), { ...marker, headers });
  expect((await dlq('list')).out).toMatch(/no dead letters/);
});

test('a letter that was stored without its bytes is refused once, and then leaves the list', async () => {
  const cut = letter('truncation', 41, '');
  const bus = await open();
  const whole = letter('truncation', 42, 'whole');
  await bus.publish([{ ...cut, headers: { ...cut.headers, truncated: 'true' } }, whole]);
  await bus.close();
  const dry = await dlq('replay', '--code', 'truncation', '--dry-run');
  expect(dry.out).toMatch(/1 would be replayed/);
  const done = await dlq('replay', '--code', 'truncation');
  expect(done.out).toMatch(/2\/41 +why +truncated\n1 replayed, 1 refused/);
  expect(done.code).toBe(1);
  expect(await dlq('replay', '--all')).toMatchObject({ code: 0, out: '0 replayed, 0 refused\n' });
  expect((await dlq('list')).out).toMatch(/no dead letters/);
});

test('a replay whose markers the bus does not take says that the letters stay in the list', async () => {
  const bus = await open();
  await bus.publish([letter('unmarked', 51, 'again')]);
  await bus.close();
  const db = new DatabaseSync(path.join(folder.path, 'bus', EMBEDDED_FILE));
  onTestFinished(() => db.close());
  db.exec(`CREATE TRIGGER no_markers BEFORE INSERT ON records WHEN new.topic = '${TOPICS.dlq}'
           BEGIN SELECT raise(ABORT, 'the disk is full'); END`);
  const done = await dlq('replay', '--code', 'unmarked');
  const json = await dlq('replay', '--code', 'unmarked', '-o', 'json');
  db.exec('DROP TRIGGER no_markers');
  expect(done).toMatchObject({ code: 1, out: expect.stringContaining('1 replayed, 0 refused') });
  expect(done.err).toMatch(/1 of the replayed letters could not be marked/);
  expect(JSON.parse(json.out)).toMatchObject({ ok: false, letters: [{ unmarked: 'unavailable' }] });
});

test('a truncated letter whose marker the bus does not take is not said to be published', async () => {
  const cut = letter('uncut', 61, '');
  const bus = await open();
  await bus.publish([{ ...cut, headers: { ...cut.headers, truncated: 'true' } }]);
  await bus.close();
  const db = new DatabaseSync(path.join(folder.path, 'bus', EMBEDDED_FILE));
  onTestFinished(() => db.close());
  db.exec(`CREATE TRIGGER no_markers BEFORE INSERT ON records
           BEGIN SELECT raise(ABORT, 'the disk is full'); END`);
  const done = await dlq('replay', '--code', 'uncut');
  db.exec('DROP TRIGGER no_markers');
  expect(done.err).toMatch(/1 of the truncated letters could not be marked.*refuses them again/);
  expect(done.err).not.toMatch(/publishes/);
});

test('a replay goes in parts that a bus can take, and again where it was away for a moment', async () => {
  const mib = 1 << 20;
  const letters = [...Array(40).keys()].map((offset) => ({
    ...letterOf({ ...letter('timestamp', offset, ''), partition: 0, offset, timestampMs: 0 }),
    value: new Uint8Array(mib),
  }));
  const taken: string[] = [];
  let away = 1;
  const publish: Bus['publish'] = async (batch) => {
    expect(batch.reduce((sum, one) => sum + one.value.length, 0)).toBeLessThanOrEqual(8 * mib);
    if (away-- > 0) return batch.map(() => ({ outcome: 'unavailable' }));
    taken.push(...batch.map((one) => one.topic));
    return batch.map((_, offset) => ({ outcome: 'ok', partition: 0, offset }));
  };
  const names = (topic: string): string => topic;
  const results = await replay({ publish } as Bus, names, letters);
  expect(results.map(({ outcome }) => outcome.outcome)).toEqual(letters.map(() => 'ok'));
  expect(taken.filter((topic) => topic === TOPICS.anomalies)).toHaveLength(40);
  away = Number.POSITIVE_INFINITY;
  const refused = await replay({ publish } as Bus, names, letters);
  expect(refused.map(({ outcome }) => outcome.outcome)).toEqual(letters.map(() => 'unavailable'));
});

/** Nothing consumes dead letters, so their topic eventually fills up. */
const withFullTopic = async () => {
  const { path: dataDir, remove } = temporaryFolder();
  const bus = openEmbedded({
    ...{ file: path.join(dataDir, EMBEDDED_FILE), topics: Object.values(TOPICS), partitions: 1 },
    ...{ recordBytesMax: 1024, topicBytesMax: 4096, now: () => 0 },
    ...{ failed: () => undefined, recovered: () => undefined },
  });
  onTestFinished(() => bus.close().finally(remove));
  await bus.publish(Array.from({ length: 100 }, (_, offset) => letter('timestamp', offset, '.')));
  return { bus, dataDir };
};

test('letters that were replayed from a full topic are gone from the list', async () => {
  const { bus } = await withFullTopic();
  const newest = () => readLetters(bus, (topic) => topic, {}, 2);
  await replay(bus, (topic) => topic, await newest());
  expect((await newest()).map(({ offset }) => offset)).toEqual([96, 97]);
});

test('a full topic takes dead letters after a command has read it from the running node', async () => {
  const { bus, dataDir } = await withFullTopic();
  const socket = await serveBus(dataDir, bus, () => undefined);
  const command = await connectBus(dataDir);
  await Array.fromAsync(recordsOf(command, TOPICS.dlq));
  await command.close();
  await socket.close();
  expect(await bus.publish([letter('timestamp', 100, 'late'.repeat(100))])).toMatchObject([
    { outcome: 'ok' },
  ]);
});

test('what is not clear is refused: nothing chosen, a strange id, an unknown action or topic', async () => {
  expect(await dlq('replay')).toMatchObject({ code: 2, err: expect.stringMatching(/say which/) });
  expect(await dlq('show', 'x')).toMatchObject({
    code: 2,
    err: expect.stringMatching(/not the id/),
  });
  expect(await dlq('lst')).toMatchObject({
    code: 2,
    err: expect.stringMatching(/did you mean list/),
  });
  const topic = await dlq('list', '--topic', 'ai.anomalies');
  expect(topic).toMatchObject({
    code: 2,
    err: expect.stringMatching(/did you mean ai\.anomalies\.v1/),
  });
});

test('the embedded bus of a running node is left alone', async () => {
  const lock = takeLock(folder.path, Date.now());
  if (!lock.ok) throw new Error(lock.error);
  const refused = await dlq('list');
  lock.value.release();
  expect(refused).toMatchObject({
    code: 1,
    err: expect.stringMatching(/in use by process .*stop it first/),
  });
});

test('the dead letters of a running node are read through that node, but not replayed', async () => {
  const stopped = await dlq('list');
  const lock = takeLock(folder.path, Date.now());
  if (!lock.ok) throw new Error(lock.error);
  const bus = await open();
  const socket = await serveBus(folder.path, bus, () => undefined);
  onTestFinished(async () => {
    await socket.close();
    await bus.close();
    lock.value.release();
  });
  expect(stopped.out).toMatch(/ai\.anomalies\.v1/);
  expect(await dlq('list')).toEqual(stopped);
  expect((await dlq('replay', '--all')).err).toMatch(/stop it first/);
});

test('the lag of a group is the sum over its topics, told when it changes', () => {
  const told: [string, number][] = [];
  const lag = lagGauges((name, value) => void told.push([name, value]));
  lag('ai.anomalies.v1', 'ingest-v1', 4);
  lag('ai.policy.v1', 'ingest-v1', 3);
  lag('ai.policy.v1', 'ingest-v1', 3);
  lag('control.commits.v1', 'feedback', 1);
  expect(told).toEqual([
    ['lag_records_ingest_v1', 4],
    ['lag_records', 4],
    ['lag_records_ingest_v1', 7],
    ['lag_records', 7],
    ['lag_records_feedback', 1],
    ['lag_records', 7],
  ]);
  for (let k = 0; k < 100; k++) lag('t', `enforcer-${'x'.repeat(60)}-${k}`, k);
  expect(new Set(told.map(([name]) => name)).size).toBeLessThan(70);
  expect(Math.max(...told.map(([name]) => name.length))).toBeLessThanOrEqual(56);
});

test('a replay is audited wherever its options stand', () => {
  const isAudited = (...args: string[]): boolean => commands.dlq!.changes!(args) !== undefined;
  expect(isAudited('--all', 'replay', topology)).toBe(true);
  expect(isAudited('--dry-run', '--all', 'replay', topology)).toBe(false);
  expect(isAudited('--code', 'replay', 'list', topology)).toBe(false);
});

test('letters beyond the limit are not left out silently', async () => {
  const bus = await open();
  await bus.publish(Array.from({ length: 101 }, (_, k) => letter('many', 1000 + k, 'x')));
  await bus.close();
  const all = await dlq('list', '--code', 'many', '--max', '101', '-o', 'json');
  expect(all.err).toBe('');
  const ids = lettersOf(all.out).map(({ id }) => String(id));
  expect.soft((await dlq('show', ...ids)).err).toBe('');
  const cut = await dlq('replay', '--code', 'many', '--max', '2', '-o', 'json');
  expect(lettersOf(cut.out)).toMatchObject(ids.slice(-2).map((id) => ({ id })));
  expect(cut.err).toContain('older letters match too');
});
