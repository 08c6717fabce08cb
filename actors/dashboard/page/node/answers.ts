/** What the API answers, as far as this page reads it. */
import type {
  AnomalyDetail,
  OverviewView,
  PolicyDetail,
  PolicyView,
  TrafficView,
} from '#actors/api/views.ts';
import type { Answering, Reported } from '../words/attacks.ts';
import type { Enforcement } from '../words/now.ts';

/** The status of a policy at this node's agent. */
export type AgentPolicy = {
  readonly id: string;
  readonly action: string;
  readonly targets: readonly string[];
  readonly status: string;
  readonly reason: string;
  readonly anomaly: string;
  readonly committedMs: number;
  readonly appliedAtMs: number;
  readonly expiresMs: number;
  readonly knownPackets: number;
};

export type Agent = Enforcement & {
  readonly acksWaiting: number;
  readonly packets: { readonly [action: string]: number };
  readonly limitations: readonly string[];
};

export type Overview = Omit<OverviewView, 'policies' | 'enforcement' | 'feedback'> & {
  readonly policies: readonly AgentPolicy[] | null;
  readonly enforcement: Agent | null;
  readonly feedback: { readonly counts: { readonly [state: string]: number } } | null;
};

export type Policy = Omit<PolicyView, 'enforcement'> &
  Answering & { readonly enforcement: AgentPolicy | null };

export type PolicyPage = {
  readonly height: number;
  readonly policies: readonly Policy[];
  readonly activeInState: number;
  readonly next: string | null;
};

export type WholePolicy = Policy & Pick<PolicyDetail, 'acks' | 'rule' | 'proof'>;

export type Transition = { readonly state: string; readonly atMs: number; readonly cause: string };

export type Anomaly = Reported & {
  readonly source: string;
  readonly transitions: readonly Transition[];
};

export type AnomalyPage = {
  readonly anomalies: readonly Anomaly[];
  readonly total: number;
  readonly next: string | null;
};

/** The traffic around an incident. */
export type Traffic = TrafficView;

export type WholeAnomaly = Anomaly & Pick<AnomalyDetail, 'chain' | 'judgement'>;
