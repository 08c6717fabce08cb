/** The core with a real bus log, a real store and a receiver on loopback. Only the clock is faked. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest';
import { config } from '#actors/notify/config.ts';
import { createCore } from '#actors/notify/core.ts';
import { io } from '#actors/notify/io.ts';
import type { Commands, Self } from '#actors/notify/state.ts';
import { crypto } from '#native/crypto.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import { recognize, type StampedPosition } from '#runtime/bus/last-read.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { type Asked, coreDriver, type Driver } from '#test/kit/actors/core-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { closeReceivers, httpReceiver, status } from './receivers.ts';
import { commitBy, detection } from './world.ts';

const folder = temporaryFolder('cybermesh-notify-');
const secretFile = path.join(folder.path, 'secret');
writeFileSync(secretFile, 'secret');
const UPTIME_S = 3;
beforeEach(() => void vi.spyOn(process, 'uptime').mockReturnValue(UPTIME_S));
afterEach(closeReceivers);
afterAll(() => folder.remove());

const START_MS = 1_780_000_000_000;
let appendedMs = 1;
const busOf = (name = 'bus') =>
  openEmbedded({
    ...{
      file: path.join(folder.path, `${name}.sqlite`),
      topics: Object.values(TOPICS),
      partitions: 3,
    },
    ...{ recordBytesMax: 1 << 20, topicBytesMax: 1 << 26, now: () => appendedMs++ },
    ...{ failed: () => undefined, recovered: () => undefined },
  });
type Bus = ReturnType<typeof busOf>;

const commit = async (bus: Bus, source: string, key = ''): Promise<void> => {
  const { id, value } = detection(6, { source });
  const record = { key: key || id, headers: {} };
  const words = [0, 1].map((k) => ({ ...record, topic: TOPICS.commits, value: commitBy(k, [id]) }));
  await bus.publish([{ ...record, topic: TOPICS.anomalies, value }, ...words]);
};

/** Starts the actor. The returned `pass` advances its clock and delivers the bus's replies. */
const live = async (bus: Bus, url: string, dataDir = folder.path) => {
  const settings = config.parse({ webhook: { url, secretFile } });
  const mailbox: Self[] = [];
  const adapter = await io(settings, portOf<Self>(dataDir, testGenesis(), mailbox));
  const asked: (readonly [Asked, Asked])[] = [];
  const core = createCore(crypto);
  const driver: Driver<Self> = coreDriver(
    core,
    core.init(settings),
    {
      ask: (message, resume) => void asked.push([message, resume]),
      io: (command, argument) => {
        const run = adapter.commands[command as keyof Commands] as (argument: unknown) => void;
        run(argument);
      },
    },
    START_MS,
  );
  const answer = async ([message, resume]: readonly [Asked, Asked]): Promise<void> => {
    const [topic, group] = [String(message.topic), String(message.group)];
    if (message.kind === 'ends') return driver.answer(resume, await bus.ends(topic, group));
    if (message.kind === 'recognize') {
      const lasts = message.lasts as StampedPosition[];
      const outcome = await recognize(lasts, (place) => bus.recordAt(topic, place));
      return driver.answer(resume, { outcome });
    }
    const read = await bus.fetch(topic, group, message.positions as number[], 256);
    if (read.outcome !== 'ok') throw new Error(read.outcome);
    driver.answer(resume, { ...read, records: encodeRecords(read.records) });
  };
  let outcomes = 0;
  const outcomesIn = (messages: readonly Self[]): number =>
    messages.filter(({ kind }) => kind === 'sent').length;
  const pass = async (seconds: number): Promise<void> => {
    for (let k = 0; k < seconds; k++) {
      outcomes += outcomesIn(mailbox);
      for (const one of mailbox.splice(0)) driver.deliver(one);
      driver.settle();
      for (const one of asked.splice(0)) await answer(one);
      driver.advance(1000);
    }
  };
  /** Waits for the actor to get the delivery's outcome, which happens after the receiver has the message. */
  const delivered = (): Promise<void> =>
    vi.waitFor(() => expect(outcomes + outcomesIn(mailbox)).toBe(1));
  return { pass, delivered, close: () => adapter.close?.() };
};

test('from the log of the bus to a receiver: no history, each incident once, also over a restart', async () => {
  const { url, received } = await httpReceiver(status(200));
  const bus = busOf();
  await commit(bus, '203.0.113.1');
  const first = await live(bus, url);
  await first.pass(20);
  await commit(bus, '203.0.113.2');
  await first.pass(20);
  await first.delivered();
  await first.pass(5);
  await first.close();
  await commit(bus, '203.0.113.3');
  const second = await live(bus, url);
  await second.pass(20);
  await second.delivered();
  await second.pass(5);
  await second.close();
  await bus.close();
  const sources = received.map(({ body }) => JSON.parse(body).facts.source);
  expect(sources).toEqual(['203.0.113.2', '203.0.113.3']);
});

test.for([
  ['has passed its offsets at the start', false],
  ['was still empty at one start', true],
] as const)('the first incident on a new bus that %s is told', async ([name, startsEarly]) => {
  const { url, received } = await httpReceiver(status(200));
  const [old, fresh, dataDir] = [busOf(`old ${name}`), busOf(`new ${name}`), freshFolder()];
  const first = await live(old, url, dataDir);
  await first.pass(5);
  await commit(old, '203.0.113.1', 'one partition');
  await first.pass(20);
  await first.delivered();
  await first.pass(5);
  await first.close();
  if (startsEarly) {
    const early = await live(fresh, url, dataDir);
    await early.pass(5);
    await early.close();
  }
  await commit(fresh, '203.0.113.2', 'one partition');
  const second = await live(fresh, url, dataDir);
  await second.pass(20);
  await second.delivered();
  await second.close();
  await Promise.all([old.close(), fresh.close()]);
  const sources = received.map(({ body }) => JSON.parse(body).facts.source);
  expect(sources).toEqual(['203.0.113.1', '203.0.113.2']);
});

test('an incident from between the start of the node and that of this actor is told', async () => {
  const { url, received } = await httpReceiver(status(200));
  const bus = busOf('background');
  appendedMs = START_MS - (UPTIME_S + 1) * 1000;
  await commit(bus, '203.0.113.1');
  appendedMs = START_MS - (UPTIME_S - 1) * 1000;
  await commit(bus, '203.0.113.2');
  const node = await live(bus, url, freshFolder());
  await node.pass(20);
  await node.delivered();
  await node.close();
  await bus.close();
  expect(received.map(({ body }) => JSON.parse(body).facts.source)).toEqual(['203.0.113.2']);
});

test.for(['the node is killed', 'the bus is away'])(
  'no incident is skipped if %s during the first start',
  async (fault) => {
    const { url, received } = await httpReceiver(status(200));
    const [bus, dataDir] = [busOf(fault), freshFolder()];
    appendedMs = START_MS - (UPTIME_S + 1) * 1000;
    await commit(bus, '203.0.113.1');
    const away = vi.spyOn(bus, 'ends').mockResolvedValue({ ends: [], committed: [] });
    let node = await live(bus, url, dataDir);
    await node.pass(2);
    appendedMs = START_MS + 1000;
    await commit(bus, '203.0.113.2');
    away.mockRestore();
    if (fault === 'the node is killed') {
      await node.close();
      node = await live(bus, url, dataDir);
    }
    await node.pass(20);
    await node.delivered();
    await node.close();
    await bus.close();
    expect(received.map(({ body }) => JSON.parse(body).facts.source)).toEqual(['203.0.113.2']);
  },
);
