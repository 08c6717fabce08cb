/**
 * Gets the proof of a policy. With it, anybody who has the genesis file can verify that the policy
 * was committed.
 */

import { executor } from '#actors/executor/protocol.ts';
import { equal } from '#proto/bytes.ts';
import { encodeCommitProof } from '#proto/commit-proof.ts';
import { decodeAnchor } from '#proto/consensus/anchor.ts';
import { hashBytes } from '#proto/consensus/shape.ts';
import { decodeProof } from '#proto/merkle.ts';
import { decodeState, policyKey } from '#proto/state.ts';
import { TOGETHER_MAX } from '#proto/wire/control.ts';
import { finish, heightOf, policyNotice } from './jobs.ts';
import type { Fx, Job, PolicyNotice, Self, State } from './state.ts';

/**
 * After a large block the executor is busy for seconds. A question that is asked again meanwhile only lengthens its queue, and a
 * restart of the executor ends open questions at once anyway.
 */
const DEADLINE_MS = 15_000;
const AGAIN_MS = 100;
const DAMAGED_AGAIN_MS = 1000;

type Policy = NonNullable<Job['policy']>;

const again = (job: string, fx: Fx): void => fx.after(AGAIN_MS, { kind: 'due', job }, job);

export const askNewest = (job: string, fx: Fx): void =>
  fx.ask(executor, { kind: 'head' }, { kind: 'newest', job }, DEADLINE_MS);

/** Asks the executor for the policy's value and Merkle proof at the height of the anchor block. */
const askState = (state: State, job: Job, policy: Policy, anchor: Uint8Array, fx: Fx): void => {
  const decoded = decodeAnchor(anchor);
  if (!decoded.ok) throw new Error(`our own chain's proof does not decode: ${decoded.error}`);
  const { height } = decoded.value.anchor;
  const gathering = state.gatherings.get(job.height) ?? { awaited: new Set(), proven: [] };
  state.gatherings.set(job.height, gathering);
  gathering.awaited.add(job.id);
  fx.ask(
    executor,
    { kind: 'state', key: policy.stateKey, height },
    { kind: 'proven', job: job.id, anchor },
    DEADLINE_MS,
  );
};

/**
 * The policy is due, and nobody else has published it. Policies that have expired meanwhile are
 * published, too: the commit event of their block has announced them, and feedback waits until an
 * agent has answered.
 */
export const prove = (state: State, id: string, fx: Fx): void => {
  const job = state.jobs.get(id);
  if (job?.policy !== undefined) askState(state, job, job.policy, job.policy.anchor, fx);
};

type Proven = Extract<Self, { kind: 'proven' }>;

/**
 * Policies that are proven together are signed together, so that their readers verify one signature
 * instead of one for each.
 */
export const proven = (state: State, message: Proven, fx: Fx): void => {
  const height = heightOf(message.job);
  const gathering = state.gatherings.get(height);
  if (gathering === undefined) return;
  gathering.awaited.delete(message.job);
  const notice = noticeOf(state, message, fx);
  if (notice !== undefined) gathering.proven.push({ job: message.job, message: notice });
  const isWhole = gathering.awaited.size === 0;
  if (isWhole) state.gatherings.delete(height);
  if (!isWhole && gathering.proven.length < TOGETHER_MAX) return;
  const notices = gathering.proven;
  gathering.proven = [];
  if (notices.length > 0) fx.io('sign', { kind: 'policy-update', notices });
};

/**
 * Returns undefined when the policy is not needed any more, or its proof has to be asked for again.
 */
const noticeOf = (state: State, message: Proven, fx: Fx): PolicyNotice | undefined => {
  const job = state.jobs.get(message.job);
  if (job?.policy === undefined) return undefined;
  const { result, anchor } = message;
  if (!result.ok) {
    again(job.id, fx);
    return undefined;
  }
  if (result.value.damaged === true) {
    // The answer stays the same until a later block replaces the value.
    fx.after(DAMAGED_AGAIN_MS, { kind: 'askNewest', job: job.id }, job.id);
    return undefined;
  }
  const decoded = decodeAnchor(anchor);
  if (!decoded.ok) throw new Error('an anchor that decoded a moment ago');
  const { stateRoot } = decoded.value.anchor;
  if (!equal(result.value.root, hashBytes(stateRoot))) {
    // The state of that block is not kept any more, or not committed here yet. The newest proof
    // serves as well.
    askNewest(job.id, fx);
    return undefined;
  }
  const { found, value, proof } = result.value;
  // The policy has been removed since then. A new policy in its place has a job of its own.
  if (!found || !equal(value, job.policy.value)) {
    finish(state, job.id, fx);
    return undefined;
  }
  const merkle = decodeProof(proof);
  if (!merkle.ok) throw new Error('our own Merkle proof does not decode');
  const commitProof = encodeCommitProof({
    anchor: decoded.value,
    key: job.policy.stateKey,
    value,
    merkle: merkle.value,
  });
  return policyNotice(job, job.policy.id, decodeState(policyKey(''), value), commitProof);
};

export const newest = (state: State, message: Extract<Self, { kind: 'newest' }>, fx: Fx): void => {
  const job = state.jobs.get(message.job);
  if (job?.policy === undefined) return;
  const { result } = message;
  const decoded = result.ok ? decodeAnchor(result.value.proof) : undefined;
  // The executor has this state only when the proof's anchor is the head itself. Otherwise it is
  // still catching up.
  if (!result.ok || decoded?.ok !== true) return again(job.id, fx);
  if (decoded.value.anchor.height !== result.value.height) return again(job.id, fx);
  askState(state, job, job.policy, result.value.proof, fx);
};
