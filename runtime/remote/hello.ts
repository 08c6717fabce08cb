/** What a node says first, as JSON. Fields that another release does not know are passed over. */
import type { Declaration } from '../actor.ts';
import { LAYOUT } from './records.ts';
import type { Stage } from './stage.ts';
import { fingerprintOf } from './wire.ts';

export type Hello = {
  readonly session: number;
  /** The session of the other side that this one knows. */
  readonly known: number;
  /** How it lays out records (records.ts). */
  readonly layout: number;
  /** It understands the item `no-room`, which would end the connection to an earlier release. */
  readonly hearsNoRoom?: true;
  /** It understands the item `guest`. */
  readonly takesGuests?: true;
  /** The places of the actors on which it reports by the item `load`. A release without this field does not understand that item. */
  readonly loads?: readonly number[];
  /** Those that run there have a fingerprint. */
  readonly actors: readonly { readonly path: string; readonly fingerprint?: string }[];
  /** The places of actors whose fingerprint differs from the one here: their layouts are wanted. */
  readonly wants: readonly number[];
  readonly layouts: readonly (readonly [place: number, declaration: Declaration])[];
};

/** `wanted`: the places of our actors whose layouts the other side has asked for. */
export const helloOf = (
  stage: Stage,
  given: Pick<Hello, 'session' | 'known' | 'wants'>,
  wanted: readonly number[],
): Hello => ({
  ...{ ...given, layout: LAYOUT, hearsNoRoom: true, takesGuests: true, loads: stage.balanced() },
  actors: stage
    .actors()
    .map(({ path, declaration }) =>
      declaration === undefined ? { path } : { path, fingerprint: fingerprintOf(declaration) },
    ),
  layouts: wanted.map((place) => [place, stage.declarationOf(place)] as const),
});

export const newSession = (): number => 1 + Math.floor(Math.random() * 0xfffffffe);
