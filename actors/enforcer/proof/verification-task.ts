/**
 * The task that verifies a batch of policy updates on the thread pool. Each thread has a signature cache of its own.
 */
import { crypto } from '#native/crypto.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { recordValues } from '#runtime/bus/record.ts';
import type { Verifications } from '../state.ts';
import { updateVerifier, type VerifyUpdate } from './verification.ts';

export type VerificationTask = {
  /** The genesis file and its pinned hash in hex. */
  readonly genesis: { readonly file: string; readonly sha256: string };
  /** Bus records in the format of `encodeRecords`. They are in shared memory, so passing them between threads copies nothing. */
  readonly records: Uint8Array;
};

/** A process has one genesis. The cache has room for a few more, for tests. */
const GENESES_MAX = 4;
const verifiers = new Map<string, VerifyUpdate>();

const verifierFor = (pinned: VerificationTask['genesis']): VerifyUpdate => {
  const known = verifiers.get(pinned.sha256);
  if (known !== undefined) return known;
  const genesis = readGenesis(pinned);
  const verify = updateVerifier(genesis, genesisCommittee(genesis, crypto), crypto);
  if (verifiers.size >= GENESES_MAX) verifiers.delete(verifiers.keys().next().value!);
  verifiers.set(pinned.sha256, verify);
  return verify;
};

/**
 * Returns one result for each record, in order, as JSON for `parseVerifications`. Passing one string between threads costs a fraction
 * of cloning the objects. Throws if the genesis cannot be read or does not match the pinned hash.
 */
const verificationTask = ({ genesis, records }: VerificationTask): string => {
  const verify = verifierFor(genesis);
  // Each result is serialized at once, so that only strings stay in memory until the batch ends.
  return `[${recordValues(records).map((value) => JSON.stringify(verify(value)))}]`;
};

/** Parses the output of the task. An update whose rule is invalid has no `rule` field. */
export const parseVerifications = (text: string): Verifications =>
  JSON.parse(text) as Verifications;

export default verificationTask;
