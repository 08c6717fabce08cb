/**
 * Reads what other validators have published. A policy that is on the topic with a valid proof need
 * not be published again.
 */

import { hex } from '#proto/bytes.ts';
import { type Committee, validatorId } from '#proto/consensus/committee.ts';
import type { Crypto } from '#proto/crypto.ts';
import { type ProofReader, rememberingReader } from '#proto/known-anchors.ts';
import { oncePer } from '#proto/once-per.ts';
import { decodeControl, verifyForAll } from '#proto/wire/control.ts';
import { commitMark, done, follow, onFetched, poll } from '#runtime/bus/subscription.ts';
import { finish, policyJobId } from './jobs.ts';
import type { Fx, Self, State } from './state.ts';

/**
 * Policies that were seen before their block was read here. Proposers are a few blocks ahead at
 * most.
 */
const SEEN_MAX = 4096;

/** How many blocks are remembered as verified. The policies of a large block arrive together. */
const ANCHORS_MAX = 16;
/** Kept outside of the state, because it only saves work and changes no result. */
const readerOf = oncePer(
  (committee: Committee, crypto: Crypto): ProofReader =>
    rememberingReader({ committee, crypto }, ANCHORS_MAX),
);

export const watch = (state: State, fx: Fx): void => poll(state.sub, fx, { kind: 'watched' });

/**
 * Checks whether another validator has validly published a policy. A message with a bad signature
 * or proof does not count. Neither does one that some readers would reject, because its publisher
 * could otherwise withhold the policy from those readers.
 */
const see = (state: State, bytes: Uint8Array, fx: Fx): void => {
  const { committee, crypto } = state;
  if (committee === undefined) return;
  const roleOf = (publicKey: Uint8Array) => {
    const id = validatorId(publicKey, crypto);
    return committee.validators.some((one) => one.id === id) ? ('validator' as const) : undefined;
  };
  const claim = decodeControl('policy-update', bytes);
  if (!claim.ok) return fx.emit('policies_disbelieved', 1);
  const { policyId, action, ruleData, effectiveHeight, commitProof } = claim.value;
  const id = policyJobId(policyId, effectiveHeight);
  // Most of these messages are our own, and nothing depends on them, so they are not verified.
  if (effectiveHeight <= state.cursor || state.done.has(id)) return;
  const event = verifyForAll('policy-update', bytes, { crypto, roleOf });
  if (!event.ok) return fx.emit('policies_disbelieved', 1);
  const read = readerOf(committee, crypto);
  const proof = read(commitProof, { policyId, action, ruleData });
  if (!proof.ok || proof.value.height < effectiveHeight) {
    fx.log('warn', 'a policy has an invalid proof', {
      from: hex(event.value.producerId),
      fault: proof.ok ? 'height' : proof.error,
    });
    return fx.emit('policies_disbelieved', 1);
  }
  if (state.jobs.has(id)) return finish(state, id, fx);
  if (state.seen.size < SEEN_MAX) state.seen.add(id);
};

export const watched = (
  state: State,
  message: Extract<Self, { kind: 'watched' }>,
  fx: Fx,
): void => {
  const { records, retryMs } = onFetched(state.sub, message.result);
  for (const record of records) {
    follow([record], fx, () => see(state, record.value, fx));
    done(state.sub, record.partition, record.offset);
  }
  commitMark(state.sub, fx);
  if (retryMs > 0) return fx.after(retryMs, { kind: 'watch' }, 'watch');
  watch(state, fx);
};
