import type { Genesis } from '#proto/genesis.ts';
import type { Change } from '#proto/merkle.ts';
import type { Effects, MessagesTo } from '#runtime/actor.ts';
import type { Due } from './agenda.ts';
import type { Damage } from './block-reads.ts';
import type { Ask, Commands, ReadJob, StateRow, ValueJob } from './chain.ts';
import type { Stored } from './ledger.ts';
import type { executor } from './protocol.ts';

export type Question = MessagesTo<typeof executor>;

/** A read that only serves a question, so that the executor can go on if it fails. */
export type Query =
  | Ask<'headers'>
  | Ask<'convictions'>
  | Ask<'evidence'>
  | Ask<'known'>
  | { readonly kind: 'value'; readonly job: ValueJob }
  | { readonly kind: 'undo'; readonly from: number };

export type Self =
  | Question
  | {
      readonly kind: 'loaded';
      readonly genesis: Genesis;
      /** null: a new chain. */
      readonly stored: Stored | null;
    }
  /** The appended blocks are on disk. */
  | { readonly kind: 'appended'; readonly height: number }
  /** `damage` is set if the read stopped at a stored block that differs from the agreed one. */
  | {
      readonly kind: 'readDone';
      readonly job: ReadJob;
      readonly blocks: Uint8Array;
      readonly damage: Damage | null;
    }
  | {
      readonly kind: 'headersRead';
      readonly replyTo: Ask<'headers'>['replyTo'];
      readonly headers: Uint8Array[];
    }
  | {
      readonly kind: 'convictionsRead';
      readonly ask: Ask<'convictions'>;
      readonly rows: readonly StateRow[];
    }
  | {
      readonly kind: 'evidenceRead';
      readonly replyTo: Ask<'evidence'>['replyTo'];
      readonly rows: readonly StateRow[];
    }
  /** The read has met a bad page of the file. */
  | { readonly kind: 'unreadable'; readonly query: Query }
  | { readonly kind: 'readDue'; readonly id: number }
  | { readonly kind: 'readAgain'; readonly job: ReadJob }
  | {
      readonly kind: 'valueRead';
      readonly job: ValueJob;
      readonly value: Uint8Array | undefined;
    }
  /** Applying `changes` to the version at which the undo began gives the version at `height`. */
  | { readonly kind: 'undone'; readonly height: number; readonly changes: readonly Change[] }
  | { readonly kind: 'dues'; readonly toMs: number; readonly dues: readonly Due[] }
  | {
      readonly kind: 'knownRead';
      readonly replyTo: Ask<'known'>['replyTo'];
      readonly known: readonly boolean[];
    };

export type Fx = Effects<Self, Commands>;
