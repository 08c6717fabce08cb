import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
} from 'vitest';
import { config } from '#actors/ingest/config.ts';
import { openSharedNonces, type SharedNonces } from '#actors/ingest/shared-nonces.ts';
import type { NonceClaim, Self } from '#actors/ingest/state.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { openProxy } from '#test/kit/machine/proxy.ts';
import { hasRedis, NEEDS_REDIS, type RedisServer, redisServer } from '#test/kit/servers/redis.ts';

let server: RedisServer;
let open: SharedNonces[] = [];

const claimOf = (key: string, offset: number, ttlMs = 60_000): NonceClaim => ({
  ...{ key, contentHash: 'aa', ttlMs },
  place: { topic: 'ai.anomalies.v1', partition: 0, offset },
});

/** Simulates one process of this validator, connected to Redis. */
const processOf = async (name: string, port = server.port) => {
  const said: string[] = [];
  const gauges: { [name: string]: number } = {};
  const counters: { [name: string]: number } = {};
  const url = `redis://:${encodeURIComponent(server.password)}@127.0.0.1:${port}`;
  const settings = config.parse({ name, key: 'v1.pem', redis: { url } });
  const nonces = await openSharedNonces(settings, {
    ...portOf<Self>(freshFolder(), testGenesis(), []),
    now: Date.now,
    log: (_level, text, fields) => void said.push(`${text} ${JSON.stringify(fields ?? {})}`),
    gauge: (one, value) => {
      gauges[one] = value;
    },
    emit: (one, value) => {
      counters[one] = (counters[one] ?? 0) + value;
    },
  });
  open.push(nonces);
  await expect.poll(() => gauges.redis_connected).toBe(1);
  return { ...nonces, said, gauges, counters };
};

describe.skipIf(!hasRedis)(`nonces in Redis ${NEEDS_REDIS}`, () => {
  beforeAll(async () => {
    server = await redisServer();
  });
  afterAll(() => server.close());
  beforeEach(async () => void (await server.send('FLUSHALL')));
  afterEach(() => {
    for (const one of open) one.close();
    open = [];
  });

  test('the first process is first, the others see where its record stands', async () => {
    const [a, b] = [await processOf('v1'), await processOf('v1')];
    expect(await a.claim([claimOf('p/1', 4), null, claimOf('p/2', 5)])).toEqual([null, null, null]);
    expect(await b.claim([null, claimOf('p/2', 9), claimOf('p/3', 6)])).toEqual([
      null,
      { contentHash: 'aa', place: { topic: 'ai.anomalies.v1', partition: 0, offset: 5 } },
      null,
    ]);
  });

  test('of two at once one is first', async () => {
    const [a, b] = [await processOf('v1'), await processOf('v1')];
    const both = await Promise.all([a, b].map((one) => one.claim([claimOf('p/1', 1)])));
    expect(both.flat().filter((one) => one === null)).toHaveLength(1);
  });

  test('a nonce is forgotten after its time', async () => {
    const a = await processOf('v1');
    await a.claim([claimOf('p/1', 1, 900_000), claimOf('p/2', 2, 30)]);
    const leftMs = Number(await server.send('PTTL', 'nonce:v1:p/1'));
    expect(leftMs).toBeGreaterThan(890_000);
    expect(leftMs).toBeLessThanOrEqual(900_000);
    await expect.poll(() => a.claim([claimOf('p/2', 3)])).toEqual([null]);
  });

  test('validators read the same records and do not meet', async () => {
    const [a, b] = [await processOf('v1'), await processOf('v2')];
    expect(await a.claim([claimOf('p/1', 1)])).toEqual([null]);
    expect(await b.claim([claimOf('p/1', 1)])).toEqual([null]);
  });

  test('with Redis killed each goes on alone at once, says so, and tells it afterwards', async () => {
    const [a, b] = [await processOf('v1'), await processOf('v1')];
    await server.kill();
    await expect.poll(() => a.gauges.redis_connected).toBe(0);
    const later = new Promise((resolve) => setImmediate(resolve, 'it waits'));
    expect(await Promise.race([a.claim([claimOf('p/1', 1)]), later])).toEqual([]);
    expect(a.said.join('\n')).toMatch(
      /Redis is unreachable: this process uses only its own nonces/,
    );
    await server.up();
    await expect.poll(() => a.gauges.redis_connected).toBe(1);
    await expect.poll(() => server.send('EXISTS', 'nonce:v1:p/1')).toBe(1);
    await expect.poll(() => b.gauges.redis_connected).toBe(1);
    expect(await b.claim([claimOf('p/1', 8)])).toMatchObject([{ place: { offset: 1 } }]);
  });

  test('what Redis has refused is written once it accepts writes, without a further claim', async () => {
    const a = await processOf('v1');
    await server.send('CONFIG', 'SET', 'maxmemory', '1');
    expect(await a.claim([claimOf('p/1', 1, 900_000)])).toEqual([]);
    // The first retry is refused as well.
    await expect.poll(() => a.counters.shared_nonces_failures).toBeGreaterThan(1);
    await server.send('CONFIG', 'SET', 'maxmemory', '0');
    await expect.poll(() => server.send('EXISTS', 'nonce:v1:p/1')).toBe(1);
  });

  test('a Redis that is still full is not said to be back when the refused nonces expire', async () => {
    const a = await processOf('v1');
    await server.send('CONFIG', 'SET', 'maxmemory', '1');
    onTestFinished(async () => void (await server.send('CONFIG', 'SET', 'maxmemory', '0')));
    await a.claim([claimOf('p/1', 1, 1)]);
    // The retry of a second process, which is due later, shows that the first one's time has passed.
    const b = await processOf('v2');
    await b.claim([claimOf('p/1', 1, 900_000)]);
    await expect.poll(() => b.counters.shared_nonces_failures).toBeGreaterThan(1);
    expect(a.said.at(-1)).toContain('nonces are not shared');
  });

  test('a connection that has gone silent is waited for once, and then replaced', async () => {
    const proxy = await openProxy(server.port);
    const a = await processOf('v1', proxy.port);
    proxy.forget();
    expect(await a.claim([claimOf('p/1', 1, 900_000)])).toEqual([]);
    const later = new Promise((resolve) => setImmediate(resolve, 'it waits'));
    expect(await Promise.race([a.claim([claimOf('p/2', 2, 900_000)]), later])).toEqual([]);
    expect(a.gauges.redis_connected).toBe(0);
    expect(a.said.join('\n')).toMatch(/Redis is unreachable.*it does not answer in time/);
    await expect.poll(() => server.send('EXISTS', 'nonce:v1:p/1', 'nonce:v1:p/2')).toBe(2);
    await proxy.close();
  });
});
