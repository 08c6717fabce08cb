/** The types of the replica actor's messages, state and commands. */
import type { Committee } from '#proto/consensus/committee.ts';
import type { GenesisCertificate } from '#proto/consensus/genesis-ready.ts';
import type { Header } from '#proto/consensus/header.ts';
import type { Incarnation } from '#proto/consensus/incarnation.ts';
import type { Message } from '#proto/consensus/messages.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Crypto, Sign } from '#proto/crypto.ts';
import type { Answered, Effects, MessagesTo } from '#runtime/actor.ts';
import type { executor } from '../executor/protocol.ts';
import type { ingest } from '../ingest/protocol.ts';
import type { Ceremony } from './ceremony.ts';
import type { ReplicaConfig } from './config.ts';
import type { BuildRequest, Seq, StoredBlock, TimerId } from './machine/events.ts';
import type { DurableRecord } from './machine/record.ts';
import type { State as Machine } from './machine/state.ts';
import type { Selection } from './machine/sync-reply.ts';
import type { replica } from './protocol.ts';
import type { Loaded } from './store.ts';

export type Incoming = MessagesTo<typeof replica>;
export type Status = Extract<Incoming, { kind: 'status' }>;

/** The data that io loads at the start. The committed head comes from the executor instead. */
export type Opened = {
  readonly id: HashHex;
  readonly sign: Sign;
  readonly committee: Committee;
  readonly genesis: Header;
  readonly configHash: HashHex;
  /** The verified certificate of an earlier start, or null if the ceremony has not finished. */
  readonly certificate: GenesisCertificate | null;
  readonly acceptanceSkewMs: number;
  readonly blockTxMax: number;
  readonly blockBytesMax: number;
} & Loaded;

export type Self =
  | Incoming
  | ({ readonly kind: 'opened' } & Opened)
  | { readonly kind: 'headKnown'; readonly result: Answered<typeof executor, 'head'> }
  | { readonly kind: 'headRead'; readonly result: Answered<typeof executor, 'read'> }
  | { readonly kind: 'askHead' }
  | { readonly kind: 'heard'; readonly from: HashHex; readonly message: Message }
  | ({ readonly kind: 'heardSoFar' } & Commands['release'])
  | { readonly kind: 'peer'; readonly id: HashHex; readonly connected: boolean }
  | { readonly kind: 'persisted'; readonly seq: Seq }
  | { readonly kind: 'ceremonyTick' }
  | { readonly kind: 'certificateKept' }
  | { readonly kind: 'notStored'; readonly to: HashHex }
  | { readonly kind: 'timer'; readonly id: TimerId; readonly view: number }
  | {
      readonly kind: 'taken';
      readonly build: BuildRequest;
      readonly result: Answered<typeof ingest, 'take'>;
    }
  | {
      readonly kind: 'built';
      readonly request: number;
      readonly result: Answered<typeof executor, 'build'>;
    }
  | {
      readonly kind: 'executed';
      readonly hash: HashHex;
      readonly result: Answered<typeof executor, 'execute'>;
    }
  | {
      readonly kind: 'committed';
      readonly hash: HashHex;
      readonly result: Answered<typeof executor, 'commit'>;
    }
  | {
      readonly kind: 'served';
      readonly to: HashHex;
      readonly fromHeight: number;
      readonly blocksMax: number;
      readonly result: Answered<typeof executor, 'read'>;
    }
  | {
      readonly kind: 'linked';
      readonly to: HashHex;
      readonly fromHeight: number;
      readonly selection: Selection;
      readonly result: Answered<typeof executor, 'headers'>;
    }
  | { readonly kind: 'toForward'; readonly result: Answered<typeof ingest, 'take'> };

export type Commands = {
  load: null;
  persist: {
    readonly seq: Seq;
    readonly record: DurableRecord;
    readonly block: StoredBlock | null;
    readonly incarnations: readonly Incarnation[];
  };
  keepCertificate: GenesisCertificate;
  /** Sends the stored block of this hash to a peer, or answers `notStored`. */
  serveStored: { readonly to: HashHex; readonly hash: HashHex };
  /** Frees `units` of a peer's share of the mailbox (shares.ts). */
  release: { readonly peer: HashHex; readonly units: number };
  /** `to` null: every peer. */
  send: { readonly to: HashHex | null; readonly frame: Uint8Array };
};

/** A frame that must not leave before its record is durable. */
export type Held = { readonly after: Seq; readonly to: HashHex | null; readonly frame: Uint8Array };

export type State = {
  readonly config: ReplicaConfig;
  readonly crypto: Crypto;
  opened: Opened | undefined;
  ceremony: Ceremony | undefined;
  machine: Machine | undefined;
  durableSeq: Seq;
  readonly held: Held[];
  readonly connected: Set<HashHex>;
  /** Peers for which the executor is reading blocks. */
  readonly serving: Set<HashHex>;
  /** Whether this replica has been in a connected quorum. It stays true, because peers that fail later are not its fault. */
  joined: boolean;
  /** Whether the local clock has been reported as being behind the chain. */
  isClockBehind: boolean;
  /** Which blocks the peers are asked for ('' if none), and for how long they have been asked for just these. */
  unserved: { readonly wanted: string; readonly forMs: number };
  /** For how long the validator has been stalled at this height, and the reason that it has reported ('' if none). */
  stall: { readonly height: number; readonly forMs: number; readonly reason: string };
  /** The machine's `viewChanges` at the last heartbeat. */
  viewChanges: number;
  /** For each peer that has sent a heartbeat, how often the own heartbeat timer has rung since its last one. */
  readonly beatsSince: Map<HashHex, number>;
  /** For each peer, the machine's `ticks` when it last sent the heartbeat of a voting member. */
  readonly memberTicks: Map<HashHex, number>;
  /** The send times of this replica's uncommitted proposals by block hash, to measure the commit latency. */
  readonly proposed: Map<HashHex, number>;
  pending: { readonly count: number; readonly latestMs: number };
};

export type Fx = Effects<Self, Commands>;
