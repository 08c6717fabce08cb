/** The types of the API's responses. Their fields are documented in schemas/. */
import type { BusAnswer } from './requests/bus-calls.ts';
import type * as anomalies from './schemas/anomalies.ts';
import type * as chain from './schemas/chain.ts';
import type * as committee from './schemas/committee.ts';
import type * as evidence from './schemas/evidence.ts';
import type * as incidents from './schemas/incidents.ts';
import type * as measured from './schemas/measured.ts';
import type * as orders from './schemas/orders.ts';
import type * as policies from './schemas/policies.ts';
import type * as system from './schemas/system.ts';
import type * as values from './schemas/values.ts';

type Of<S extends values.Typed> = values.OutputOf<S>;

export type Cbor = Of<typeof values.cbor>;
export type HealthView = Of<typeof system.health>;
export type ReadyView = Of<typeof system.ready>;
export type BlockSummary = Of<typeof chain.blockSummary>;
export type BlockPage = Of<typeof chain.blockPage>;
export type AnchorView = Of<typeof chain.anchor>;
export type BlockView = Of<typeof chain.block>;
export type RootView = Of<typeof chain.stateRoot>;
export type MerkleView = Of<typeof chain.merkleProof>;
export type StateProof = Of<typeof chain.stateProof>;
export type StateView = Of<typeof chain.stateValue>;
export type ValidatorView = Of<typeof committee.validator>;
export type ValidatorList = Of<typeof committee.validatorList>;
export type ConsensusView = Of<typeof committee.consensus>;
export type ReplicaView = ConsensusView['replicas'][number];
export type AnomalyView = Of<typeof anomalies.anomaly>;
export type AnomalyList = Of<typeof anomalies.anomalyList>;
export type AnomalyOnChain = Of<typeof anomalies.anomalyOnChain>;
export type AnomalyDetail = Of<typeof anomalies.anomalyDetail>;
export type OrderOutcome = Of<typeof orders.orderOutcome>;
export type MeasuredView = Of<typeof measured.measured>;
export type EvidenceList = Of<typeof evidence.evidenceList>;
export type EvidenceDetail = Of<typeof evidence.evidenceDetail>;
export type TrafficView = Of<typeof measured.traffic>;
export type PolicyAcksView = Of<typeof policies.policyAcks>;
export type IncidentView = Of<typeof incidents.incident>;
export type AgentPolicyView = Of<typeof policies.agentPolicy>;
export type AgentWordView = Of<typeof policies.agentWord>;
export type PolicyView = Of<typeof policies.policy>;
export type PolicyList = Of<typeof policies.policyList>;
export type PolicyDetail = Of<typeof policies.policyDetail>;
export type BrakeView = Of<typeof policies.brake>;
export type OverviewView = Of<typeof system.overview>;
export type HourView = Of<typeof system.hour>;
export type GenesisView = Of<typeof chain.genesis>;
export type EnforcementView = NonNullable<OverviewView['enforcement']>;
export type FeedbackView = NonNullable<OverviewView['feedback']>;
export type NoticeView = OverviewView['notices'][number];
export type Stages = OverviewView['stages'];
export type ProjectionView = NonNullable<OverviewView['projection']>;

export type View =
  | BrakeView
  | ReadyView
  | BlockPage
  | BlockView
  | RootView
  | StateView
  | ValidatorView
  | ValidatorList
  | AnomalyList
  | AnomalyDetail
  | PolicyList
  | PolicyDetail
  | ConsensusView
  | OverviewView
  | HourView
  | TrafficView
  | EvidenceList
  | EvidenceDetail
  | EnforcementView
  | PolicyAcksView
  | BusAnswer;
