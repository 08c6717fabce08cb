/** Large batches are verified on the worker pool in borrowed memory, or on the agent's own thread if the pool fails. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sharedBlocks } from '#actors/enforcer/proof/shared-blocks.ts';
import { verificationPool } from '#actors/enforcer/proof/verification-pool.ts';
import verificationTask, {
  type VerificationTask,
} from '#actors/enforcer/proof/verification-task.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { configHash, encodeGenesis } from '#proto/genesis.ts';
import { type BusRecord, decodeRecords, encodeRecords, recordValues } from '#runtime/bus/record.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { committedBlock, updateOf } from '../policies.ts';

const genesis = testGenesis({ policiesPerMinuteMax: 1000 }, []);
const policies = committedBlock(genesis, 4, '198.51');
const recordOf = (value: Uint8Array, offset: number): BusRecord => ({
  ...{ partition: 0, offset, timestampMs: 1, key: `key ${offset}`, value },
  headers: offset === 0 ? {} : { traceparent: `trace ${offset}` },
});
const records = encodeRecords(policies.map((policy, k) => recordOf(updateOf(policy), k)));

let folder: ReturnType<typeof temporaryFolder>;
let pinned: VerificationTask['genesis'];
beforeAll(() => {
  folder = temporaryFolder();
  pinned = {
    file: path.join(folder.path, 'genesis.json'),
    sha256: hex(configHash(genesis, crypto)),
  };
  writeFileSync(pinned.file, encodeGenesis(genesis));
});
afterAll(() => folder.remove());

/** A fake port for the agent's io, in which `pool` stands in for the worker pool. */
const portWith = (pool: (task: VerificationTask) => Promise<string>) => {
  const warnings: string[] = [];
  const failures: number[] = [];
  const port = {
    node: { name: 'n', dataDir: '', genesis: pinned, database: { url: 'embedded' } },
    pool: async <T>(_module: URL, _task: string, argument: unknown) =>
      (await pool(argument as VerificationTask)) as T,
    log: (_level: string, text: string) => warnings.push(text),
    emit: (_name: string, count: number) => failures.push(count),
  };
  return { port, warnings, failures };
};

const idsOf = (verifications: Awaited<ReturnType<ReturnType<typeof verificationPool>>>) =>
  verifications.map((one) => (one.ok ? one.value.id : one.error.code));
const ids = policies.map(({ policyId }) => policyId);

test('the pool is given memory that is shared, and the next batch the same memory', async () => {
  const seen: ArrayBufferLike[] = [];
  const { port, warnings } = portWith(async (task) => {
    seen.push(task.records.buffer);
    return verificationTask(task);
  });
  const verifications = verificationPool(port);
  expect(idsOf(await verifications(records))).toEqual(ids);
  const half = encodeRecords(decodeRecords(records).slice(0, 2));
  expect(idsOf(await verifications(half))).toEqual(ids.slice(0, 2));
  expect(seen[0]).toBeInstanceOf(SharedArrayBuffer);
  expect(seen[1]).toBe(seen[0]);
  expect(warnings).toEqual([]);
});

test('where the pool fails the agent verifies by itself, says so, and lends that memory to nobody else', async () => {
  const seen: ArrayBufferLike[] = [];
  const { port, warnings, failures } = portWith(async (task) => {
    seen.push(task.records.buffer);
    throw new Error('no answer within 60000 ms');
  });
  const verifications = verificationPool(port);
  expect(idsOf(await verifications(records))).toEqual(ids);
  expect(idsOf(await verifications(records))).toEqual(ids);
  expect(warnings).toHaveLength(2);
  expect(failures).toEqual([1, 1]);
  expect(seen[1]).not.toBe(seen[0]);
});

test('what is lent holds what was given and nothing behind it, and the largest blocks are kept', () => {
  const blocks = sharedBlocks(1);
  const bytes = (length: number, value: number) => new Uint8Array(length).fill(value);
  const [small, large] = [blocks.lend(bytes(10, 1)), blocks.lend(bytes(1000, 2))];
  expect(small.bytes.buffer).not.toBe(large.bytes.buffer);
  small.giveBack();
  large.giveBack();
  const again = blocks.lend(bytes(20, 3));
  expect(again.bytes.buffer).toBe(large.bytes.buffer);
  expect(again.bytes).toEqual(bytes(20, 3));
  expect(blocks.lend(bytes(5, 4)).bytes.buffer).not.toBe(small.bytes.buffer);
});

test('the values alone of records are those that the records have', () => {
  const all = decodeRecords(records);
  expect(recordValues(records)).toEqual(all.map(({ value }) => value));
  expect(all.map(({ headers }) => headers)).toEqual(
    policies.map((_, k) => recordOf(records, k).headers),
  );
  expect(recordValues(new Uint8Array(0))).toEqual([]);
});
