/** Turns committed blocks into jobs, and moves the cursor when they are finished. */
import { hex, utf8 } from '#proto/bytes.ts';
import type { Block } from '#proto/consensus/block.ts';
import { blockOf, type CommittedBlock, type Receipt } from '#proto/consensus/committed.ts';
import { blockHash } from '#proto/consensus/header.ts';
import { hashBytes } from '#proto/consensus/shape.ts';
import type { TxKind } from '#proto/consensus/transaction.ts';
import type { PolicyState } from '#proto/state.ts';
import type { CommitNotice, Fx, Job, PolicyNotice, Progress, State } from './state.ts';

export const policyJobId = (policyId: string, height: number): string => `${policyId}@${height}`;

const appliedOf = (block: Block, receipts: readonly Receipt[], kind: TxKind): readonly Receipt[] =>
  receipts.filter((one, at) => one.status === 'applied' && block.txs[at]?.kind === kind);

export const commitNotice = (
  { crypto }: Pick<State, 'crypto'>,
  committed: CommittedBlock,
  block: Block,
): CommitNotice => {
  const { header } = block;
  const anomalies = appliedOf(block, committed.receipts, 'anomaly');
  const evidence = [
    ...appliedOf(block, committed.receipts, 'evidence'),
    ...appliedOf(block, committed.receipts, 'misbehaviour'),
  ];
  const derived = anomalies.filter((one) => one.policyId !== '');
  return {
    height: header.height,
    blockHash: hashBytes(blockHash(header, crypto)),
    stateRoot: hashBytes(header.stateRoot),
    txCount: header.txCount,
    anomalyCount: anomalies.length,
    evidenceCount: evidence.length,
    policyCount: appliedOf(block, committed.receipts, 'policy').length,
    derivedPolicyCount: derived.length,
    timestamp: Math.floor(header.timeMs / 1000),
    anomalyIds: anomalies.map((one) => one.id),
  };
};

export const policyNotice = (
  { height }: Job,
  policyId: string,
  policy: PolicyState,
  commitProof: Uint8Array,
): PolicyNotice => ({
  policyId,
  action: policy.status === 'active' ? 'add' : 'remove',
  ruleType: 'block',
  ruleData: utf8(policy.rule),
  ruleHash: hashBytes(policy.ruleHash),
  requiresAck: true,
  rollbackPolicyId: '',
  timestamp: Math.floor(policy.committedMs / 1000),
  effectiveHeight: height,
  expirationHeight: 0,
  commitProof,
});

const NOTHING = new Uint8Array(0);

/**
 * Opens the job of a block's commit event, if that is the next one and there is room. Otherwise the
 * block is read again later: firewalls need only the policies, so these never wait for commit events.
 */
export const openCommit = (state: State, committed: CommittedBlock, block: Block, fx: Fx): void => {
  const { commits, config } = state;
  const { height } = block.header;
  if (height !== commits.height + 1 || commits.open.size >= config.blocksOpenMax) return;
  commits.height = height;
  commits.open.add(height);
  const id = `commit-${height}`;
  state.jobs.set(id, { id, height, topic: 'commits', key: hex(state.publicKey ?? NOTHING) });
  const message = commitNotice(state, committed, block);
  fx.io('sign', { kind: 'commit', notices: [{ job: id, message }] });
};

/**
 * Opens the jobs of a block, except those that were finished before a restart. Returns the policies
 * that have to be published at once, because this validator has proposed the block.
 */
export const openBlock = (state: State, committed: CommittedBlock, fx: Fx): readonly string[] => {
  const block = blockOf(committed);
  const { height, proposerId } = block.header;
  if (height <= state.readHeight) return [];
  state.readHeight = height;
  openCommit(state, committed, block, fx);
  const open = new Set<string>();
  const delayMs = proposerId === state.ownId ? 0 : state.config.othersAfterMs;
  const due: string[] = [];
  const seen: string[] = [];
  for (const { key, value } of committed.policies) {
    const id = key.slice('policies/'.length);
    const job: Job = {
      id: policyJobId(id, height),
      height,
      topic: 'policyUpdates',
      key: id,
      policy: { id, stateKey: key, value, anchor: committed.proof },
    };
    if (state.done.has(job.id)) continue;
    state.jobs.set(job.id, job);
    open.add(job.id);
    if (state.seen.delete(job.id)) seen.push(job.id);
    // Returned instead of given a timer of 0 ms. A timer fires only when the thread has nothing
    // else to do, and a validator's thread is busy right after a commit.
    else if (delayMs === 0) due.push(job.id);
    else fx.after(delayMs, { kind: 'due', job: job.id }, job.id);
  }
  if (open.size > 0) state.open.set(height, open);
  // Finished only after all jobs of the height have been added, because the height counts as done
  // when no job is left.
  for (const id of seen) finish(state, id, fx);
  return due;
};

/** Ends a job whose message has been published or is no longer needed. */
export const finish = (state: State, id: string, fx: Fx): void => {
  const job = state.jobs.get(id);
  if (job === undefined) return;
  state.jobs.delete(id);
  if (job.topic === 'commits') state.commits.open.delete(job.height);
  else {
    fx.cancel(id);
    const open = state.open.get(job.height)!;
    open.delete(id);
    if (open.size === 0) state.open.delete(job.height);
    state.done.add(id);
  }
  state.dirty = true;
  settle(state, fx);
};

/** The commit events of all blocks up to this height have been published. */
const commitsCursor = ({ commits }: State): number => {
  const [oldest] = commits.open;
  return oldest === undefined ? commits.height : oldest - 1;
};

export const progressOf = (state: State): Progress => {
  const [policies, commits] = [state.cursor, commitsCursor(state)];
  return { height: Math.min(policies, commits), policies, commits, done: [...state.done] };
};

/** Moves the cursor up to the first height that has an unpublished policy. */
export const settle = (state: State, fx: Fx): void => {
  const [oldest] = state.open.keys();
  const cursor = oldest === undefined ? state.readHeight : oldest - 1;
  if (cursor > state.cursor) {
    state.cursor = cursor;
    state.dirty = true;
    for (const id of state.done) if (heightOf(id) <= cursor) state.done.delete(id);
    for (const id of state.seen) if (heightOf(id) <= cursor) state.seen.delete(id);
  }
  fx.gauge('cursor', Math.min(state.cursor, commitsCursor(state)));
};

export const heightOf = (id: string): number => Number(id.slice(id.lastIndexOf('@') + 1));
