/** The types of the agent's state, of the messages it receives and of the commands it gives to its io. */
import type { Committee } from '#proto/consensus/committee.ts';
import type { Crypto, KeyPair } from '#proto/crypto.ts';
import type { Genesis } from '#proto/genesis.ts';
import type { Result } from '#proto/result.ts';
import type { Answered, Effects, MessagesTo } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import type { Publisher, PublisherMessage } from '#runtime/bus/publisher.ts';
import type { BusPosition } from '#runtime/bus/record.ts';
import type { Subscription } from '#runtime/bus/subscription.ts';
import type { Ack, PostedAck, Signer } from './acks/acks.ts';
import type { Applied, Brake, Fault, Inspection } from './backends/backend.ts';
import type { Reconciled } from './backends/reconciliation.ts';
import type { EnforcerConfig } from './config.ts';
import type { Admission } from './guardrails/admission.ts';
import type { AdmissionHistory } from './guardrails/admission-history.ts';
import type { CutOffPeers, HostNetwork } from './guardrails/protected-addresses.ts';
import type { AgentRules } from './guardrails/verdict.ts';
import type { Lifetimes } from './policies/lifetimes.ts';
import type { Entry, Registry } from './policies/registry.ts';
import type { Chain, Refusal, VerifiedUpdate } from './proof/verification.ts';
import type { enforcer } from './protocol.ts';

/** What is proven of the messages of one fetch, in their order. */
export type Verifications = readonly Result<VerifiedUpdate, Refusal>[];

/** One fetch of the bus that is not judged yet. */
export type FetchedBatch = {
  readonly id: number;
  readonly positions: readonly BusPosition[];
  /** undefined while the pool is at it. */
  verifications: Verifications | undefined;
  /** When the agent heard of it, Unix ms. */
  readonly sinceMs: number;
  /** In which what comes of it goes on; undefined: in that of its step. */
  readonly trace: string | undefined;
};

/** What one fetch, or the clock, asks of the backend. */
export type Batch = {
  readonly apply: readonly Entry[];
  readonly remove: readonly Entry[];
  /** In force already, on a newer proof. */
  readonly renewed: readonly Entry[];
  /** Beyond the caps; `refused` says why. */
  readonly held: readonly Entry[];
  readonly refused: readonly Refusal[];
  /** Of those in `apply` that are new in force here. */
  readonly admitted: readonly Admission[];
  readonly positions: readonly BusPosition[];
  /** When the agent heard of it, Unix ms. */
  readonly sinceMs: number;
};

/** What came of a hand on the brake. */
export type BrakeAnswer = {
  readonly replyTo: MessagesOf<'brake'>['replyTo'];
  readonly outcome: 'done' | 'failed' | 'in-topology';
  /** Why not, in a sentence; '' when done. */
  readonly text: string;
};

export type BrakeOrder = {
  readonly lastsMs: number;
  readonly by: string;
  readonly reason: string;
  readonly replyTo: BrakeAnswer['replyTo'];
};

type MessagesOf<K extends MessagesTo<typeof enforcer>['kind']> = Extract<
  MessagesTo<typeof enforcer>,
  { kind: K }
>;

export type Self =
  | MessagesTo<typeof enforcer>
  | {
      readonly kind: 'opened';
      readonly genesis: Genesis;
      readonly committee: Committee;
      readonly pair: KeyPair;
      readonly entries: readonly Entry[];
      readonly acks: readonly Ack[];
      /** Oldest first. */
      readonly admitted: readonly Admission[];
      readonly host: HostNetwork;
      /** Where the topic of policies is read on, by partition; never empty. */
      readonly positions: readonly number[];
      /** When this agent began, before all its restarts, Unix ms. */
      readonly sinceMs: number;
    }
  | { readonly kind: 'fetched'; readonly result: Answered<typeof bus, 'fetch'> }
  | { readonly kind: 'verified'; readonly id: number; readonly verifications: Verifications }
  | { readonly kind: 'poll' }
  | { readonly kind: 'enforced'; readonly batch: Batch; readonly outcomes: readonly Applied[] }
  | {
      readonly kind: 'saved';
      readonly positions: readonly BusPosition[];
      readonly acks: readonly Ack[];
    }
  | { readonly kind: 'tick' }
  | { readonly kind: 'reconcile' }
  | {
      readonly kind: 'reconciled';
      readonly desired: readonly Entry[];
      readonly found: Reconciled;
    }
  /** The brake was pulled, or released: then `why` is undefined. */
  | { readonly kind: 'brakeChanged'; readonly why: Brake | undefined }
  | ({ readonly kind: 'brakeAnswered' } & BrakeAnswer)
  /** Who has approved which policies, by their ids. */
  | { readonly kind: 'approved'; readonly by: ReadonlyMap<string, string> }
  | { readonly kind: 'survey' }
  | { readonly kind: 'surveyed'; readonly host: HostNetwork }
  | PublisherMessage;

export type Commands = {
  open: null;
  /** What is proven of many messages: `records` as the bus gave them. */
  verify: { readonly id: number; readonly records: Uint8Array };
  enforce: Batch;
  save: {
    readonly entries: readonly Entry[];
    readonly acks: readonly Ack[];
    readonly forgotten: readonly string[];
    readonly admitted: readonly Admission[];
    readonly positions: readonly BusPosition[];
  };
  acked: { readonly id: string };
  /** Everything that is to be in force, written whole, before anything else. */
  restore: readonly Entry[];
  /** Everything that is to be in force: the backend is made equal to it. */
  reconcile: readonly Entry[];
  engageBrake: BrakeOrder;
  releaseBrake: { readonly by: string; readonly replyTo: BrakeAnswer['replyTo'] };
  /** Looks whether the brake is pulled, and what was approved. */
  look: null;
  survey: null;
};

/** What the policies in force come to, for the next one that is judged. */
export type ActiveTotals = {
  /** Peers that they cut off. */
  readonly cut: CutOffPeers;
  /** Their number, without what lets through, and when the first of them runs out, Unix ms. */
  active: number;
  activeUntilMs: number;
  /** What operators let through; some may have run out since. */
  allowed: readonly Entry[];
};

export type State = {
  readonly config: EnforcerConfig;
  readonly crypto: Crypto;
  readonly updates: Subscription;
  /** Fetched and not judged, oldest first. */
  readonly fetchedBatches: FetchedBatch[];
  fetchedCount: number;
  /** The policies of each batch that was judged and is not durable yet, oldest first. */
  readonly unsavedPolicies: ReadonlySet<string>[];
  /** Undefined when it must be counted anew. */
  activeTotals: ActiveTotals | undefined;
  registry: Registry;
  readonly lifetimes: Lifetimes;
  admissions: AdmissionHistory;
  readonly outbox: Publisher<PostedAck>;
  agentRules: AgentRules | undefined;
  chain: Chain | undefined;
  signer: Signer | undefined;
  host: HostNetwork;
  /** In force of what is committed, 0..1, as the backend said last. */
  coverage: number;
  packets: Inspection['packets'];
  /** Why nothing is enforced. */
  brake: Brake | undefined;
  approved: ReadonlyMap<string, string>;
  /** Why the backend could not be read last; undefined when it could. */
  fault: Fault | undefined;
  /** When the last comparison was asked for, Unix ms, and how long it took with what stood before it. */
  comparedAtMs: number;
  comparingMs: number;
  /** A comparison is due because something was written. */
  readBackDue: boolean;
  /** The last comparison repaired something; another one soon says whether it holds, once in a row. */
  repaired: boolean;
  draining: boolean;
};

export type Fx = Effects<Self, Commands>;
