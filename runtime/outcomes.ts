/** The outcomes of questions, deliveries and watches. They arrive as values in the messages of the waiting actor. */
import type { EndReason } from '#native/lanes/register.ts';
import type { Err, Ok } from '#proto/result.ts';

/** Why an ask has no answer. A value, never an exception. */
export type AskFailure = 'timeout' | 'mailbox-full' | 'target-restarted' | 'no-such-actor';

/**
 * Why a delivery was not handled. `no-such-actor`: no actor will handle it any more, because its receiver has ended for good or
 * has given it up. `too-many`: 1,024 wait for their confirmation already.
 */
export type DeliveryFailure = 'no-such-actor' | 'too-many';

/**
 * How a delivery ended: its receiver has confirmed it, or it failed. `reason` is `poison` when it was given up because it crashed its
 * receiver as often as `mailbox.attempts` allows. Poison is not a separate `DeliveryFailure`, so that switches over the two failures
 * stay exhaustive.
 */
export type DeliveryOutcome = Ok<object> | (Err<DeliveryFailure> & { readonly reason?: 'poison' });

/**
 * Why `system.deliver` has no acknowledgement. `too-many`: the message was not sent. `poison` and `no-such-actor`: it is not sent
 * again, but a step may have seen it. `timeout`: it is still being delivered. `stopped`: it may have been handled or stored.
 */
export type SystemDeliveryFailure = DeliveryFailure | 'poison' | 'timeout' | 'stopped';
export type SystemDeliveryOutcome = Ok<object> | Err<SystemDeliveryFailure>;

/** How a watched actor ended. */
export type Terminated = {
  /** The incarnation that has ended. */
  readonly incarnation: number;
  /**
   * `normal` and `halt`: it called `stop`. `crash`: it failed or was killed. `shutdown`: its supervisor stopped it, because of
   * a sibling, an operator or the end of the system. `unreachable`: it runs on another node, which does not answer, and may
   * be alive. Left out for a pool, and when it has begun and ended again meanwhile.
   */
  readonly reason?: EndReason;
  /**
   * True if the actor will never be restarted; a new watch then fires again at once. Omitted while a restart is possible. If the
   * supervisor later decides against a restart, a new watch reports the same incarnation again with this flag.
   */
  readonly forGood?: true;
};

/**
 * Why a child was not started. `name-taken`: the group already has a child of that name. `too-many`: the limit is reached. `failed`:
 * its module did not load, its settings are invalid, or its first start failed.
 */
export type StartFailure = 'name-taken' | 'no-such-group' | 'too-many' | 'failed';
