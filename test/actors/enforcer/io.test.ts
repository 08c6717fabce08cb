/** The agent's io adapter keeps working after one of its operations has failed. */
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { config } from '#actors/enforcer/config.ts';
import type { Self } from '#actors/enforcer/core.ts';
import { io } from '#actors/enforcer/io.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { writeKeyPair } from '#native/crypto.ts';
import { portOf } from '#test/kit/chain/executor-host.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { genesis } from './policies.ts';

let folder: ReturnType<typeof temporaryFolder>;
beforeEach(() => {
  folder = temporaryFolder();
});
afterEach(() => folder.remove());

test('after a call that failed the next ones have their turn, and the end closes the disk', async () => {
  const key = path.join(folder.path, 'agent.pem');
  writeKeyPair(key);
  const told: Self[] = [];
  let isFull = true;
  const port = {
    ...portOf<Self>(folder.path, genesis, []),
    deliver: (message: Self) => !isFull && told.push(message) > 0,
  };
  const { commands, close } = await io(config.parse({ key }), port);
  await expect(commands.reconcile([])).rejects.toThrow(/no room for its own result/);
  isFull = false;
  await commands.reconcile([]);
  expect(told).toMatchObject([{ kind: 'reconciled', found: { isEqual: true } }]);
  isFull = true;
  await expect(commands.restore([])).rejects.toThrow();
  await close?.();
  expect(() => commands.save({ ...nothing, acks: [] })).toThrow(/not open/);
});

test('a firewall that the brake has cleared confirms the removals that it had refused', async () => {
  const key = path.join(folder.path, 'agent.pem');
  writeKeyPair(key);
  const told: Self[] = [];
  const port = {
    ...portOf<Self>(folder.path, genesis, []),
    deliver: (message: Self) => told.push(message) > 0,
  };
  const { commands, close } = await io(config.parse({ key, killSwitch: true }), port);
  await commands.reconcile([]);
  await close?.();
  expect(told).toMatchObject([{ kind: 'reconciled', found: { isEqual: true } }]);
});

test('of the comparisons that pile up behind a slow one only the newest is made', async () => {
  const key = path.join(folder.path, 'agent.pem');
  writeKeyPair(key);
  const compared: (readonly Entry[])[] = [];
  const port = {
    ...portOf<Self>(folder.path, genesis, []),
    deliver: (message: Self) => message.kind !== 'reconciled' || compared.push(message.desired) > 0,
  };
  const { commands, close } = await io(config.parse({ key }), port);
  const asked = Array.from({ length: 10 }, (): readonly Entry[] => []);
  await Promise.all(asked.map((desired) => commands.reconcile(desired)));
  await close?.();
  expect(compared.map((desired) => asked.indexOf(desired))).toEqual([0, 9]);
});

const nothing = { entries: [], forgotten: [], positions: [], admitted: [] };
