/** What dispatch has read from the chain and not published yet. */
import type { executor } from '#actors/executor/protocol.ts';
import type { Committee } from '#proto/consensus/committee.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { CommitEvent } from '#proto/wire/commit.ts';
import type { PolicyUpdateEvent } from '#proto/wire/policy-update.ts';
import type { Answered, Effects } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import type { Outgoing, Publisher, PublisherMessage } from '#runtime/bus/publisher.ts';
import type { Subscription } from '#runtime/bus/subscription.ts';
import type { DispatchConfig } from './config.ts';

/** The progress on disk. */
export type Progress = {
  /** Everything up to this height has been published. */
  readonly height: number;
  /** The published heights of policies and of commit events separately. Both default to `height`. */
  readonly policies?: number;
  readonly commits?: number;
  /** The finished policy jobs above the height `policies`. */
  readonly done: readonly string[];
};

type Seal = 'producerId' | 'signature' | 'pubkey' | 'alg' | 'batchSignature';
export type CommitNotice = Omit<CommitEvent, Seal>;
export type PolicyNotice = Omit<PolicyUpdateEvent, Seal>;
/** A message to be signed for a job. */
export type Notice<M> = { readonly job: string; readonly message: M };
export type Notices =
  | { readonly kind: 'commit'; readonly notices: readonly Notice<CommitNotice>[] }
  | { readonly kind: 'policy-update'; readonly notices: readonly Notice<PolicyNotice>[] };

/** Policies of one block that are due at the same time and will be signed together. */
export type Gathering = {
  /** Jobs that are waiting for their proof. */
  readonly awaited: Set<string>;
  proven: Notice<PolicyNotice>[];
};

export type Self =
  | { readonly kind: 'opened'; readonly publicKey: Uint8Array; readonly progress: Progress }
  | { readonly kind: 'inform' }
  | { readonly kind: 'informed'; readonly result: Answered<typeof executor, 'context'> }
  | { readonly kind: 'readOn' }
  | { readonly kind: 'blocks'; readonly result: Answered<typeof executor, 'read'> }
  | { readonly kind: 'readAgain'; readonly result: Answered<typeof executor, 'read'> }
  | { readonly kind: 'askNewest'; readonly job: string }
  | { readonly kind: 'due'; readonly job: string }
  | {
      readonly kind: 'proven';
      readonly job: string;
      readonly anchor: Uint8Array;
      readonly result: Answered<typeof executor, 'state'>;
    }
  | {
      readonly kind: 'newest';
      readonly job: string;
      readonly result: Answered<typeof executor, 'head'>;
    }
  | { readonly kind: 'signed'; readonly job: string; readonly value: Uint8Array }
  | PublisherMessage
  | { readonly kind: 'watch' }
  | { readonly kind: 'watched'; readonly result: Answered<typeof bus, 'fetch'> }
  | { readonly kind: 'save' };

export type Commands = {
  open: Record<never, never>;
  /** Signs with the validator's key and delivers `signed` for each message. */
  sign: Notices;
  save: Progress;
};

export type Fx = Effects<Self, Commands>;

/** One message for the bus. */
export type Job = {
  /** `commit-<height>` or `<policy id>@<height>`, so that no policy has the id of a commit event. */
  readonly id: string;
  readonly height: number;
  readonly topic: 'commits' | 'policyUpdates';
  /** Key of the record. */
  readonly key: string;
  /**
   * Only for policies: the key in the state, the value that the block wrote, and the proof of that
   * block.
   */
  readonly policy?: {
    readonly id: string;
    readonly stateKey: string;
    readonly value: Uint8Array;
    readonly anchor: Uint8Array;
  };
};

/** The signed message of a job. */
export type Signed = Outgoing & { readonly job: string };

export type State = {
  readonly config: DispatchConfig;
  readonly crypto: Crypto;
  publicKey: Uint8Array | undefined;
  /** This validator's id, hex. */
  ownId: string;
  committee: Committee | undefined;
  /** All policies up to this height have been published. */
  cursor: number;
  /** The newest block that was read. */
  readHeight: number;
  reading: boolean;
  readonly jobs: Map<string, Job>;
  readonly commits: {
    /** The newest block whose commit event has got a job. It may be far below `readHeight`. */
    height: number;
    /** The heights of the unfinished commit events, ascending. */
    readonly open: Set<number>;
    /** Blocks above `height` are being read again. */
    reading: boolean;
  };
  /** Unfinished jobs of policies by height, ascending. A height without any has no entry. */
  readonly open: Map<number, Set<string>>;
  /** By height. */
  readonly gatherings: Map<number, Gathering>;
  /** Finished jobs above the cursor. Stored together with it. */
  readonly done: Set<string>;
  /** Policies that other validators had published before this validator had their block. */
  readonly seen: Set<string>;
  readonly sub: Subscription;
  readonly publishers: {
    readonly commits: Publisher<Signed>;
    readonly policyUpdates: Publisher<Signed>;
  };
  dirty: boolean;
};
