/**
 * The messages that other actors may send to the enforcement agent: questions about its policies, and orders for the
 * brake. The policies themselves come from the bus.
 */
import { address, blob, bool, list, oneOf, optional, question, str, u32 } from '#runtime/actor.ts';

/** `in-topology` means that `killSwitch` is set in the topology, so the brake stays engaged regardless of the brake file. */
const HANDLED = oneOf('done', 'failed', 'in-topology');

/** The module that carries out operators' orders. An actor that accepts such orders loads it on demand. */
export const DECISIONS_MODULE = new URL('./decisions/decisions-task.ts', import.meta.url).href;

export const enforcer = address('enforcer', {
  /**
   * Returns at most `limit` policies, newest first, as a JSON list of PolicyView (policies/registry.ts). With `ids`, it returns only
   * those policies, and also finds them in the agent's history.
   */
  list: question({ activeOnly: bool, limit: u32, ids: optional(list(str)) }, { policies: blob }),
  /**
   * Returns JSON with the backend, policy counts by status, coverage, matched packets, brake or kill switch, fault, limitations and failsafe ports.
   */
  summary: question({}, { json: blob }),
  /**
   * Engages the node's brake for `lastsS` seconds: every agent on its data folder removes its rules, as after the command `panic`.
   * The reply is sent once this agent has removed its rules. The sender must have checked that the request is authorized.
   */
  brake: question({ lastsS: u32, by: str, reason: str }, { outcome: HANDLED, text: str }),
  /** Releases the brake early, so that the committed policies come into force again. */
  release: question({ by: str }, { outcome: HANDLED, text: str }),
});

/** For the audit log: why an order may take effect although it was not reported as a success, by its `fate`. */
export const UNFINISHED = {
  unanswered: 'no answer in time, it may yet be committed',
  committed: 'committed, but an agent holds it or has failed',
} as const;
