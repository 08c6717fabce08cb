/** Redis is reachable but refuses writes, or cannot be trusted. The node reports it, works without it, and updates it later. */
import { copyFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { config as feedbackConfig } from '#actors/feedback/config.ts';
import { io as feedbackIo } from '#actors/feedback/io.ts';
import type { Anomaly } from '#actors/feedback/lifecycle.ts';
import type { Self as FeedbackSelf } from '#actors/feedback/state.ts';
import { config as ingestConfig } from '#actors/ingest/config.ts';
import { openSharedNonces } from '#actors/ingest/shared-nonces.ts';
import type { Self as IngestSelf } from '#actors/ingest/state.ts';
import { openRedis } from '#native/redis.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { hasIpv6 } from '#test/kit/machine/dual-stack.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import { canMount, type SmallDisk, smallDisk } from '#test/kit/machine/small-disk.ts';
import { makeCertificates } from '#test/kit/servers/certificates.ts';
import { hasRedis, type RedisServer, redisServer } from '#test/kit/servers/redis.ts';

const DISK_BYTES = 4 << 20;

const anomaly = (id: string): Anomaly => ({
  ...{ id, type: 'ddos', source: 'ensemble', srcIp: '10.0.0.1', dstIp: '10.0.0.2', severity: 7 },
  ...{ confidence: 0.9, detectedAtMs: 1, admittedBy: [], rejectedBy: [], committedBy: [] },
  state: 'PUBLISHED',
  transitions: [{ state: 'PUBLISHED', atMs: Date.now(), cause: 'test' }],
  height: 3,
});

/** An io port that records its log lines. */
const listening = <Self extends { readonly kind: string }>() => {
  const said: string[] = [];
  const port = {
    ...portOf<Self>(freshFolder(), testGenesis(), []),
    now: Date.now,
    log: (_level: string, text: string, fields?: object) =>
      void said.push(`${text} ${JSON.stringify(fields ?? {})}`),
  };
  return { port, text: () => said.join('\n') };
};

/** Opens a feedback adapter that has its own store and mirrors the lifecycle of anomalies to this Redis. */
const lifecycle = async (redis: object) => {
  const { port, text } = listening<FeedbackSelf>();
  const adapter = await feedbackIo(feedbackConfig.parse({ redis }), port);
  const put = (id: string): void => {
    const changes = {
      anomalies: new Map([[id, anomaly(id)]]),
      heights: new Map(),
      acks: new Map(),
      policies: new Map(),
      harms: new Map(),
      early: [],
    };
    void adapter.commands.save({ changes, records: [] });
  };
  return { put, text, close: async () => await adapter.close?.() };
};

const nonces = async (redis: object) => {
  const { port, text } = listening<IngestSelf>();
  const settings = ingestConfig.parse({ name: 'v1', key: 'v1.pem', redis });
  const opened = await openSharedNonces(settings, port);
  const claim = (key: string) => {
    const place = { topic: 'ai.anomalies.v1', partition: 0, offset: 1 } as const;
    return opened.claim([{ key, contentHash: 'aa', place, ttlMs: 900_000 }]);
  };
  return { claim, text, close: opened.close };
};

type Fault = {
  readonly name: string;
  readonly said: RegExp;
  readonly begin: () => Promise<unknown>;
  readonly end: () => Promise<unknown>;
};

describe.skipIf(!hasRedis || !canMount)(
  'a Redis that takes nothing (needs redis-server and root)',
  () => {
    let server: RedisServer;
    let disk: SmallDisk;
    beforeAll(async () => {
      disk = smallDisk(DISK_BYTES);
      server = await redisServer(false, { parent: disk.path });
    });
    afterAll(async () => {
      await server.close();
      disk.remove();
    });
    const tried = (...words: string[]) => server.send(...words).catch(() => undefined);
    /** Takes a snapshot and waits for this status. After a failed snapshot Redis refuses writes. */
    const saved = async (isDone: 'ok' | 'err'): Promise<void> => {
      await tried('BGSAVE');
      const status = async () => String(await server.send('INFO', 'persistence'));
      await expect
        .poll(status)
        .toMatch(new RegExp(`rdb_bgsave_in_progress:0[^]*rdb_last_bgsave_status:${isDone}`));
    };
    const faults: readonly Fault[] = [
      {
        name: 'its memory is full',
        said: /OOM .*its memory is full: raise maxmemory/,
        begin: () => server.send('CONFIG', 'SET', 'maxmemory', '1'),
        end: () => server.send('CONFIG', 'SET', 'maxmemory', '0'),
      },
      {
        name: 'it has become a replica',
        said: /READONLY .*it is a replica: give the URL of the primary/,
        begin: async () => server.send('REPLICAOF', '127.0.0.1', String(await freePort())),
        end: () => server.send('REPLICAOF', 'NO', 'ONE'),
      },
      {
        name: 'its disk is full',
        said: /MISCONF .*it cannot write to its disk: make room there/,
        begin: async () => {
          await server.send('CONFIG', 'SET', 'save', '3600 1');
          await server.send('SET', 'large', 'x'.repeat(100_000));
          disk.fill();
          await saved('err');
        },
        end: async () => {
          disk.free();
          await saved('ok');
          await server.send('CONFIG', 'SET', 'save', '');
        },
      },
    ];

    for (const [at, { name, said, begin, end }] of faults.entries()) {
      test(`${name}: it is said with what to do, the node goes on without, and Redis gets all of it afterwards`, async () => {
        const place = {
          url: server.url.replace('//', `//:${encodeURIComponent(server.password)}@`),
        };
        const [life, shared] = [await lifecycle(place), await nonces(place)];
        life.put(`before-${at}`);
        await expect.poll(() => tried('EXISTS', `anomaly:before-${at}`)).toBe(1);
        await expect.poll(() => shared.text()).toMatch(/nonces are shared/);
        await begin();
        life.put(`during-${at}`);
        expect(await shared.claim(`during-${at}`)).toEqual([]);
        await expect.poll(life.text).toMatch(said);
        expect(life.text()).toMatch(
          /cannot be written to Redis, and is kept in the local store only/,
        );
        expect(shared.text()).toMatch(said);
        await end();
        await expect.poll(() => tried('EXISTS', `anomaly:during-${at}`)).toBe(1);
        await shared.claim(`after-${at}`);
        await expect.poll(() => tried('EXISTS', `nonce:v1:during-${at}`)).toBe(1);
        await life.close();
        shared.close();
      });
    }
  },
);

describe.skipIf(!hasRedis || programOf('openssl') === undefined)(
  'Redis over TLS (needs redis-server and openssl)',
  () => {
    test('a certificate that nobody vouches for is refused by name, with what to do', async () => {
      const port = String(await freePort());
      const { ca, keystore } = await makeCertificates(freshFolder());
      const tls = ['--tls-cert-file', keystore, '--tls-key-file', keystore];
      const more = [
        '--tls-port',
        port,
        ...tls,
        '--tls-ca-cert-file',
        ca,
        '--tls-auth-clients',
        'no',
      ];
      const server = await redisServer(false, { more });
      const place = { url: `rediss://:${encodeURIComponent(server.password)}@localhost:${port}` };
      const life = await lifecycle(place);
      await expect.poll(life.text).toMatch(/certificate is not trusted: .*NODE_EXTRA_CA/);
      expect(life.text()).not.toContain(encodeURIComponent(server.password));
      await life.close();
      await server.close();
    });

    test('one that requires a client certificate is named without it, and takes it when our files have the right one', async () => {
      const port = String(await freePort());
      const { ca, keystore, client } = await makeCertificates(freshFolder());
      const folder = freshFolder();
      const [cert, key, password] = ['ours.crt', 'ours.key', 'password'].map((name) =>
        join(folder, name),
      ) as [string, string, string];
      const files = ['--tls-cert-file', keystore, '--tls-key-file', keystore];
      const wants = ['--tls-ca-cert-file', ca, '--tls-auth-clients', 'yes'];
      const server = await redisServer(false, { more: ['--tls-port', port, ...files, ...wants] });
      writeFileSync(password, server.password);
      const url = new URL(`rediss://localhost:${port}`);
      url.searchParams.set('sslrootcert', ca);
      const without = await lifecycle({ url: url.href, passwordFile: password });
      await expect.poll(without.text).toMatch(/requires a client certificate: .*sslcert/);
      await without.close();
      // The first certificate comes from another authority.
      const { client: foreign } = await makeCertificates(freshFolder());
      copyFileSync(foreign.cert, cert);
      copyFileSync(foreign.key, key);
      url.searchParams.set('sslcert', cert);
      url.searchParams.set('sslkey', key);
      const life = await lifecycle({ url: url.href, passwordFile: password });
      await expect.poll(life.text).toMatch(/requires a client certificate: .*sslcert/);
      copyFileSync(client.cert, cert);
      copyFileSync(client.key, key);
      const isThere = (id: string) => () => server.send('EXISTS', `anomaly:${id}`);
      life.put('first');
      await expect.poll(isThere('first')).toBe(1);
      await life.close();
      await server.close();
    });
  },
);

test.each([
  ['localhost', ['localhost']],
  ['127.0.0.1', []],
])('over TLS to %s, a proxy that routes by name is told the names %j', async (host, names) => {
  const asked: string[] = [];
  const proxy = createServer({
    SNICallback: (name, done) => {
      asked.push(name);
      done(new Error('there is no such Redis'));
    },
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  const shared = await nonces({ url: `rediss://${host}:${(proxy.address() as AddressInfo).port}` });
  await expect.poll(shared.text).toMatch(/Redis is unreachable/);
  shared.close();
  proxy.close();
  expect([...new Set(asked)]).toEqual(names);
});

test.each([
  ['redis://:hunter/2@127.0.0.1:1', /URL of Redis .*percent-encode/],
  ['redis://:hunter%2@127.0.0.1:1', /URL of Redis .*percent-encode/],
  ['redis://:a@127.0.0.1#hunter@127.0.0.1:1', /URL of Redis .*percent-encode/],
  ['redis://:hunter2@127.0.0.1:1/db0', /URL of Redis .*number of a database/],
])('the URL %s is refused with what to do, and without its password', async (url, remedy) => {
  const said = await nonces({ url }).then(({ close }) => close(), String);
  expect(said).toMatch(remedy);
  expect(said).not.toContain('hunter');
});

test("a key that is not the certificate's is named with its parameter", async () => {
  const { keystore, client } = await makeCertificates(freshFolder());
  const url = `rediss://127.0.0.1:1?sslcert=${keystore}&sslkey=${client.key}`;
  const said = await nonces({ url }).then(({ close }) => close(), String);
  expect(said).toMatch(/sslcert and sslkey .* Redis: the key does not belong to the certificate/);
});

test.skipIf(!hasRedis)(
  'a password that is refused after a cut connection is named too, once (needs redis-server)',
  async () => {
    const server = await redisServer(false);
    onTestFinished(server.close);
    await server.send('ACL', 'SETUSER', 'me', 'on', '>old', '+@all');
    const said: string[] = [];
    const link = await openRedis({ url: server.url.replace('//', '//me:old@') }, 30_000, {
      onUp: () => void said.push('up'),
      onDown: (reason) => void said.push(reason),
    });
    onTestFinished(link.close);
    await expect.poll(link.isUp).toBe(true);
    await server.send('ACL', 'SETUSER', 'me', 'resetpass', '>new');
    await server.send('CLIENT', 'KILL', 'USER', 'me');
    const refusals = async () => /WRONGPASS:count=(\d+)/.exec(String(await server.send('INFO')));
    await expect.poll(async () => Number((await refusals())?.[1])).toBeGreaterThan(2);
    expect(said.filter((line) => line.includes('the password is refused'))).toHaveLength(1);
  },
);

test.skipIf(!hasRedis)(
  'a command that fails within a transaction is named with its cause (needs redis-server)',
  async () => {
    const server = await redisServer(false);
    onTestFinished(server.close);
    await server.send('SET', 'anomaly:taken', 'by another program');
    const life = await lifecycle({
      url: server.url.replace('//', `//:${encodeURIComponent(server.password)}@`),
    });
    onTestFinished(life.close);
    life.put('taken');
    await expect.poll(life.text).toMatch(/WRONGTYPE .*another program/);
  },
);

test.skipIf(!hasRedis)(
  'ingest warns of a Redis that evicts nonces, once for all its connections (needs redis-server)',
  async () => {
    const more = ['--maxmemory', '1gb', '--maxmemory-policy', 'volatile-lru'];
    const server = await redisServer(false, { more });
    onTestFinished(server.close);
    const shared = await nonces({
      url: server.url.replace('//', `//:${encodeURIComponent(server.password)}@`),
    });
    onTestFinished(shared.close);
    await expect.poll(shared.text).toMatch(/maxmemory-policy/);
    await server.send('CLIENT', 'KILL', 'TYPE', 'normal');
    await expect.poll(shared.text).toMatch(/unreachable.*nonces are shared/s);
    await shared.claim('behind the question for the policy');
    expect(shared.text().match(/maxmemory-policy/g)).toHaveLength(1);
  },
);

test.skipIf(!hasRedis || !hasIpv6)(
  'a Redis at an IPv6 address is reached (needs redis-server and IPv6)',
  async () => {
    const server = await redisServer(false, { more: ['--bind', '127.0.0.1', '::1'] });
    onTestFinished(server.close);
    const url = `redis://:${encodeURIComponent(server.password)}@[::1]:${server.port}`;
    const { promise: said, resolve } = Promise.withResolvers<string>();
    const link = await openRedis({ url }, 30_000, { onUp: () => resolve('up'), onDown: resolve });
    onTestFinished(link.close);
    expect(await said).toBe('up');
    expect(await link.run((client) => client.ping())).toBe('PONG');
  },
);
