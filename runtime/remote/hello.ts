/** What a node says first, as JSON. Fields that another release does not know are passed over. */
import type { Declaration } from '../actor.ts';

export type Hello = {
  readonly session: number;
  /** The session of the other side that this one knows. */
  readonly known: number;
  /** How it lays out records (records.ts). */
  readonly layout: number;
  /** It understands the item `no-room`, which would end the connection to an earlier release. */
  readonly hearsNoRoom?: true;
  /** Those that run there have a fingerprint. */
  readonly actors: readonly { readonly path: string; readonly fingerprint?: string }[];
  /** The places of actors whose fingerprint differs from the one here: their layouts are wanted. */
  readonly wants: readonly number[];
  readonly layouts: readonly (readonly [place: number, declaration: Declaration])[];
};

export const newSession = (): number => 1 + Math.floor(Math.random() * 0xfffffffe);
