import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { io } from '#actors/feedback/io.ts';
import type { Anomaly } from '#actors/feedback/lifecycle.ts';
import { type LifecycleState, STATES } from '#actors/feedback/protocol.ts';
import type { Self } from '#actors/feedback/state.ts';
import { STORE_FILE } from '#actors/feedback/store.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { readBytes } from '#test/kit/machine/read-bytes.ts';
import { hasRedis, NEEDS_REDIS, type RedisServer, redisServer } from '#test/kit/servers/redis.ts';

const BEGAN_MS = Date.now() - 600_000;
const DAY_MS = 86_400_000;
const HOUR = new Date(BEGAN_MS).toISOString().slice(0, 13);
let server: RedisServer;
let passwordFile = '';
let closing: (() => void | Promise<void>)[] = [];

const anomaly = (id: string, ...states: LifecycleState[]): Anomaly => ({
  ...{ id, type: 'ddos', source: 'ensemble', srcIp: '10.0.0.1', dstIp: '10.0.0.2', severity: 7 },
  ...{ confidence: 0.93, detectedAtMs: BEGAN_MS, admittedBy: [], rejectedBy: [], committedBy: [] },
  state: states.at(-1) ?? 'DETECTED',
  transitions: states.map((state, at) => ({ state, atMs: BEGAN_MS + at, cause: 'test' })),
  height: 3,
});

/** Opens the feedback actor's io adapter with its own store and this Redis. */
const feedbackOf = async (redis: object | undefined, dataDir = freshFolder()) => {
  const mailbox: Self[] = [];
  const said: string[] = [];
  const gauges: { [name: string]: number } = {};
  const port = portOf<Self>(dataDir, testGenesis(), mailbox);
  const adapter = await io(config.parse(redis === undefined ? {} : { redis }), {
    ...port,
    now: Date.now,
    log: (_level, text, fields) => void said.push(`${text} ${JSON.stringify(fields ?? {})}`),
    gauge: (name, value) => {
      gauges[name] = value;
    },
  });
  const { save, list } = adapter.commands;
  closing.push(() => adapter.close?.());
  const put = (...anomalies: Anomaly[]): void => {
    const changed = new Map(anomalies.map((one) => [one.id, one]));
    const nothing = {
      heights: new Map(),
      policies: new Map(),
      acks: new Map(),
      harms: new Map(),
      early: [],
    };
    const changes = { anomalies: changed, ...nothing };
    void save({ changes, records: [] });
  };
  const total = (): number => {
    const replyTo = { from: 0, ask: 1, incarnation: 0, kind: 0 };
    void list({ kind: 'list', state: '', severityMin: 0, limit: 9, before: 0, replyTo });
    const answer = mailbox.at(-1);
    return answer?.kind === 'listed' ? answer.total : -1;
  };
  return { put, total, said, gauges, close: async () => await adapter.close?.() };
};
const settings = () => ({ url: server.url, passwordFile });
const count = async (state: string): Promise<number> =>
  Number(await server.send('ZCARD', `anomaly:timeline:${state}`).catch(() => -1));

describe.skipIf(!hasRedis)(`the lifecycle in Redis ${NEEDS_REDIS}`, () => {
  beforeAll(async () => {
    server = await redisServer(false);
    passwordFile = join(mkdtempSync(join(tmpdir(), 'cybermesh-')), 'password');
    writeFileSync(passwordFile, `${server.password}\n`);
  });
  afterAll(() => server.close());
  beforeEach(async () => void (await server.send('FLUSHALL')));
  afterEach(async () => {
    for (const close of closing) await close();
    closing = [];
  });

  test('each anomaly is a hash, in the timeline of each state it went through, counted by the hour', async () => {
    const { put, gauges } = await feedbackOf(settings());
    put(anomaly('a', 'DETECTED', 'PUBLISHED'), anomaly('b', 'DETECTED', 'PUBLISHED'));
    await expect.poll(() => count('PUBLISHED')).toBe(2);
    put(anomaly('a', 'DETECTED', 'PUBLISHED', 'ADMITTED', 'COMMITTED'));
    await expect.poll(() => count('COMMITTED')).toBe(1);
    const score = await server.send('ZSCORE', 'anomaly:timeline:COMMITTED', 'a');
    expect(Number(score)).toBe(BEGAN_MS + 3);
    expect(await server.send('HMGET', 'anomaly:a', 'state', 'raw_score')).toEqual([
      ...['COMMITTED', '0.93'],
    ]);
    const transitions = String(await server.send('HGET', 'anomaly:a', 'transitions'));
    expect(JSON.parse(transitions)).toHaveLength(4);
    await expect.poll(() => server.send('HGET', 'anomaly:hourly:PUBLISHED', HOUR)).toBe('2');
    expect(await server.send('HGET', 'anomaly:hourly:COMMITTED', HOUR)).toBe('1');
    expect(Number(await server.send('PTTL', 'anomaly:a'))).toBeGreaterThan(29 * 86_400_000);
    await expect.poll(() => gauges.redis_due).toBe(0);
  });

  test('Redis killed: the own store goes on and says so; back and empty, it gets all of it, once', async () => {
    const { put, total, said, gauges } = await feedbackOf(settings());
    put(anomaly('a', 'DETECTED', 'PUBLISHED'));
    await expect.poll(() => count('PUBLISHED')).toBe(1);
    await server.kill();
    await expect.poll(() => gauges.redis_connected).toBe(0);
    put(anomaly('a', 'DETECTED', 'PUBLISHED', 'ADMITTED'));
    for (let i = 0; i < 1200; i++) put(anomaly(`n${i}`, 'DETECTED', 'PUBLISHED'));
    expect(total()).toBe(1201);
    expect(gauges.redis_due).toBe(1201);
    expect(said.join('\n')).toMatch(
      /Redis is unreachable: the state of detections is kept in the local store only/,
    );
    expect(said.join('\n')).not.toContain(server.password);
    await server.up();
    await expect.poll(() => count('PUBLISHED')).toBe(1201);
    await expect.poll(() => count('ADMITTED')).toBe(1);
    await expect.poll(() => server.send('HGET', 'anomaly:hourly:PUBLISHED', HOUR)).toBe('1201');
    expect(gauges.redis_connected).toBe(1);
  });

  test('what was not written before an end is written by the next run, and a new Redis gets everything', async () => {
    const dataDir = freshFolder();
    const nowhere = { url: `redis://127.0.0.1:${await freePort()}` };
    const first = await feedbackOf(nowhere, dataDir);
    first.put(anomaly('a', 'DETECTED', 'PUBLISHED'));
    await expect.poll(() => first.said.join('\n')).toMatch(/ECONNREFUSED.*start Redis/);
    await first.close();
    const second = await feedbackOf(undefined, dataDir);
    second.put(anomaly('b', 'DETECTED', 'PUBLISHED'));
    await second.close();
    await feedbackOf(settings(), dataDir);
    await expect.poll(() => count('PUBLISHED')).toBe(2);
  });

  test('what changed in a run without Redis is written by the next run with the same Redis', async () => {
    const dataDir = freshFolder();
    const first = await feedbackOf(settings(), dataDir);
    first.put(anomaly('a', 'DETECTED', 'PUBLISHED'));
    await expect.poll(() => count('PUBLISHED')).toBe(1);
    await first.close();
    const second = await feedbackOf(undefined, dataDir);
    second.put(anomaly('a', 'DETECTED', 'PUBLISHED', 'ADMITTED'));
    await second.close();
    const { said } = await feedbackOf(settings(), dataDir);
    await expect.poll(() => said.join('\n')).toContain('is written to Redis');
    expect(await server.send('HGET', 'anomaly:a', 'state')).toBe('ADMITTED');
  });

  test('a wrong password is named with its remedy', async () => {
    const { said } = await feedbackOf({ url: server.url.replace('//', '//:hunter2@') });
    await expect.poll(() => said.join('\n')).toMatch(/WRONGPASS.*correct it in passwordFile/);
    expect(said.join('\n')).not.toContain('hunter2');
  });

  test('a password file that is wrong is read again: with the right password in it, all goes on', async () => {
    const file = join(mkdtempSync(join(tmpdir(), 'cybermesh-')), 'password');
    writeFileSync(file, 'hunter2');
    const { said, put } = await feedbackOf({ url: server.url, passwordFile: file });
    await expect.poll(() => said.join('\n')).toMatch(/WRONGPASS.*correct it in passwordFile/);
    writeFileSync(file, `${server.password}\n`);
    put(anomaly('later', 'DETECTED', 'PUBLISHED'));
    await expect.poll(() => count('PUBLISHED')).toBe(1);
  });

  test('what is older than the retention leaves the timelines and the hours', async () => {
    const old = { ...anomaly('old'), state: 'PUBLISHED' as const };
    old.transitions.push({ state: 'PUBLISHED', atMs: BEGAN_MS - 90_000_000, cause: 'test' });
    const { put } = await feedbackOf(settings());
    put(old, anomaly('new', 'DETECTED', 'PUBLISHED'));
    await expect.poll(() => server.send('HLEN', 'anomaly:hourly:PUBLISHED')).toBe(2);
    const { said } = await feedbackOf({ ...settings(), retainMs: 86_400_000 });
    await expect.poll(() => said.join('\n')).toMatch(/the state of detections is written to Redis/);
    await expect.poll(() => count('PUBLISHED')).toBe(1);
    await expect.poll(() => server.send('HLEN', 'anomaly:hourly:PUBLISHED')).toBe(1);
  });

  test('an hour is counted whole, though the retention has passed its beginning', async () => {
    const hourMs = Math.floor(BEGAN_MS / 3_600_000) * 3_600_000;
    vi.useFakeTimers({ toFake: ['Date'], now: hourMs });
    closing.push(() => void vi.useRealTimers());
    const published = (id: string): Anomaly => ({
      ...anomaly(id, 'PUBLISHED'),
      transitions: [{ state: 'PUBLISHED', atMs: Date.now(), cause: 'test' }],
    });
    const early = published('early');
    vi.setSystemTime(hourMs + 1_800_000);
    const { put, said } = await feedbackOf({ ...settings(), retainMs: 60_000 });
    put(early, published('late'));
    await expect.poll(() => said.join('\n')).toContain('is written to Redis');
    expect(await server.send('HGET', 'anomaly:hourly:PUBLISHED', HOUR)).toBe('2');
  });

  test('what has grown old leaves the timelines while nothing is detected', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    closing.push(() => void vi.useRealTimers());
    const lastPruned = STATES.at(-1)!;
    const addOld = () => server.send('ZADD', `anomaly:timeline:${lastPruned}`, '1', 'old');
    await addOld();
    await feedbackOf(settings());
    await expect.poll(() => count(lastPruned)).toBe(0);
    await addOld();
    vi.advanceTimersByTime(3_600_000);
    await expect.poll(() => count(lastPruned)).toBe(0);
  });

  test('a Redis that is emptied while nothing is detected is filled again', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    closing.push(() => void vi.useRealTimers());
    const { put, said } = await feedbackOf(settings());
    put(anomaly('a', 'PUBLISHED'));
    await expect.poll(() => said.join('\n')).toContain('is written to Redis');
    await server.send('FLUSHALL');
    vi.advanceTimersByTime(3_600_000);
    await expect.poll(() => count('PUBLISHED')).toBe(1);
  });

  test('a stop does not wait for a backlog, which the next run writes', async () => {
    const dataDir = freshFolder();
    const first = await feedbackOf(settings(), dataDir);
    await expect.poll(() => first.said.join('\n')).toContain('is written to Redis');
    first.put(...Array.from({ length: 1001 }, (_, k) => anomaly(`n${k}`, 'PUBLISHED')));
    await first.close();
    expect(await count('PUBLISHED')).toBeLessThanOrEqual(500);
    await feedbackOf(settings(), dataDir);
    await expect.poll(() => count('PUBLISHED')).toBe(1001);
  });

  test('a refill writes nothing that is older than the retention', async () => {
    const { put, said, gauges } = await feedbackOf({ ...settings(), retainMs: 86_400_000 });
    const written = () => said.filter((line) => line.includes('is written to Redis'));
    await expect.poll(written).toHaveLength(1);
    const published = { state: 'PUBLISHED', atMs: BEGAN_MS - 90_000_000, cause: 'test' } as const;
    const late = anomaly('late', 'COMMITTED');
    late.transitions.unshift(published);
    delete gauges.redis_due;
    put({ ...anomaly('old', 'PUBLISHED'), transitions: [published] }, late);
    await expect.poll(() => server.send('HLEN', 'anomaly:hourly:COMMITTED')).toBe(1);
    // A batch that the kill cuts short would be written again, with the old anomaly in it.
    await expect.poll(() => gauges.redis_due).toBe(0);
    await server.kill();
    await server.up();
    await expect.poll(written).toHaveLength(2);
    expect(await count('COMMITTED')).toBe(1);
    expect(await count('PUBLISHED')).toBe(0);
    expect(await server.send('HLEN', 'anomaly:hourly:PUBLISHED')).toBe(0);
    expect(written()[1]).toContain('"written":1');
  });

  test('a Redis that comes back from a snapshot gets what was written after it', async () => {
    const { put, said, gauges } = await feedbackOf(settings());
    const written = () => said.filter((line) => line.includes('is written to Redis'));
    await expect.poll(written).toHaveLength(1);
    put(anomaly('a', 'PUBLISHED'));
    await expect.poll(() => gauges.redis_due).toBe(0);
    await server.send('SAVE');
    closing.push(async () => {
      await server.send('FLUSHALL');
      await server.send('SAVE');
    });
    gauges.redis_due = 1;
    put(anomaly('a', 'PUBLISHED', 'COMMITTED'));
    await expect.poll(() => gauges.redis_due).toBe(0);
    await server.kill();
    await server.up();
    await expect.poll(written).toHaveLength(2);
    expect(await server.send('HGET', 'anomaly:a', 'state')).toBe('COMMITTED');
    // A Redis that has lost nothing is not filled again.
    await server.send('CLIENT', 'KILL', 'TYPE', 'normal');
    await expect.poll(written).toHaveLength(3);
    expect(written()[2]).toContain('"written":0');
  });

  test('a Redis that is emptied while connected is filled again with the next change', async () => {
    const { put, gauges } = await feedbackOf(settings());
    put(anomaly('a', 'PUBLISHED'));
    await expect.poll(() => gauges.redis_due).toBe(0);
    await server.send('FLUSHALL');
    put(anomaly('b', 'PUBLISHED'));
    await expect.poll(() => count('PUBLISHED')).toBe(2);
  });

  test('a Redis that refuses writes does not have the whole history queued at each attempt', async () => {
    const dataDir = freshFolder();
    await server.send('CONFIG', 'SET', 'maxmemory', '1');
    const makeRoom = async () => void (await server.send('CONFIG', 'SET', 'maxmemory', '0'));
    closing.push(makeRoom);
    const { put, said } = await feedbackOf(settings(), dataDir);
    put(anomaly('a', 'PUBLISHED'));
    await expect.poll(() => said.join('\n')).toContain('its memory is full');
    const store = new DatabaseSync(join(dataDir, STORE_FILE), { readOnly: true });
    closing.push(() => store.close());
    expect(store.prepare('SELECT version FROM mirror_due').all()).toEqual([{ version: 1 }]);
    await makeRoom();
    await server.send('CLIENT', 'KILL', 'TYPE', 'normal');
    await expect.poll(() => count('PUBLISHED')).toBe(1);
  });

  test.for([
    ['volatile-lru', '1gb', 1],
    ['volatile-lru', '0', 0],
    ['noeviction', '1gb', 0],
  ] as const)('a Redis with %s and maxmemory %s causes %i warnings', async ([policy, max, n]) => {
    const limit = async (rule: string, bytes: string): Promise<void> =>
      void (await server.send('CONFIG', 'SET', 'maxmemory-policy', rule, 'maxmemory', bytes));
    await limit(policy, max);
    closing.push(() => limit('noeviction', '0'));
    const { said } = await feedbackOf(settings());
    await expect.poll(() => said.join('\n')).toContain('is written to Redis');
    expect(said.filter((line) => line.includes('maxmemory-policy'))).toHaveLength(n);
  });

  test('a user who may not ask for INFO is written for all the same', async () => {
    await server.send('ACL', 'SETUSER', 'narrow', 'on', '>word', '~anomaly:*', '+@all', '-info');
    const { said } = await feedbackOf({ url: server.url.replace('//', '//narrow:word@') });
    await expect.poll(() => said).toEqual([expect.stringContaining('is written to Redis')]);
  });

  test('while Redis is down, a save counts the backlog without reading it', async () => {
    const dataDir = freshFolder();
    const { put, gauges } = await feedbackOf(
      { url: `redis://127.0.0.1:${await freePort()}` },
      dataDir,
    );
    const store = new DatabaseSync(join(dataDir, STORE_FILE));
    // Long ids make a backlog that SQLite cannot cache. The gap is what a batch leaves if its first anomaly changes meanwhile.
    store.exec(`INSERT INTO mirror_due WITH RECURSIVE n (k) AS
        (SELECT 1 UNION ALL SELECT k + 1 FROM n WHERE k < 10000) SELECT printf('%0400d', k), 1 FROM n;
      DELETE FROM mirror_due WHERE rowid BETWEEN 2 AND 500`);
    store.close();
    put(anomaly('a', 'PUBLISHED'));
    const before = readBytes();
    put(anomaly('a', 'PUBLISHED'), anomaly('b', 'PUBLISHED'));
    expect(readBytes() - before).toBeLessThan(1_000_000);
    expect(gauges.redis_due).toBe(9503);
  });

  test('a new retention holds for what Redis already has, whether longer or shorter', async () => {
    const dataDir = freshFolder();
    const atMs = BEGAN_MS - 90_000_000;
    const old: Anomaly = {
      ...anomaly('old', 'PUBLISHED'),
      transitions: [{ state: 'PUBLISHED', atMs, cause: 'test' }],
    };
    const runFor = async (retainMs: number, ...changed: Anomaly[]): Promise<string[]> => {
      const { put, said, close } = await feedbackOf({ ...settings(), retainMs }, dataDir);
      put(...changed);
      await expect.poll(() => said.join('\n')).toContain('is written to Redis');
      await close();
      return said;
    };
    await runFor(DAY_MS, old, anomaly('new', 'PUBLISHED'));
    await runFor(7 * DAY_MS);
    expect(await count('PUBLISHED')).toBe(2);
    expect(Number(await server.send('PTTL', 'anomaly:new'))).toBeGreaterThan(6 * DAY_MS);
    await runFor(DAY_MS);
    expect(await server.send('EXISTS', 'anomaly:old')).toBe(0);
    expect(await runFor(DAY_MS)).toEqual([expect.stringContaining('"written":0')]);
    expect(await runFor(Number.MAX_SAFE_INTEGER)).toEqual([expect.stringContaining('"written":2')]);
  });

  test('a connection with nothing to write is not left idle, for which a server would close it', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    closing.push(() => void vi.useRealTimers());
    const { said } = await feedbackOf(settings());
    await expect.poll(() => said.join('\n')).toContain('is written to Redis');
    await server.send('CONFIG', 'RESETSTAT');
    vi.advanceTimersByTime(59_000);
    const stats = async () => String(await server.send('INFO', 'commandstats'));
    await expect.poll(stats).toContain('cmdstat_ping');
  });

  test('a stop ends the search of a long history, and the next start fills Redis', async () => {
    const folder = freshFolder();
    const earlier = await feedbackOf(undefined, folder);
    const old = { ...anomaly(''), detectedAtMs: BEGAN_MS - 99 * DAY_MS, source: ' '.repeat(800) };
    const history = Array.from({ length: 10_000 }, (_, k) => ({ ...old, id: `${k}` }));
    earlier.put(anomaly('first', 'DETECTED'), ...history, anomaly('last', 'DETECTED'));
    await earlier.close();
    const { gauges, said, close } = await feedbackOf(settings(), folder);
    const before = readBytes();
    while (gauges.redis_connected !== 1) await new Promise(setImmediate);
    await close();
    expect(readBytes() - before).toBeLessThan(5 << 20);
    expect(said).toEqual([]);
    await feedbackOf(settings(), folder);
    await expect.poll(() => count('DETECTED')).toBe(2);
  });
});
