/**
 * The messages that other actors may send to the enforcement agent: questions about its policies, and orders for the
 * brake. The policies themselves come from the bus.
 */
import { address, blob, bool, oneOf, question, str, u32 } from '#runtime/actor.ts';

/** in-topology: the switch in the topology stays on, whatever the brake file says. */
const HANDLED = oneOf('done', 'failed', 'in-topology');

/** The module that carries out what operators order; whoever takes such orders loads it then. */
export const DECISIONS_MODULE = new URL('./decisions/decisions-task.ts', import.meta.url).href;

export const enforcer = address('enforcer', {
  /** Newest first, at most `limit`. JSON: a list of PolicyView (policies.ts). */
  list: question({ activeOnly: bool, limit: u32 }, { policies: blob }),
  /** JSON: backend, policies by status, coverage ratio, packets met, brake (panic, kill switch), fault, limitations. */
  summary: question({}, { json: blob }),
  /**
   * Pulls the brake of the node for a time: every agent on its data folder takes away what it enforces, as after the
   * command `panic`. Answered when this agent has; whoever asks has made sure that somebody may.
   */
  brake: question({ lastsS: u32, by: str, reason: str }, { outcome: HANDLED, text: str }),
  /** Releases it before its time; what is committed comes into force again. */
  release: question({ by: str }, { outcome: HANDLED, text: str }),
});
