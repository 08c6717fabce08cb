/** Feedback's core over its real store, on a bus that may have been replaced while it was down. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { createCore } from '#actors/feedback/core.ts';
import { io } from '#actors/feedback/io.ts';
import type { Commands, Self } from '#actors/feedback/state.ts';
import { MIGRATIONS, STORE_FILE } from '#actors/feedback/store.ts';
import { crypto } from '#native/crypto.ts';
import { openStore } from '#native/store.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { recognize, type StampedPosition } from '#runtime/bus/last-read.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { type BusRecord, encodeRecords } from '#runtime/bus/record.ts';
import { type Asked, coreDriver } from '#test/kit/actors/core-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';

/** A topic with one partition. */
const logOf = (count: number, timestampMs: number): readonly BusRecord[] =>
  Array.from({ length: count }, (_, offset) => ({
    ...{ partition: 0, offset, timestampMs, key: '', headers: {}, value: new Uint8Array(0) },
  }));

/** Starts feedback, lets it read and save the commits that are in `log`, and returns the offset at which it began. */
const run = async (folder: string, log: readonly BusRecord[]): Promise<number | undefined> => {
  const settings = config.parse({});
  const mailbox: Self[] = [];
  const adapter = await io(settings, portOf<Self>(folder, testGenesis(), mailbox));
  const asked: (readonly [Asked, Asked])[] = [];
  const core = createCore(crypto);
  const outside = {
    ask: (message: Asked, resume: Asked) => {
      if (message.topic === TOPICS.commits) asked.push([message, resume]);
    },
    io: (command: string, argument: unknown) =>
      void adapter.commands[command as keyof Commands](argument as never),
  };
  const driver = coreDriver(core, core.init(settings), outside, 1);
  driver.settle();
  driver.send(mailbox.shift()!);
  if (asked[0]![0].kind === 'recognize') {
    const [{ lasts }, resume] = asked.shift()!;
    const outcome = await recognize(lasts as StampedPosition[], async ({ offset }) =>
      offset < log.length ? { outcome: 'ok', record: log[offset]! } : { outcome: 'beyond' },
    );
    driver.answer(resume, { outcome });
    driver.settle();
  }
  const [{ positions }, resume] = asked.shift()!;
  const [from = BEGINNING] = positions as number[];
  const records = encodeRecords(log.filter(({ offset }) => offset >= from));
  driver.answer(resume, { outcome: 'ok', records, positions: [log.length] });
  driver.advance(1000);
  await adapter.close?.();
  return from;
};

test('a new bus that has passed the stored offset is read from its beginning, once', async () => {
  const folder = freshFolder();
  await run(folder, logOf(3, 1));
  expect(await run(folder, logOf(4, 1))).toBe(3);
  expect(await run(folder, logOf(7, 2))).toBe(BEGINNING);
  expect(await run(folder, logOf(7, 2))).toBe(7);
});

test.for([3, 10])('the offsets in a store of schema %i stay valid', async (schema) => {
  const folder = freshFolder();
  const old = openStore(join(folder, STORE_FILE), { migrations: MIGRATIONS.slice(0, schema) });
  old.statement<[string]>('INSERT INTO read_marks VALUES (?, 0, 3)').run(TOPICS.commits);
  old.close();
  expect(await run(folder, logOf(4, 1))).toBe(3);
  expect(await run(folder, logOf(7, 2))).toBe(BEGINNING);
});
