/** The JSON greeting that opens a session. A release ignores fields that it does not know. */
import type { Declaration } from '../actor.ts';
import { LAYOUT } from './records.ts';
import type { Stage } from './stage.ts';
import { fingerprintOf } from './wire.ts';

/** An actor, or its stand-in on another node. */
export type Vertex = { readonly node: string; readonly path: string };
/** An actor or a stand-in waits for room at `on`, or a stand-in for credit from its actor. */
export type Wait = {
  readonly who: Vertex;
  readonly on: Vertex;
  readonly kind: 'actor' | 'stand-in' | 'credit';
};

export type Hello = {
  readonly session: number;
  /** The receiver's session id, as last seen by the sender. */
  readonly known: number;
  /** The version of the sender's record layout (records.ts). */
  readonly layout: number;
  /** The sender understands the item `no-room`. An earlier release would close the connection on receiving it. */
  readonly hearsNoRoom?: true;
  /** The sender understands the item `guest`. */
  readonly takesGuests?: true;
  /** The sender understands references to children (references.ts), and the items `lookup` and `found`. */
  readonly knowsReferences?: true;
  /** The sender understands the item `returned`. */
  readonly hearsReturns?: true;
  /** The places of the actors for which the sender sends `load` items. A release without this field does not understand them. */
  readonly loads?: readonly number[];
  /** The sender's name and address in its own topology, and its clock in Unix milliseconds. */
  readonly self?: { readonly name: string; readonly address: string; readonly atMs: number };
  /** How far the receiver's clock was ahead of the sender's, going by the last greeting that the sender has read. */
  readonly leadMs?: number;
  /** Who has been blocked for long, as far as the sender sees (wait-graph.ts). */
  readonly waits?: readonly Wait[] | undefined;
  /** All actors in the sender's tree. Those that run on the sender have a fingerprint. */
  readonly actors: readonly { readonly path: string; readonly fingerprint?: string }[];
  /** The places of the receiver's actors whose layouts the sender requests, because their fingerprints differ from its own. */
  readonly wants: readonly number[];
  readonly layouts: readonly (readonly [place: number, declaration: Declaration])[];
};

/** `wanted`: the places of our actors whose layouts the other side has asked for. */
export const helloOf = (
  stage: Stage,
  given: Pick<Hello, 'session' | 'known' | 'wants' | 'leadMs' | 'waits'>,
  wanted: readonly number[],
): Hello => ({
  ...{ ...given, layout: LAYOUT, hearsNoRoom: true, takesGuests: true, loads: stage.balanced() },
  knowsReferences: true,
  hearsReturns: true,
  self: stage.self(),
  actors: stage
    .actors()
    .map(({ path, declaration }) =>
      declaration === undefined ? { path } : { path, fingerprint: fingerprintOf(declaration) },
    ),
  layouts: wanted.map((place) => [place, stage.declarationOf(place)] as const),
});

export const newSession = (): number => 1 + Math.floor(Math.random() * 0xfffffffe);
