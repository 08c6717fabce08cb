/**
 * The messages that the signer's core gets, from others and from its own io, and the commands that
 * it gives to its io.
 */
import type { MessagesTo } from '#runtime/actor.ts';
import type { PublisherMessage } from '#runtime/bus/publisher.ts';
import type { Detection, Release } from './envelope.ts';
import type { signer } from './protocol.ts';
import type { Waiting } from './store.ts';

export type Part = 'evidence' | 'anomaly';
export type Fate = 'published' | 'dropped';

export type Accepted = {
  readonly id: string;
  readonly contentHash: Uint8Array;
  readonly epoch: number;
  readonly seq: number;
} & (
  | { readonly outcome: 'queued'; readonly waiting: Waiting }
  /** The same content is already in the outbox. When it is published, the answer carries the newest epoch and seq. */
  | { readonly outcome: 'known'; readonly row: number }
  | { readonly outcome: 'duplicate' }
  | { readonly outcome: 'refused'; readonly reason: string }
);

export type Self =
  | MessagesTo<typeof signer>
  | {
      readonly kind: 'loaded';
      readonly node: string;
      readonly instance: number;
      /** When the latest detection in the ledger was published. */
      readonly publishedMs: number | undefined;
      readonly waiting: readonly Waiting[];
      /** For how long the validators accept a signature, if this node has their genesis. */
      readonly skewMs?: number | undefined;
    }
  | { readonly kind: 'accepted'; readonly accepted: Accepted }
  | {
      readonly kind: 'signed';
      readonly row: number;
      readonly evidence: Uint8Array;
      readonly anomaly: Uint8Array;
    }
  | PublisherMessage
  | { readonly kind: 'finished'; readonly row: number; readonly fate: Fate }
  /** Time to tell feedback about the end again, because it may have been restarted. */
  | { readonly kind: 'endAgain' }
  | { readonly kind: 'pump' }
  | { readonly kind: 'drainOver' }
  | { readonly kind: 'prune' };

export type Commands = {
  load: Record<never, never>;
  /**
   * Stores a detection in the outbox. With `room: false` it is refused unless its content is known.
   */
  accept: {
    readonly detection: Detection;
    readonly epoch: number;
    readonly seq: number;
    readonly room: boolean;
    readonly sinceMs: number;
  };
  /**
   * Stores the release before it signs, so that the same bytes are published again after a crash.
   */
  sign: { readonly row: number; readonly release: Release };
  finish: { readonly row: number; readonly fate: Fate; readonly atMs: number };
  prune: { readonly beforeMs: number; readonly countMax: number };
};
