/** How the acks of several agents for one policy are combined into one status. */
import { expect, test } from 'vitest';
import {
  EARLY_MAX,
  FINISHED_MAX,
  finish,
  type Ledger,
  newLedger,
  recount,
  sawAck,
  sawPolicy,
  sayHeight,
  settle,
  takeChanges,
  touched,
  unseenPolicies,
} from '#actors/feedback/ledger.ts';
import { NOT_CANARY } from '#proto/ack-codes.ts';
import { stored } from './host.ts';

const applied = { result: 'applied', errorCode: '', reason: '' } as const;
const elsewhere = { result: 'failed', errorCode: NOT_CANARY, reason: '' } as const;
const failed = { result: 'failed', errorCode: 'not-enforceable', reason: '' } as const;

test.each([
  ['the canary has it in force, whoever speaks last', [applied, elsewhere], 'applied'],
  ['the canary has it in force, whoever speaks first', [elsewhere, applied], 'applied'],
  ['the canary has failed', [elsewhere, failed, elsewhere], 'failed'],
  ['nobody is a canary for it', [elsewhere, elsewhere], 'failed'],
  ['of agents for which it is meant, the newest word counts', [applied, failed], 'failed'],
] as const)('a policy for canaries: %s', (_title, words, said) => {
  const ledger = newLedger();
  sawPolicy(ledger, 'p1', 1, 0);
  for (const word of words) sawAck(ledger, 'p1', word, 0);
  expect(takeChanges(ledger).policies.get('p1')?.acked).toBe(said);
});

test('of acknowledgements whose policy is not known the newest are kept, so many and no more', () => {
  const ledger = newLedger();
  sawPolicy(ledger, 'open', 7, 0);
  for (let n = 0; n <= EARLY_MAX; n++) sawAck(ledger, `p${n}`, applied, n);
  settle(ledger, 1);
  expect(ledger.policies.size).toBe(1 + EARLY_MAX);
  expect(['open', 'p0', 'p1'].map((id) => ledger.policies.has(id))).toEqual([true, false, true]);
});

test('an anomaly that ends while the store recounts the outcomes still counts', () => {
  const ledger = newLedger();
  touched(ledger, { ...stored('a'), state: 'REJECTED' }, 10);
  touched(ledger, stored('open'), 10);
  recount(ledger, [true], 10);
  expect(ledger.outcomes).toEqual([true, false]);
});

/** Enough blocks that the first ones are no longer in memory. */
test('a validator that repeats its word about a block is still one validator', () => {
  const ledger = newLedger();
  const say = (validator: string) => sayHeight(ledger, 1, { validator, said: 'x', policies: 5 }, 4);
  expect(['a', 'a', 'a', 'b'].map(say)).toEqual([false, false, false, true]);
});

const commitMany = (ledger: Ledger): void => {
  const word = { validator: 'v', said: '', policies: 0 };
  for (let height = 1; height <= 5000; height++) sayHeight(ledger, height, word, 1);
};

test('an acknowledged policy is forgotten although it was read long after its block, but not before its block', () => {
  const ledger = newLedger();
  commitMany(ledger);
  for (const [id, height] of Object.entries({ late: 1, ahead: 6000 })) {
    sawPolicy(ledger, id, height, 0);
    sawAck(ledger, id, applied, 0);
  }
  settle(ledger, 1);
  expect([...ledger.policies.keys()]).toEqual(['ahead']);
});

test('of the old policies that no agent answers, only the newest are kept', () => {
  const ledger = newLedger();
  for (let n = 0; n <= EARLY_MAX; n++) sawPolicy(ledger, `p${n}`, 1 + (n % 100), n);
  commitMany(ledger);
  settle(ledger, 1);
  expect(ledger.policies.size).toBe(EARLY_MAX);
  expect(ledger.policies.has('p0')).toBe(false);
});

test('validators whose commits are read late do not make a forgotten block wait for its policy again', () => {
  const ledger = newLedger();
  const commit = (height: number, validators: readonly string[]): void => {
    for (const validator of validators)
      sayHeight(ledger, height, { validator, said: '', policies: 1 }, 4);
  };
  for (const height of [1, 2, 3]) commit(height, ['a', 'b']);
  for (const height of [2, 3]) {
    sawPolicy(ledger, `p${height}`, height, 0);
    sawAck(ledger, `p${height}`, applied, 0);
  }
  settle(ledger, 1);
  for (const height of [1, 2, 3]) commit(height, ['c', 'd']);
  expect(unseenPolicies(ledger)).toBe(1);
  sawPolicy(ledger, 'p1', 1, 0);
  expect(unseenPolicies(ledger)).toBe(0);
});

test('a detection ends about as cheaply beyond the bound as below it', () => {
  const ledger = newLedger();
  const costOf = (round: number): number => {
    const before = process.threadCpuUsage();
    for (let k = 0; k < FINISHED_MAX; k += 1) finish(ledger, `${round} ${k}`, 'COMMITTED');
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  };
  // The kernel may count in ticks, so a short run can seem to take no time.
  const below = Math.max(10_000, costOf(0));
  expect(costOf(1)).toBeLessThan(10 * below);
});

test('a height that one validator has made up makes no run wait for an acknowledged policy', () => {
  const ledger = newLedger();
  const word = { said: '', policies: 1 };
  sayHeight(ledger, 1_000_000, { ...word, validator: 'faulty' }, 4);
  sawPolicy(ledger, 'p1', 1, 0);
  sawAck(ledger, 'p1', applied, 0);
  settle(ledger, 64);
  for (const validator of ['a', 'b']) sayHeight(ledger, 1, { ...word, validator }, 4);
  expect(unseenPolicies(ledger)).toBe(0);
});

test.each([0, 1_000])('one validator cannot decide that a block has %i policies', (lie) => {
  const ledger = newLedger();
  for (const [validator, policies] of Object.entries({ a: 2, faulty: lie, b: 2 }))
    sayHeight(ledger, 1, { validator, said: 'block', policies }, 4);
  expect(ledger.heights.get(1)?.policies).toBe(2);
});

test('a report that was stored without its number of policies still counts', () => {
  const ledger = newLedger();
  ledger.heights.set(1, { height: 1, words: [{ validator: 'a', said: 'block' }], policies: -1 });
  expect(sayHeight(ledger, 1, { validator: 'b', said: 'block', policies: 2 }, 4)).toBe(true);
});
