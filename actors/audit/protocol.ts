/** The audit log: who has changed what, or was refused. */
import { address, f64, oneOf, question, service, str } from '#runtime/actor.ts';

/** Where an action came from. `node` is the node itself, for example when it starts. */
export const VIAS = ['page', 'api', 'command', 'node'] as const;
export type Via = (typeof VIAS)[number];

/** `refused`: the caller was not permitted. `failed`: the action was permitted but did not succeed. */
export const OUTCOMES = ['done', 'refused', 'failed'] as const;

/** Begins the reason of a call that the API did not live to answer. */
export const INTERRUPTED = 'the call was interrupted, and may have taken effect';

/** The `seq` of an action for which there was no room while the disk was not writable. */
export const DROPPED = -1;

/** Reads entries on the pool of threads (list-task.ts). */
export const LIST_TASK = new URL('./list-task.ts', import.meta.url);

export const audit = address('audit', {
  /**
   * Records a change or a refusal, and answers once it is on disk. A sender that gets no answer may retry, since a duplicate is better
   * than a missing entry. Each text is reduced to one line of limited length, with secrets masked.
   */
  record: question(
    {
      /** Unix milliseconds. */
      atMs: f64,
      /** The account, or what is known of the key: never the key itself. */
      who: str,
      /** Such as `operator`; '' where there are no roles. */
      role: str,
      via: oneOf(...VIAS),
      /** Address of the client; '' for this machine. */
      from: str,
      /** What was called: a command as `decisions add`, or a method and a route as `PUT /control/kill-switch`. */
      action: str,
      /** What was changed: an actor, a policy, an account; '' for the node. */
      target: str,
      outcome: oneOf(...OUTCOMES),
      /** What the person gave as reason, or why it was refused or failed. */
      reason: str,
      /** Id of the request, as it is in the node's log. */
      request: str,
    },
    /** `seq` is 0 if the entry was only counted, because this minute had too many of its kind. See also DROPPED. */
    { seq: f64 },
  ),
});

/** Senders look the audit actor up through this service, because a node may not have one. */
export const auditing = service('auditing', audit);
