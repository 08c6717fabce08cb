/** Faulty validators can sign reports on any number of heights. */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { io } from '#actors/feedback/io.ts';
import {
  HEIGHTS_MAX,
  type Ledger,
  newLedger,
  sayHeight,
  takeChanges,
  unseenPolicies,
} from '#actors/feedback/ledger.ts';
import type { Self } from '#actors/feedback/state.ts';
import { STORE_FILE } from '#actors/feedback/store.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';

const commit = (ledger: Ledger, height: number, validators: readonly string[]): void => {
  for (const validator of validators)
    sayHeight(ledger, height, { validator, said: '', policies: 1 }, 7);
};

/** Height 1 is agreed, and height 2 is not yet. */
const floodedBy = (faulty: readonly string[]): Ledger => {
  const ledger = newLedger();
  commit(ledger, 1, ['a', 'b', 'c']);
  commit(ledger, 2, [...faulty.slice(0, 1), 'a']);
  for (let k = 0; k < HEIGHTS_MAX; k += 1) commit(ledger, 3 + k, faulty);
  return ledger;
};

test.each([[['x']], [['x', 'y']]])('heights made up by %j evict no real ones', (faulty) => {
  const ledger = floodedBy(faulty);
  commit(ledger, 2, ['b']);
  expect(unseenPolicies(ledger)).toBe(2);
  expect(ledger.heights.size).toBeLessThanOrEqual(HEIGHTS_MAX);
});

test('the real heights are loaded after a restart', async () => {
  const mailbox: Self[] = [];
  const adapter = await io(config.parse({}), portOf<Self>(freshFolder(), testGenesis(), mailbox));
  await adapter.commands.save({ changes: takeChanges(floodedBy(['x'])), records: [] });
  await adapter.commands.open(null);
  await adapter.close?.();
  const opened = mailbox.find((one) => one.kind === 'opened');
  expect(opened?.heights.slice(0, 2)).toMatchObject([{ height: 1 }, { height: 2 }]);
});

test('made-up heights do not fill the store', async () => {
  const port = portOf<Self>(freshFolder(), testGenesis(), []);
  const adapter = await io(config.parse({}), port);
  const ledger = floodedBy(['x']);
  for (let k = 0; k < 1000; k += 1) commit(ledger, 1e9 + k, ['x']);
  await adapter.commands.save({ changes: takeChanges(ledger), records: [] });
  await adapter.close?.();
  const store = new DatabaseSync(join(port.dataDir, STORE_FILE));
  const kept = store.prepare('SELECT count(*) AS count, max(height) AS last FROM heights').get();
  store.close();
  expect(kept).toEqual({ count: 1 + HEIGHTS_MAX, last: 1 + HEIGHTS_MAX });
});
