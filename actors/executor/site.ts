import type { HashHex } from '#proto/consensus/shape.ts';
import type { Rules } from './rules.ts';
import type { Scratch } from './scratch.ts';
import type { Branch } from './version.ts';

/** Where in the chain a transaction is executed. */
export type Site = {
  readonly rules: Rules;
  readonly branch: Branch;
  readonly pad: Scratch;
  readonly height: number;
  /** Header time, the only clock. */
  readonly timeMs: number;
  /** Whether this validator has already verified the signatures of a transaction. */
  readonly verified: (txId: HashHex) => boolean;
};
