/** A notification before a channel has formatted it. */

export const CHANNELS = ['webhook', 'email', 'slack', 'syslog'] as const;
export type Channel = (typeof CHANNELS)[number];

export type NoticeKind =
  /** Validators have committed a detection. */
  | 'incident'
  /** An agent waits for a person before it enforces a policy. */
  | 'policy-held'
  /** An agent has taken a policy back, because it stopped known clients. */
  | 'policy-taken-back'
  /** An agent does not enforce what the committee has agreed on. */
  | 'agent-refuses'
  | 'agent-silent'
  /** Validators commit nothing, though detections wait for them. */
  | 'no-quorum'
  /** A summary of the messages that the rate limit or a full queue has left out. */
  | 'left-out'
  | 'test';

export type Facts = { readonly [name: string]: string | number };

export type Notice = {
  /** A UUID that stays the same when the message is retried. */
  readonly id: string;
  readonly kind: NoticeKind;
  /** What it is about: equal in all messages about the same incident, agent or policy. */
  readonly matter: string;
  readonly change: 'new' | 'changed' | 'over';
  /** 1..10. */
  readonly severity: number;
  /** Unix milliseconds. */
  readonly atMs: number;
  /** One line, see `plain`. */
  readonly text: string;
  readonly facts: Facts;
};

/** A message that has waited for longer than this names its time, or its reader would take it for the present. */
export const LATE_MS = 60_000;

/** Such as `2026-01-15 22:05 UTC`. */
export const minuteText = (atMs: number): string =>
  `${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
