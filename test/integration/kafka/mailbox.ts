/** A durable mailbox in a topic: sender and receiver on two nodes, which need never run at the same time. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { BUNDLED } from '#test/kit/node/bundled.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { clerk, clerkLine, jobsIn } from '../../runtime/durable/clerk.ts';
import type { Given } from '../../runtime/durable/program.ts';
import { begin, expectAll, handled } from '../../runtime/durable/running.ts';
import { onBroker, plainAddress } from './broker.ts';

const SEED = Number(process.env.KILL_SEEDS ?? 1);

onBroker('durable mailboxes', () => {
  const made = temporaryFolder('topic-');
  afterAll(made.remove);
  const file = path.join(made.path, 'letters');
  const nodeOf = async (name: string) => {
    mkdirSync(path.join(made.path, name));
    const { publicKey } = writeKeyPair(path.join(made.path, name, 'node.pem'));
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
    return { address, key: Buffer.from(publicKey).toString('hex') };
  };

  test(`kill -9 of the sender, of the receiver and of both loses nothing (seed ${SEED})`, async () => {
    const chance = random(SEED);
    const nodes = { home: await nodeOf('home'), away: await nodeOf('away') };
    const run = (name: 'home' | 'away', last: number) =>
      begin({
        ...{ name, nodes, at: 'home', receiverAt: 'away', file, last },
        ...{ dataDir: path.join(made.path, name), topic: 'letters' },
        kafka: { brokers: [plainAddress()] },
      } satisfies Given);
    const more = (): number => handled(file).each + chance.int(1, 100);
    const last = 400;
    // There is no receiver yet, and then no sender any more.
    const alone = run('home', last / 2);
    await alone.said('kept');
    await alone.kill();
    const first = run('away', 0);
    const some = more();
    await until(() => handled(file).each >= some);
    await first.kill();
    const both = [run('home', last), run('away', 0)];
    await until(() => handled(file).each > last / 2);
    await Promise.all(both.map((one) => one.kill()));
    const again = [run('home', last), run('away', 0)];
    await until(() => handled(file).each === last);
    await Promise.all(again.map((one) => one.kill()));
    expectAll(file, last);
  });

  test('what system.deliver has acknowledged survives kill -9 and the loss of the disk', async () => {
    const program = path.join(import.meta.dirname, '../../runtime/durable/depositor.ts');
    const jobs = path.join(made.path, 'jobs');
    const args = [...BUNDLED, program, path.join(made.path, 'lost'), jobs, 'a', 'b'];
    const env = { ...process.env, DEPOSITOR_BROKER: plainAddress() };
    const child = spawn(process.execPath, args, { env, stdio: 'inherit' });
    onTestFinished(() => void child.kill('SIGKILL'));
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
    expect(jobsIn(jobs)).toEqual([]);
    const system = await startSystem({
      ...{ dataDir: path.join(made.path, 'new'), spares: 0, kafka: { brokers: [plainAddress()] } },
      children: [{ ...clerkLine('clerk', jobs), durable: { topic: 'deposits' } }],
    });
    onTestFinished(async () => void (await system.stop()));
    await until(() => jobsIn(jobs).length >= 2);
    const outcome = await system.deliver(clerk, { kind: 'job', text: 'c' }, 600_000);
    expect(outcome).toMatchObject({ ok: true });
    await until(() => jobsIn(jobs).includes('c'));
    expect(jobsIn(jobs)).toEqual(['a', 'b', 'c']);
  });

  test('senders of the same name that two nodes have started are told apart', async () => {
    const nodes = { east: await nodeOf('east'), west: await nodeOf('west') };
    const namesakes = path.join(made.path, 'namesakes');
    const run = (name: 'east' | 'west', lateLast: number) =>
      begin({
        ...{ name, nodes, at: 'east', receiverAt: 'east', file: namesakes, last: 0, lateLast },
        ...{ dataDir: path.join(made.path, name), topic: 'namesakes' },
        kafka: { brokers: [plainAddress()] },
      } satisfies Given);
    const east = run('east', 3);
    await until(() => handled(namesakes).each === 3);
    const west = run('west', 4);
    await until(() => handled(namesakes).each === 4);
    await Promise.all([east.kill(), west.kill()]);
    expect(readFileSync(namesakes, 'utf8').match(/^west \d/gm)).toEqual(
      [1, 2, 3, 4].map((n) => `west ${n}`),
    );
  });
});
