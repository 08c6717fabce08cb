/** A client's request after validation. */
import type { Judgement } from '../../feedback/protocol.ts';
import type { NoticeView, OverviewView, ProjectionView, Stages } from '../views.ts';
import type { BusCall } from './bus-calls.ts';

/** What the running system says of itself, read before an overview is composed. */
export type SystemFacts = {
  readonly node: string;
  readonly stages: Stages;
  readonly restarts: number;
  readonly projection: ProjectionView | null;
  readonly notices: readonly NoticeView[];
};

export type KnownBlocks = Pick<OverviewView, 'height' | 'stateRoot' | 'blocks'>;

export type Request =
  /** A bus call that is made on behalf of a client's order. */
  | { readonly kind: 'bus'; readonly call: BusCall }
  | { readonly kind: 'ready' }
  | { readonly kind: 'blocks'; readonly from: number; readonly limit: number }
  | { readonly kind: 'latestBlock' }
  | { readonly kind: 'block'; readonly height: number }
  | { readonly kind: 'stateRoot' }
  /** `height` 0 is the head. */
  | { readonly kind: 'state'; readonly key: string; readonly height: number }
  | { readonly kind: 'validators' }
  /** By id or by name. */
  | { readonly kind: 'validator'; readonly id: string }
  | {
      readonly kind: 'anomalies';
      /** '' is every state. */
      readonly state: string;
      readonly severityMin: number;
      readonly limit: number;
      /** Detected before, Unix milliseconds; 0 is now. */
      readonly before: number;
      /** The last anomaly of the previous page. Those that follow it within the millisecond `before` are listed, too. */
      readonly beforeId?: string;
      /** How many of the newest are left out. */
      readonly skip?: number;
    }
  | { readonly kind: 'anomaly'; readonly id: string }
  | ({ readonly kind: 'judge'; readonly id: string } & Omit<Judgement, 'atMs'>)
  | {
      readonly kind: 'policies';
      /** undefined: all. */
      readonly active: boolean | undefined;
      /** Words that must all occur in the policy. */
      readonly search?: string;
      readonly limit: number;
      /** The height and id of the last policy on the previous page; 0 and '' begin with the newest. */
      readonly before: { readonly height: number; readonly id: string };
    }
  | { readonly kind: 'policy'; readonly id: string }
  | {
      readonly kind: 'evidenceList';
      readonly limit: number;
      /** The last entry of the previous page; 0 and '' begin with the newest. */
      readonly before: { readonly atMs: number; readonly id: string };
    }
  | { readonly kind: 'evidence'; readonly id: string }
  | { readonly kind: 'consensus' }
  | { readonly kind: 'hour' }
  /** The traffic around this anomaly. `untilMs` is the time of the attack's last report, or 0 if it was reported only once. */
  | { readonly kind: 'traffic'; readonly id: string; readonly untilMs: number }
  | { readonly kind: 'acks'; readonly policy: string }
  | { readonly kind: 'enforcement' }
  | { readonly kind: 'brakeState' }
  /** The caller is already authorised. */
  | {
      readonly kind: 'brake';
      readonly lastsS: number;
      readonly by: string;
      readonly reason: string;
    }
  | { readonly kind: 'release'; readonly by: string }
  | {
      readonly kind: 'overview';
      readonly system: SystemFacts;
      /** The blocks of the previous overview. They are read again only if the chain has grown. */
      readonly known?: KnownBlocks;
    };

export type RequestOf<K extends Request['kind']> = Extract<Request, { readonly kind: K }>;
