/** Values of the state under the root of the newest certified block, with all that proves them. */
import { hex } from '#proto/bytes.ts';
import { encodeCommitProof } from '#proto/commit-proof.ts';
import { decodeState, type StateKey } from '#proto/state.ts';
import type { StateProof } from '../views.ts';
import { damagedValue, executorOf, outOfReach } from './chain.ts';
import { anchorOf, anchorView, cborOf, merkleOf, merkleView } from './chain-views.ts';
import { type Answers, type Context, type Outcome, refuse, silent, want } from './composer.ts';

type Proven<T> = { readonly state: T; readonly proof: StateProof };

/** Returns undefined if the state has no such key, and an `Outcome` if a query is needed first or has failed. */
export const provenIn = <T>(
  key: StateKey<T>,
  { head, states }: Answers,
  c: Context,
): Proven<T> | Outcome | undefined => {
  if (head === undefined) return want({ part: 'head' });
  if (!head.ok) return silent(executorOf(c), head.error, c);
  if (head.value.proof.length === 0) return undefined;
  const anchor = anchorOf(head.value.proof);
  const { height } = anchor.anchor;
  const answer = states.get(key);
  if (answer === undefined) return want({ part: 'state', key, height });
  if (!answer.ok) return silent(executorOf(c), answer.error, c);
  if (answer.value.damaged) return refuse('unavailable', damagedValue(key, c));
  const { found, value, proof, root } = answer.value;
  if (outOfReach(root))
    return refuse('unavailable', `the state after block ${height} is on its way`);
  if (!found) return undefined;
  return {
    state: decodeState(key, value),
    proof: {
      ...{ key, valueHex: hex(value), merkle: merkleView(proof) },
      anchor: anchorView(head.value.proof, c.crypto),
      commitProof: cborOf(encodeCommitProof({ anchor, key, value, merkle: merkleOf(proof) })),
    },
  };
};
