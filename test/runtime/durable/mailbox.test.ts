/** A delivery to a durable mailbox survives a crash of the sender, the receiver, the mailbox's keeper or the whole process. */
import path from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { type Given, optionsOf } from './program.ts';
import { begin, expectAll, handled } from './running.ts';

const made = temporaryFolder('durable-');
afterAll(made.remove);
let system: System | undefined;
afterEach(async () => {
  await system?.stop();
  system = undefined;
});

const SEED = Number(process.env.KILL_SEEDS ?? 1);
const given = (name: string, last: number): Given => ({
  ...{ dataDir: path.join(made.path, name), file: path.join(made.path, `${name}.letters`), last },
});

test(`kill -9 of both ends at once loses nothing, and what a sender has delivered needs no sender any more (seed ${SEED})`, async () => {
  const chance = random(SEED);
  const one = given('process', 1000);
  const kills = 2;
  for (let k = 1; k < kills; k++) {
    const enough = handled(one.file).all + chance.int(1, 400);
    const run = begin(one);
    await until(() => handled(one.file).all >= enough);
    await run.kill();
  }
  const last = begin(one);
  await last.said('kept');
  await last.kill();
  system = await startSystem(optionsOf({ ...one, last: 0 }), () => {});
  await until(() => handled(one.file).each === one.last);
  expectAll(one.file, one.last);
  // A message is redelivered only if its confirmation was not yet on disk, so each kill repeats at most those in flight.
  expect(handled(one.file).all - one.last).toBeLessThanOrEqual(kills * 256);
});

test(`deaths of sender, receiver and keeper: everything is handled in order (seed ${SEED})`, async () => {
  const chance = random(SEED);
  const one = given('threads', 1500);
  const seen: RuntimeEvent[] = [];
  const intensity = { restarts: 1000 };
  const backoff = { firstMs: 0, mostMs: 0 };
  system = await startSystem({ ...optionsOf(one), intensity, backoff }, (e) => void seen.push(e));
  for (const who of ['sender', 'receiver', 'mailboxes.receiver', 'receiver', 'sender']) {
    const enough = Math.min(one.last, handled(one.file).each + chance.int(1, 200));
    await until(() => handled(one.file).each >= enough);
    await system.kill(who);
  }
  await until(() => handled(one.file).each === one.last);
  expectAll(one.file, one.last);
  const mailboxes = () => system!.tree().children!.find(({ name }) => name === 'mailboxes')!;
  await until(() => mailboxes().children![0]!.gauges?.kept_messages === 0);
  expect(mailboxes().children).toMatchObject([{ name: 'receiver', state: 'running' }]);
  expect(seen.filter(({ kind }) => kind === 'escalated')).toEqual([]);
});
