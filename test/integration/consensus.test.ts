import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { State } from '#actors/replica/machine/state.ts';
import { decodeHeader } from '#proto/consensus/header.ts';
import {
  BLOCK_BYTES_MAX,
  encodeTransactions,
  type Transaction,
} from '#proto/consensus/transaction.ts';
import { encodeAnomaly } from '#proto/wire/anomaly.ts';
import { type TestSystem, testSystem, until } from '#test/kit/actors/system.ts';
import { anomalyOf, evidenceTx } from '#test/kit/chain/messages.ts';
import { openProxy, type TcpProxy } from '#test/kit/machine/proxy.ts';
import {
  freePlaces,
  type Places,
  prepareValidators,
  VALIDATORS,
  type ValidatorName,
  validator,
} from '#test/kit/node/validators.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const mempool = new URL('./fixtures/mempool.ts', import.meta.url);
const THREE = ['v1', 'v2', 'v3'] as const;
const EVIDENCE_BYTES = 250 * 1024;
const FILES = 5;
const FILE_TX = 14;
/** Megabytes pass through every layer, which takes minutes on a busy machine. */
const LARGE_MS = 400_000;

let dataDir = '';
const running = new Map<ValidatorName, TestSystem>();
/** Each validator is reached through a proxy, which outlives its restarts. */
const proxies = new Map<ValidatorName, TcpProxy>();
let listen: Places;
let dial: Places;
let settings: ReturnType<typeof prepareValidators>;

/** All tests share one committee. Each test must leave the four validators running and in agreement. */
beforeAll(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'cybermesh-consensus-'));
  listen = await freePlaces();
  for (const name of VALIDATORS) proxies.set(name, await openProxy(listen[name]));
  dial = Object.fromEntries([...proxies].map(([name, { port }]) => [name, port])) as Places;
  settings = prepareValidators(dataDir, { blockBytesMax: BLOCK_BYTES_MAX });
  await Promise.all(VALIDATORS.map(boot));
  // A replica has no machine until the genesis is agreed.
  for (const name of VALIDATORS) await until(() => machineOf(name));
});
afterAll(async () => {
  await Promise.all([...running.values()].map((system) => system.stop()));
  for (const proxy of proxies.values()) await proxy.close();
  rmSync(dataDir, { recursive: true, force: true });
});

/** Each validator is a system of its own, so that one can be stopped and started again with its folder. */
const boot = async (name: ValidatorName): Promise<void> => {
  const branch = validator(name, listen, { dial, ingest: mempool });
  const system = await testSystem([branch], { dataDir, node: settings });
  running.set(name, system);
  await until(() => system.fact(`${name}.executor`, 'state_root'), PATIENCE_MS);
};
const halt = async (name: ValidatorName): Promise<void> => {
  await running.get(name)!.stop();
  running.delete(name);
};

let counter = 0;
const transaction = (): Transaction => {
  counter += 1;
  const payload = { src_ip: `198.51.100.${counter % 250}`, flows: counter };
  return {
    kind: 'anomaly',
    bytes: encodeAnomaly(anomalyOf(payload, { tsMs: Date.now(), counter })),
  };
};
const leave = (to: ValidatorName, name: string, bytes: Uint8Array): void => {
  const folder = join(dataDir, 'transactions', to);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${name}.part`), bytes);
  renameSync(join(folder, `${name}.part`), join(folder, `${name}.tx`));
};
const submit = (to: ValidatorName, count = 1): void => {
  const bytes = encodeTransactions([...Array(count)].map(transaction));
  leave(to, `${Date.now()}-${counter}`, bytes);
};

type Machine = Pick<State, 'view' | 'timer' | 'ticks' | 'repetitions' | 'pendingCount'>;
const machineOf = async (name: ValidatorName): Promise<Machine> => {
  const { inside } = running.get(name)!;
  // On a busy machine, a step with megabytes can outlast the deadline of an inspection.
  const { state } = await until(() => inside.inspect(`${name}.replica`).catch(() => undefined));
  return (state as { readonly machine: Machine }).machine;
};

/** Waits for `count` heartbeats of each validator, and returns whether all have stayed in their views. */
const staysInView = async (of: readonly ValidatorName[], count: number): Promise<boolean> => {
  const stays = async (name: ValidatorName): Promise<boolean> => {
    const { ticks, view } = await machineOf(name);
    await until(async () => (await machineOf(name)).ticks >= ticks + count, PATIENCE_MS, 100);
    return (await machineOf(name)).view === view;
  };
  return (await Promise.all(of.map(stays))).every(Boolean);
};

/** Submits more evidence than fits into the largest block. */
const leaveEvidence = (names: readonly ValidatorName[]): void => {
  const tsMs = Date.now();
  const seen = 'x'.repeat(EVIDENCE_BYTES);
  for (let file = 0; file < FILES; file += 1) {
    const txs = Array.from({ length: FILE_TX }, () => {
      counter += 1;
      return evidenceTx(`198.51.100.${counter % 250}`, { counter, tsMs }, { seen });
    });
    const bytes = encodeTransactions(txs);
    for (const to of names) leave(to, `everybody-${file}`, bytes);
  }
};

const headersOf = (name: ValidatorName) => {
  const file = join(dataDir, name, 'executor', 'chain.sqlite');
  const db = new DatabaseSync(file, { readOnly: true, timeout: 5000 });
  const rows = db.prepare('SELECT header FROM blocks ORDER BY height').all();
  db.close();
  return rows.map((row) => {
    const header = decodeHeader(row.header as Uint8Array);
    if (!header.ok) throw new Error(header.error);
    return header.value;
  });
};

const root = (name: ValidatorName) => headersOf(name).at(-1)?.stateRoot ?? 'genesis';

const committedAt = (name: ValidatorName): number =>
  headersOf(name).reduce((sum, { txCount }) => sum + txCount, 0);

/** Waits until these validators have committed every transaction so far, and returns their common state root. */
const settled = async (of: readonly ValidatorName[] = VALIDATORS): Promise<string> => {
  const hasAll = (name: ValidatorName): boolean => committedAt(name) >= counter;
  await until(() => of.every(hasAll) && new Set(of.map(root)).size === 1, LARGE_MS, 100);
  return root(of[0]!);
};

/**
 * Waits until these validators have tried to commit the `pending` transactions that each holds: their view has timed out, and no other
 * follows. A commit ends the wait too, so that the caller's assertion reports it.
 */
const tried = (of: readonly ValidatorName[], pending: number): Promise<boolean> => {
  const committed = Math.max(...of.map(committedAt));
  const hasTimedOut = (one: Machine): boolean => one.pendingCount >= pending && one.repetitions > 0;
  const isOver = async (): Promise<boolean> => {
    if (of.some((name) => committedAt(name) > committed)) return true;
    return (await Promise.all(of.map(machineOf))).every(hasTimedOut) && staysInView(of, 2);
  };
  return until(isOver, LARGE_MS, 100);
};

test('four validators over libp2p commit what one of them was given, and are then silent', async () => {
  const genesis = await settled();
  submit('v2', 3);
  expect(await settled()).not.toBe(genesis);
  const isSilent = async (): Promise<boolean> => {
    await until(async () => {
      const all = await Promise.all(VALIDATORS.map(machineOf));
      return all.every(({ timer, view }) => timer === null && view === all[0]!.view);
    });
    return staysInView(VALIDATORS, 4);
  };
  // An empty block needs no view timer, so the last one may still be under way when all timers have stopped.
  expect((await isSilent()) || (await isSilent())).toBe(true);
});

test('validators meet over libp2p only: cut between them, commits stop, and go on when it heals', async () => {
  const last = await settled();
  for (const proxy of proxies.values()) proxy.cut();
  for (const name of VALIDATORS) submit(name);
  await tried(VALIDATORS, 1);
  expect(VALIDATORS.map(root)).toEqual([last, last, last, last]);
  for (const proxy of proxies.values()) proxy.heal();
  expect(await settled()).not.toBe(last);
  // One proxy is unused if its validator dialled all the others. Two unused ones would mean that a pair has not
  // connected through them.
  const unused = () => [...proxies.values()].filter((proxy) => proxy.carried() === 0);
  await expect.poll(() => unused().length).toBeLessThanOrEqual(1);
});

test('a replica whose thread is terminated goes on from its record, and nothing forks', async () => {
  for (const name of ['v1', 'v2'] as const) {
    const last = await settled();
    submit(name, 2);
    await running.get(name)!.kill(`${name}.replica`);
    expect(await settled()).not.toBe(last);
  }
});

test('one of four stopped: commits go on; two: nothing commits, nothing forks; back: each catches up, with a block of 16 MiB too', async () => {
  await settled();
  await halt('v4');
  for (let k = 0; k < 5; k++) {
    submit('v1', 2);
    await settled(THREE);
  }
  await halt('v3');
  const before = counter;
  // The evidence piles up, so the first leader that has a quorum again proposes a full block.
  leaveEvidence(THREE);
  await tried(['v1', 'v2'], FILES * FILE_TX);
  // An empty block for which v3 had voted may still have become final, so the roots may have moved.
  expect([committedAt('v1'), committedAt('v2')]).toEqual([before, before]);
  const [one, other] = [headersOf('v1'), headersOf('v2')];
  expect(one.slice(0, other.length)).toEqual(other.slice(0, one.length));
  await boot('v3');
  await settled(THREE);
  const largest = Math.max(...headersOf('v1').map(({ payloadBytes }) => payloadBytes));
  expect(largest).toBeGreaterThan(BLOCK_BYTES_MAX - 2 * EVIDENCE_BYTES);
  await boot('v4');
  const last = await settled();
  submit('v4');
  expect(await settled()).not.toBe(last);
});
