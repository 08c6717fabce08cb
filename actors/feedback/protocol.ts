/** Feedback tracks the outcome of every anomaly. The detector announces it, the chain decides it, and the API queries it. */
import { plain } from '#proto/text.ts';
import { WIRE_LIMITS } from '#proto/wire/topics.ts';
import {
  address,
  blob,
  bool,
  bytes,
  f64,
  oneOf,
  optional,
  question,
  service,
  str,
  u32,
} from '#runtime/actor.ts';

/** A detector may sign a text of any length, even in place of an address. Uncut, it would not fit into a message. */
export const shortText = (text: string): string => plain(text, WIRE_LIMITS.stringBytes);

/** The states of an anomaly, in lifecycle order. */
export const STATES = [
  'DETECTED',
  'PUBLISHED',
  'ADMITTED',
  'COMMITTED',
  'REJECTED',
  'TIMEOUT',
  'EXPIRED',
] as const;
export type LifecycleState = (typeof STATES)[number];

/** An operator's possible verdicts. `expected` means that the incident was identified correctly but is intended. */
export const WORDS = ['right', 'wrong', 'expected'] as const;
export type Judgement = {
  readonly word: (typeof WORDS)[number];
  /** The operator who gave the verdict. */
  readonly by: string;
  /** '' if no reason was given. */
  readonly reason: string;
  readonly atMs: number;
};
export const REASON_BYTES_MAX = 256;

export const feedback = address('feedback', {
  /** From the signer: it has taken a detection; `atMs` is Unix milliseconds. */
  detected: { contentHash: bytes(32), atMs: f64 },
  /**
   * From the signer: a finite source has ended and all `published` of its anomalies are on the bus. `node` is the signer's node. A
   * signer that names none runs an earlier release, and therefore on another node.
   */
  drained: { published: u32, node: optional(str) },
  /**
   * Lists anomalies, newest first. `state` is a state's name, or '' for all. `before` (Unix ms, 0 = now) is the paging cursor.
   * With `beforeId`, the list begins with those that follow that anomaly within the millisecond `before`.
   * `anomalies` is a JSON list of AnomalyView (lifecycle.ts).
   */
  list: question(
    { state: str, severityMin: u32, limit: u32, before: f64, beforeId: optional(str) },
    { anomalies: blob, total: u32 },
  ),
  one: question({ id: str }, { found: bool, anomaly: blob }),
  /** Records an operator's verdict on an anomaly, replacing any earlier one. The answer is sent once it is on disk. */
  judge: question({ id: str, word: oneOf(...WORDS), by: str, reason: str }, { found: bool }),
  /**
   * The ensemble sends its configured thresholds, and gets them back as adjusted by operators' verdicts. Both are JSON, {threat:
   * threshold}.
   */
  thresholds: question({ configured: blob }, { inForce: blob }),
  /** Each agent's latest acknowledgement of a policy, as a JSON list of AgentWord (ledger.ts), newest first. */
  acks: question({ policy: str }, { acks: blob }),
  /** JSON: counts by state, acceptance rate, open policies. */
  summary: question({}, { json: blob }),
});

/** A detector without feedback keeps the thresholds of its settings. */
export const learning = service('learning', feedback);
