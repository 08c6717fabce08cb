/** The store keeps every anomaly and policy for ever. The work of a start or a question must not grow with them. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { io } from '#actors/feedback/io.ts';
import type { Self } from '#actors/feedback/state.ts';
import { MIGRATIONS, STORE_FILE } from '#actors/feedback/store.ts';
import { openStore } from '#native/store.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { portOf } from '#test/kit/chain/executor-host.ts';
import { readBytes } from '#test/kit/machine/read-bytes.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { stored } from './host.ts';

/** Runs each statement for `i` from 1 to its count on a store of release 0.1.0, and converts that store. */
const storeWith = (...fills: readonly (readonly [count: number, sql: string])[]): string => {
  const made = temporaryFolder('feedback-history-');
  onTestFinished(made.remove);
  const file = join(made.path, STORE_FILE);
  const store = openStore(file, { migrations: MIGRATIONS.slice(0, 3) });
  for (const [count, sql] of fills) {
    const numbers = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;
    store.statement(`${numbers} ${sql} FROM n`).run();
  }
  store.close();
  openStore(file, { migrations: MIGRATIONS, checked: false }).close();
  return made.path;
};

const start = async (folder: string) => {
  const mailbox: Self[] = [];
  const adapter = await io(config.parse({}), portOf<Self>(folder, testGenesis(), mailbox));
  onTestFinished(async () => adapter.close?.());
  const last = <K extends Self['kind']>(kind: K) =>
    mailbox.findLast((one): one is Extract<Self, { kind: K }> => one.kind === kind)!;
  const list = async (filter: object) => {
    const all = { state: '', severityMin: 0, before: 0, limit: 3, replyTo: {} as never };
    await adapter.commands.list({ kind: 'list', ...all, ...filter });
    const { anomalies, total } = last('listed');
    const views = JSON.parse(new TextDecoder().decode(anomalies)) as { id: string }[];
    return `${views.map(({ id }) => id).join(' ')} of ${total}`;
  };
  const counts = async () => {
    await adapter.commands.count({ kind: 'summary', replyTo: {} as never });
    return last('counted').counts;
  };
  return { commands: adapter.commands, last, list, counts };
};

/** Two anomalies share each millisecond. Their rows are as large as real ones. */
const ANOMALIES = `INSERT INTO anomalies
  SELECT i, iif(i % 1000 = 1, 'REJECTED', 'COMMITTED'), iif(i = 7, 9, 4 + i % 3), (i + 1) / 2, 1,
    json_object('id', i || '', 'admittedBy', json('[]'), 'rejectedBy', json('[]'),
      'committedBy', json('[]'), 'srcIp', '', 'dstIp', '', 'source', printf('%900s', ''))`;

test('a page of anomalies and their total are found without reading the others', async () => {
  const { list, counts } = await start(storeWith([8000, ANOMALIES]));
  const before = readBytes();
  expect(await list({})).toBe('8000 7999 7998 of 8000');
  expect(await list({ before: 3000 })).toBe('5998 5997 5996 of 5998');
  expect(await list({ before: 3000, beforeId: '6000' })).toBe('5999 5998 5997 of 5999');
  expect(await list({ state: 'REJECTED', before: 3001 })).toBe('5001 4001 3001 of 6');
  expect(await list({ state: 'TIMEOUT' })).toBe(' of 0');
  expect(await list({ severityMin: 6, before: 5 })).toBe('8 7 5 of 4');
  expect(await list({ severityMin: 7 })).toBe('7 of 1');
  expect(await counts()).toEqual({ COMMITTED: 7992, REJECTED: 8 });
  expect(readBytes() - before).toBeLessThan(1 << 20);
});

test('totals follow an anomaly from state to state', async () => {
  const { commands, list, counts } = await start(storeWith([2, ANOMALIES]));
  const others = { heights: new Map(), policies: new Map(), acks: new Map(), harms: new Map() };
  for (const state of ['PUBLISHED', 'PUBLISHED', 'ADMITTED', 'COMMITTED'] as const) {
    const anomalies = new Map([['a', { ...stored('a'), state }]]);
    await commands.save({ changes: { ...others, anomalies, early: [] }, records: [] });
  }
  expect(await counts()).toEqual({ COMMITTED: 2, REJECTED: 1 });
  expect(await list({ state: 'COMMITTED' })).toBe('a 2 of 2');
});

const HEIGHTS = `INSERT INTO heights SELECT 15000 + i, json_object('height', 15000 + i, 'policies', 1)`;
/** One policy for each height, of which the fifth is unanswered. The padding stands in for a longer history. */
const POLICIES = `INSERT INTO policies SELECT i, iif(i = 5, '', 'applied'),
  json_object('id', i || '', 'height', i, 'acked', iif(i = 5, '', 'applied'), 'more', printf('%400s', ''))`;

test('a start reads the policies of recent heights and the unanswered ones, and not the others', async () => {
  const folder = storeWith([2, HEIGHTS], [15_002, POLICIES]);
  const before = readBytes();
  const { commands, last } = await start(folder);
  await commands.open(null);
  expect(last('opened').policies.map(({ id }) => id)).toEqual(['5', '15001', '15002']);
  expect(readBytes() - before).toBeLessThan(1 << 20);
});
