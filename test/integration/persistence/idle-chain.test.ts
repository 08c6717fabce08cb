/** The projector's core and io together, on a chain that gets no further block. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { config } from '#actors/persistence/config.ts';
import { core } from '#actors/persistence/core.ts';
import { openDatabase } from '#actors/persistence/database.ts';
import type { Commands, Self } from '#actors/persistence/state.ts';
import { err } from '#proto/result.ts';
import { coreDriver, type Driver, type Hands } from '#test/kit/actors/core-driver.ts';
import type { CommittedChain } from '#test/kit/chain/committed-chain.ts';
import { genesis, sqlAdapter, sqlChain } from '#test/kit/chain/sql-chain.ts';
import {
  hasPostgres,
  NEEDS_POSTGRES,
  type PostgresServer,
  postgresServer,
} from '#test/kit/servers/postgres.ts';

const HEAD = 4;
let server: PostgresServer;
let chain: CommittedChain;

const rowsIn = async (table: string): Promise<number> =>
  (await server.execute(`SELECT 1 FROM ${table}`)).rows.length;

const projector = async () => {
  await server.wipe();
  const { commands, close, mailbox } = await sqlAdapter(server.url);
  onTestFinished(() => close?.());
  const executor = { isBusy: false, stateReads: 0 };
  const work: (() => unknown)[] = [];
  const ask: Hands['ask'] = (message, resume) => {
    if (message.kind === 'read') {
      const blocks = chain.read(Math.min(HEAD, Number(message.fromHeight)));
      work.push(() => driver.answer(resume, { head: HEAD, blocks }));
    }
    if (message.kind !== 'state') return;
    executor.stateReads++;
    if (executor.isBusy) driver.deliver({ ...resume, result: err('timeout') } as Self);
    else driver.answer(resume, chain.host.ask(message));
  };
  const io: Hands['io'] = (name, given) =>
    work.push(() => commands[name as keyof Commands](given as never));
  const driver: Driver<Self> = coreDriver(core, core.init(config.parse({})), { ask, io }, 0);
  /** Runs for a minute on the core's clock. */
  const run = async (): Promise<void> => {
    for (let second = 0; second < 60; second++) {
      await Promise.all(work.splice(0).map((one) => one()));
      for (const message of mailbox.splice(0)) driver.deliver(message);
      driver.settle();
      driver.advance(1000);
    }
  };
  return { executor, run };
};

describe.skipIf(!hasPostgres)(`on an idle chain ${NEEDS_POSTGRES}`, () => {
  beforeAll(async () => {
    server = await postgresServer();
    chain = await sqlChain();
  });
  afterAll(async () => {
    chain.host.close();
    await server.close();
  });

  test('a database that comes back empty is filled again', async () => {
    const { run } = await projector();
    await run();
    expect(await rowsIn('blocks')).toBe(HEAD);
    await server.wipe();
    await run();
    expect([await rowsIn('blocks'), await rowsIn('genesis')]).toEqual([HEAD, 1]);
  });

  test('the rows of validators follow once the executor answers, and are then left alone', async () => {
    const { run, executor } = await projector();
    executor.isBusy = true;
    await run();
    executor.isBusy = false;
    await run();
    expect(await rowsIn('validators')).toBe(genesis.validators.length);
    executor.stateReads = 0;
    await run();
    expect(executor.stateReads).toBe(0);
  });

  test('the rows of validators follow once the database takes them', async () => {
    const { run } = await projector();
    await (await openDatabase(server.settings)).close();
    await server.execute('ALTER TABLE validators ADD CONSTRAINT refusal CHECK (false)');
    await run();
    await server.execute('ALTER TABLE validators DROP CONSTRAINT refusal');
    await run();
    expect(await rowsIn('validators')).toBe(genesis.validators.length);
  });
});
