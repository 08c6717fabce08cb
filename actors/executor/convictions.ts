/** Reads from the state which validators have been convicted of misbehaviour by their own signatures. */
import { hex } from '#proto/bytes.ts';
import type { Committee } from '#proto/consensus/committee.ts';
import { decodeState, evidenceKey } from '#proto/state.ts';

/** One entry of the JSON answer to `convictions`. */
export type Conviction = {
  /** Id of the validator. */
  readonly id: string;
  readonly name: string;
  readonly deed: string;
  /** The view in which the validator contradicted itself. */
  readonly view: number;
  /** The height of the block that contains the proof. */
  readonly height: number;
  readonly committedMs: number;
};

const NAMESPACE = evidenceKey('');
/** The id that transaction.ts gives a conviction: the kind of proof, the first digits of the validator's id, and the view. */
const NAME = /^(amnesia|double-proposal|double-vote)-([0-9a-f]{16})-(\d+)$/;
/** The key prefixes of convictions. A detector's evidence may have the same prefix. */
export const CONVICTED = ['amnesia-', 'double-proposal-', 'double-vote-'].map(evidenceKey);

/** Returns undefined if the evidence comes from a detector. */
export const convictionOf = (
  key: string,
  value: Uint8Array,
  { validators }: Committee,
): Conviction | undefined => {
  const [, deed = '', digits = '', view] = NAME.exec(key.slice(NAMESPACE.length)) ?? [];
  const validator = validators.find(({ id }) => digits !== '' && id.startsWith(digits));
  if (validator === undefined) return undefined;
  const { type, producer, height, committedMs } = decodeState(evidenceKey(''), value);
  if (type !== 'misbehaviour' || producer !== hex(validator.publicKey)) return undefined;
  const { id, name } = validator;
  return { id, name, deed, view: Number(view), height, committedMs };
};
