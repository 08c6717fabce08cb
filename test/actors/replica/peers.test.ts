import { expect, onTestFinished, test, vi } from 'vitest';
import { config, type ReplicaConfig } from '#actors/replica/config.ts';
import { createCore } from '#actors/replica/core.ts';
import { io } from '#actors/replica/io.ts';
import type { Self } from '#actors/replica/messages.ts';
import { crypto, keyPairFromSeed } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { decodeMessage, encodeMessage } from '#proto/consensus/messages.ts';
import { type NetworkSettings, openNetwork } from '#runtime/p2p/network.ts';
import { coreDriver } from '#test/kit/actors/core-driver.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const FRAMES = 1000;

const place = async (): Promise<string> => `/ip4/127.0.0.1/tcp/${await freePort()}`;

/** The io of v1, and a way to open a bare network at the address of v2. */
const validator = async (more: Partial<ReplicaConfig> = {}) => {
  const peers = { v1: await place(), v2: await place(), v3: await place(), v4: await place() };
  Object.assign(peers, more.peers);
  const folder = freshFolder();
  const key = writeKeyFile(folder, 'key', 1);
  const settings = config.parse({ name: 'v1', key, listen: peers.v1, ...more, peers });
  const mailbox: Self[] = [];
  const logged: string[] = [];
  const log = (level: string, text: string, fields?: object): void =>
    void logged.push(
      `${level}: ${text}${fields === undefined ? '' : ` ${JSON.stringify(fields)}`}`,
    );
  const counted: string[] = [];
  const emit = (name: string): void => void counted.push(name);
  const adapter = await io(settings, { ...portOf(folder, testGenesis(), mailbox), log, emit });
  onTestFinished(async () => await adapter.close?.());
  const openPeer = async (over: Partial<NetworkSettings> = {}) => {
    const peer = await openNetwork({
      ...{ seed: new Uint8Array(32).fill(2), listen: peers.v2, protocol: settings.protocol },
      ...{ frameBytesMax: 1024, queueFramesMax: FRAMES, queueBytesMax: 1 << 20 },
      ...{ silenceMs: 600_000, headStartMs: 0 },
      ...{ onFrame: () => true, onPeer: () => {}, onDropped: () => {} },
      peers: [{ id: 'v1', publicKey: keys.v1.publicKey, address: peers.v1 }],
      ...over,
    });
    onTestFinished(() => peer.close());
    return peer;
  };
  return { settings, mailbox, logged, counted, adapter, openPeer };
};

test('a peer that says more than the replica handles waits, instead of filling its mailbox', async () => {
  const { settings, mailbox, adapter, openPeer } = await validator();
  const peer = await openPeer();
  const core = createCore(crypto);
  const run = (name: string, argument: unknown) =>
    Reflect.apply(Reflect.get(adapter.commands, name), undefined, [argument]);
  const driver = coreDriver(core, core.init(settings), { ask: () => {}, io: run }, 0);
  const frame = encodeMessage({ kind: 'sync-request', fromHeight: 1, blocksMax: 1 });
  for (let n = 0; n < FRAMES; n++) peer.send('v1', frame);
  const batches: number[] = [];
  // The replica is busy until a quarter of them wait.
  const isAllHeard = (): boolean => {
    const heard = batches.reduce((sum, one) => sum + one, 0);
    const waiting = mailbox.filter(({ kind }) => kind === 'heard').length;
    if (waiting < Math.min(FRAMES / 4, FRAMES - heard)) return false;
    batches.push(waiting);
    for (const message of mailbox.splice(0)) driver.send(message);
    return heard + waiting === FRAMES;
  };
  await vi.waitUntil(isAllHeard, { interval: 100, timeout: PATIENCE_MS });
  expect(Math.max(...batches)).toBeLessThanOrEqual(256);
});

test('a peer hears which genesis a validator has before the frames that have waited for it', async () => {
  const { adapter, openPeer } = await validator();
  const frame = encodeMessage({ kind: 'sync-request', fromHeight: 1, blocksMax: 1 });
  adapter.commands.send({ to: null, frame });
  const kinds: string[] = [];
  await openPeer({
    onFrame: (_from, bytes) => {
      const message = decodeMessage(bytes);
      return kinds.push(message.ok ? message.value.kind : message.error) > 0;
    },
  });
  await expect.poll(() => kinds).toContain('sync-request');
  expect(kinds[0]).toBe('genesis-ready');
});

test('a validator says once why it does not reach a peer', async () => {
  const more = { heartbeatMs: 50, heartbeatsMissedMax: 2, peers: { v3: '127.0.0.1:7003' } };
  const { settings, logged, openPeer } = await validator(more);
  const { v2, v4 } = settings.peers;
  // The addresses of two validators were swapped.
  await openPeer({ seed: new Uint8Array(32).fill(4), peers: [] });
  const reasons = [
    `warn: v2 is not reached: the node at ${v2} has another key than the genesis file has for v2; correct peers.v2`,
    'warn: v3 is not reached: peers.v3 is 127.0.0.1:7003, which is not a multiaddr such as /ip4/10.0.0.2/tcp/7001 or /dns4/host/tcp/7001',
    `warn: v4 has not been reached yet at ${v4} (ECONNREFUSED): nothing listens there, or a firewall refuses the connection`,
  ];
  await expect.poll(() => logged.filter((line) => reasons.includes(line)).sort()).toEqual(reasons);
});

test('a validator that misses its peers says once that its host name is loopback', async () => {
  // This name resolves to loopback on any machine, as the name of a Debian machine does on itself.
  const port = await freePort();
  const listen = `/dns4/127.0.0.1/tcp/${port}`;
  const { logged } = await validator({ heartbeatMs: 50, heartbeatsMissedMax: 2, listen });
  const lines = (part: string): string[] => logged.filter((line) => line.includes(part));
  await expect.poll(() => lines('has not been reached').length).toBeGreaterThan(2);
  expect(lines('other machines')).toEqual([
    `warn: other machines cannot reach v1, because ${listen} is /ip4/127.0.0.1/tcp/${port} on its own machine; set listen to an address such as /ip4/0.0.0.0/tcp/7001`,
  ]);
});

test('a node with a key outside the genesis is counted each time it calls, and named once', async () => {
  const { logged, counted, openPeer } = await validator();
  const seed = new Uint8Array(32).fill(77);
  await openPeer({ seed, listen: await place() });
  const refusals = (): number => counted.filter((one) => one.endsWith('refused_peer')).length;
  await expect.poll(refusals).toBeGreaterThan(2);
  const lines = logged.filter((line) => line.includes('a stranger was refused'));
  const key = hex(keyPairFromSeed(seed).publicKey);
  expect(lines).toEqual([expect.stringContaining(`"host":"127.0.0.1","key":"${key}"`)]);
});

test.for(['127.0.0.1:7001', '/ip4/127.0.0.1', '/ip4/localhost/tcp/7001'])(
  'a validator that is to listen on %s names the setting and its form',
  async (listen) => {
    await expect(validator({ listen })).rejects.toThrow(
      `config.listen is ${listen}, which is not a multiaddr such as /ip4/0.0.0.0/tcp/7001`,
    );
  },
);

test('the replica hears of a requested block that its store lacks', async () => {
  const { adapter, mailbox } = await validator();
  const to = hex(keys.v2.publicKey);
  adapter.commands.serveStored({ to, hash: '00'.repeat(32) });
  expect(mailbox).toContainEqual({ kind: 'notStored', to });
});

test('a request for an unknown block does not end a replica whose mailbox is full', async () => {
  const { adapter, mailbox } = await validator();
  const full = vi.spyOn(mailbox, 'push').mockReturnValue(0);
  const request = { to: hex(keys.v2.publicKey), hash: '00'.repeat(32) };
  expect(() => adapter.commands.serveStored(request)).not.toThrow();
  full.mockRestore();
});
