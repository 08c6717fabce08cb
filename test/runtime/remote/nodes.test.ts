/** One supervision tree spans two nodes. The author runs in this process, and the archive in another. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { BUNDLED } from '#test/kit/node/bundled.ts';
import { random } from '#test/kit/simulator/random.ts';
import { archive } from './archive.ts';
import { author } from './author.ts';
import { type Given, optionsOf } from './node.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'nodes-'));
const file = join(dataDir, 'letters');
const seen: RuntimeEvent[] = [];
let given: Given;
let home: System;
let away: ChildProcess;

const nodeOf = async (name: string) => {
  mkdirSync(join(dataDir, name));
  const { publicKey } = writeKeyPair(join(dataDir, name, 'node.pem'));
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
  return { address, key: Buffer.from(publicKey).toString('hex') };
};
const startAway = async (thread = given.thread): Promise<void> => {
  const args = [
    fileURLToPath(new URL('./node.ts', import.meta.url)),
    'away',
    JSON.stringify({ ...given, thread }),
  ];
  away = spawn(process.execPath, [...BUNDLED, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(away.stdout!, 'data');
};
const endAway = async (signal: NodeJS.Signals): Promise<void> => {
  const ended = once(away, 'exit');
  away.kill(signal);
  await ended;
};
const count = () => home.ask(archive, { kind: 'count', from: 'home' }, 60_000);
const lines = () => (existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : []);
const endings = () =>
  seen.flatMap((event) => (event.kind === 'log' && event.path === 'author' ? event.text : []));
/** The author crashes if a delivery fails. */
const crashes = () =>
  seen.flatMap((event) =>
    event.kind === 'crash' && event.crash.path === 'author' ? event.crash.error : [],
  );

beforeAll(async () => {
  given = {
    nodes: { home: await nodeOf('home'), away: await nodeOf('away') },
    dataDir,
    file,
    thread: '.nodes',
  };
  // The start does not wait for the other node.
  home = await startSystem(optionsOf('home', given), (event) => void seen.push(event));
  await startAway();
  await until(async () => (await count()).ok);
});
afterAll(async () => {
  away?.kill('SIGKILL');
  await home?.stop();
  rmSync(dataDir, { recursive: true, force: true });
});

test('the program asks an actor of the other node, and a flood arrives whole and in order', async () => {
  expect(await count()).toEqual({ ok: true, value: { letters: 0, notes: 0 } });
  // On a busy machine the other node may have come late.
  const before = endings();
  await home.tell(author, { kind: 'note', count: 20_000 });
  await until(async () => {
    const counted = await count();
    return counted.ok && counted.value.notes === 20_000;
  });
  expect(endings()).toEqual(before);
  const shelf = home.tree().children!.find(({ name }) => name === 'shelf')!;
  expect(shelf.children![0]).toMatchObject({ name: 'archive', at: 'away', state: 'running' });
});

test('a question that nobody waits for any more is given up there, too', async () => {
  // On a busy machine the question may time out before it arrives, so it is retried.
  await until(async () => {
    const asked = await home.ask(archive, { kind: 'wait' }, 500);
    expect(asked).toEqual({ ok: false, error: 'timeout' });
    return lines().includes('cancelled');
  });
});

test('a node whose key is not filled in yet makes one, and names it', async () => {
  const unknown = (port: number) => ({ address: `/ip4/127.0.0.1/tcp/${port}`, key: '<64 digits>' });
  const nodes = { home: unknown(1), away: unknown(2) };
  const options = optionsOf('home', { ...given, nodes, dataDir: join(dataDir, 'new') });
  await expect(startSystem(options)).rejects.toThrow(
    /^nodes\.home\.key: the key of this node is [0-9a-f]{64} /,
  );
});

const seed = Number(process.env.KILL_SEEDS ?? 1);
test(`letters survive deaths of the archive, of its node and of the connection, and an orderly stop of its node (seed ${seed})`, async () => {
  const chance = random(seed);
  const confirmed = () => Number(home.facts().author?.confirmed ?? 0);
  let written = 0;
  for (const way of ['actor', 'node', 'line', 'stop', 'actor'] as const) {
    const letters = chance.int(100, 200);
    await home.tell(author, { kind: 'write', letters });
    const before = written + chance.int(1, letters - 30);
    written += letters;
    await until(() => confirmed() >= before);
    const ended = endings().length;
    if (way === 'actor') await home.tell(archive, { kind: 'fall' });
    else if (way === 'line') await home.kill('nodes.away');
    else {
      await endAway(way === 'stop' ? 'SIGTERM' : 'SIGKILL');
      // On its own thread the archive stops before the network thread, which can then report that.
      await startAway('own');
    }
    await until(() => endings().length > ended);
    await until(() => confirmed() === written || crashes().length > 0);
    expect(crashes()).toEqual([]);
  }
  const letters = lines().filter((line) => line !== 'cancelled');
  const numbers = letters.map((line) => Number(line.split(' ')[0]));
  expect([...new Set(numbers)]).toEqual(Array.from({ length: written }, (_, k) => k + 1));
  for (const line of letters) {
    const [n, length] = line.split(' ').map(Number);
    expect(length).toBe(n! % 50 === 0 ? 30_000 : n);
  }
  const lives = endings().map((text) => Number(text.split(' ')[0]));
  expect(lives).toEqual([...new Set(lives)].sort((a, b) => a - b));
  expect(endings().map((text) => text.split(' ')[1])).toEqual(
    expect.arrayContaining(['crash', 'unreachable']),
  );
});
