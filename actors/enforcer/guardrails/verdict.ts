/**
 * Decides whether this agent enforces a policy whose proof is valid. It considers what it already knows of the policy,
 * its own limits, and the host that it protects.
 */

import { HOST_UNSEEN, NOT_CANARY } from '#proto/ack-codes.ts';
import type { Cidr } from '#proto/ip.ts';
import {
  checkGuardrails,
  type GuardrailLimits,
  type PolicyRule,
  type PolicyTarget,
  targetNetworks,
  touched,
} from '#proto/policy.ts';
import { ok, type Result } from '#proto/result.ts';
import { desired, type Entry, hasTimeLeft } from '../policies/registry.ts';
import { type Refusal, refusal, type VerifiedUpdate } from '../proof/verification.ts';
import {
  type CutOffPeers,
  checkProtectedAddresses,
  type HostNetwork,
} from './protected-addresses.ts';

export type AgentRules = {
  readonly limits: GuardrailLimits;
  /** The share of recent peers that may be cut off, from 0 to 1. */
  readonly peersShareMax: number;
  /** This agent enforces a canary policy only if its scope is one of these. */
  readonly canaryScopes: ReadonlySet<string>;
  /** When this agent first started, Unix ms. */
  readonly sinceMs: number;
  /** The time of the genesis, Unix ms. Every block of its chain is later. */
  readonly genesisMs: number;
};

/** The state of the agent against which a policy is judged. */
export type Situation = {
  /** Returns the latest entry for a policy, if there is one. */
  readonly known: (policyId: string) => Entry | undefined;
  readonly active: number;
  readonly lastMinute: number;
  /** Returns the limit on the pace of policies that the rule itself sets and would exceed, if any. */
  readonly tooSoon: (rule: PolicyRule) => Cap | undefined;
  /** Whether the policy is already admitted or an operator has approved it. No cap applies to such a policy. */
  readonly isLetThrough: (policyId: string) => boolean;
  readonly host: HostNetwork;
  readonly cut: CutOffPeers;
  /** The allowances that are in force. */
  readonly allowed: readonly Entry[];
};

export type Verdict =
  | { readonly kind: 'apply'; readonly entry: Entry }
  | { readonly kind: 'remove'; readonly entry: Entry }
  /** The policy needs an operator's approval, or the agent has not yet surveyed its host. */
  | { readonly kind: 'held'; readonly entry: Entry; readonly why: Cap }
  /** The policy is refused for a reason that may end by itself. It is recorded, so that a later proof does not bring it into force. */
  | { readonly kind: 'barred'; readonly entry: Entry; readonly why: Prohibition }
  /**
   * The update is a duplicate from another validator, was read again, or expired before this agent first started. It needs no action
   * and no acknowledgement.
   */
  | { readonly kind: 'known'; readonly policyId: string };

/** A limit that an operator may override for one policy by approving it. No other restriction can be overridden. */
export type Cap = { readonly code: string; readonly reason: string };

/** A restriction that an approval cannot override. */
type Prohibition = { readonly code: string; readonly reason: string };

const CAPS: ReadonlySet<string> = new Set(['too-many-active', 'too-many-a-minute']);

const entryOf = (update: VerifiedUpdate, rule: PolicyRule): Entry => {
  const { id, ruleHash, height, committedMs, expiresMs, anomaly } = update;
  const { anchorHeight, anchorHash, removedAction } = update;
  // This runs for every policy, so the entry is built as one literal without intermediate copies.
  return {
    id,
    rule,
    ruleHash,
    height,
    committedMs,
    expiresMs,
    anomaly,
    anchorHeight,
    anchorHash,
    ...(removedAction !== undefined && { removedAction }),
    status: 'pending',
    reason: '',
    appliedAtMs: 0,
    endedAtMs: 0,
    turn: 0,
  };
};

/** A canary policy is enforced only by agents that are configured as canaries for its scope. */
const canaryProblem = (
  { guardrails, target: { scope } }: PolicyRule,
  { canaryScopes }: AgentRules,
): Prohibition | undefined => {
  if (guardrails.canary_scope !== true) return undefined;
  if (scope !== undefined && canaryScopes.has(scope)) return undefined;
  const here = canaryScopes.size === 0 ? 'of nothing' : `of ${[...canaryScopes].join(', ')}`;
  return { code: NOT_CANARY, reason: `for canaries of ${scope}; this agent is one ${here}` };
};

/** A data folder may still hold the policies of the chain before this one. No order on this chain could remove them. */
export const EARLIER_CHAIN: Prohibition = {
  code: 'proof-chain',
  reason: 'it is older than the genesis, so it belongs to an earlier chain',
};

export type Allowance = Pick<Entry, 'id' | 'rule' | 'height'>;

/** Says that the network touches the allowance `id`, which has this target. Returns undefined if it does not. */
export const letThrough = (
  network: Cidr,
  id: string,
  target: PolicyTarget,
): { readonly code: 'allowed'; readonly reason: string } | undefined => {
  const free = touched(network, [['allowed', targetNetworks(target)]]);
  return free && { ...free, reason: `${free.reason}, which ${id} lets through` };
};

/** Newer policies are not checked against an allowance, because the chain itself honours the allowance from its block onwards. */
const allowedBy = (
  network: Cidr,
  height: number,
  allowed: readonly Allowance[],
): Prohibition | undefined => {
  for (const { id, rule, height: since } of allowed) {
    if (height > since) continue;
    const free = letThrough(network, id, rule.target);
    if (free !== undefined) return free;
  }
  return undefined;
};

/**
 * Says why a policy must not be enforced here. This can change after the policy was accepted: an operator may have allowed its target
 * since, and never-block lists, canary scopes and the host itself may have changed.
 */
export const prohibitionOf = (
  { rule, height, committedMs }: Pick<Entry, 'rule' | 'height' | 'committedMs'>,
  agentRules: AgentRules,
  host: HostNetwork,
  allowed: readonly Allowance[],
): Prohibition | undefined => {
  if (committedMs < agentRules.genesisMs) return EARLIER_CHAIN;
  const elsewhere = canaryProblem(rule, agentRules);
  if (elsewhere !== undefined || rule.action === 'allow') return elsewhere;
  for (const network of targetNetworks(rule.target)) {
    const ban =
      touched(network, [['never-block', agentRules.limits.neverBlock]]) ??
      allowedBy(network, height, allowed);
    if (ban !== undefined) return ban;
  }
  const local = checkProtectedAddresses(rule, host, new Set(), 1);
  return local.ok ? undefined : local.error;
};

const prohibited = (entry: Entry, why: Prohibition): Result<Verdict, Refusal> => {
  if (why.code === HOST_UNSEEN) return ok({ kind: 'held', entry, why });
  // Such a policy is not meant for this agent, and only other settings can change that.
  const isForOthers = why === EARLIER_CHAIN || why.code === NOT_CANARY;
  return isForOthers
    ? refusal(entry.id, why.code, why.reason, entry.ruleHash)
    : ok({ kind: 'barred', entry, why });
};

/** Heights begin anew with each chain, so an earlier chain's entry says nothing about a policy of this chain with the same id. */
const previousOf = (
  { id, committedMs }: VerifiedUpdate,
  { genesisMs }: AgentRules,
  situation: Situation,
): Entry | undefined => {
  const previous = situation.known(id);
  if (previous === undefined || committedMs < genesisMs) return previous;
  return previous.committedMs < genesisMs ? undefined : previous;
};

/** Decides what to do with a verified update. */
export const judge = (
  update: VerifiedUpdate,
  agentRules: AgentRules,
  situation: Situation,
  atMs: number,
): Result<Verdict, Refusal> => {
  const { limits } = agentRules;
  const { id, ruleHash, action, rule } = update;
  const previous = previousOf(update, agentRules, situation);
  const known = ok({ kind: 'known', policyId: id } as const);
  // Taking the minimum keeps a live policy from being skipped if the clock was ahead when the agent first started.
  if (update.expiresMs <= Math.min(agentRules.sinceMs, atMs)) return known;
  // Validators prove the same value at different heights and in any order, and the bus may redeliver records.
  const isSame = previous?.height === update.height;
  if (previous !== undefined && update.anchorHeight <= previous.anchorHeight) {
    if (isSame || update.anchorHeight === previous.anchorHeight) return known;
    // Another policy has taken the id since, and readers would take a refusal for the state of that one.
    if (previous.rule.action !== 'remove') return known;
    const reason = `anchor ${update.anchorHeight}, seen ${previous.anchorHeight}`;
    return refusal(id, 'proof-old', reason, ruleHash);
  }
  if (rule === undefined) return refusal(id, 'bad-rule', update.problem ?? '', ruleHash);
  const entry = entryOf(update, rule);
  if (action === 'remove' || action === 'disable') return ok({ kind: 'remove', entry });
  if (entry.expiresMs <= atMs) {
    return isSame ? known : refusal(id, 'expired', 'its time is over', ruleHash);
  }
  // A policy that has failed was admitted, and the backend may still have it. Holding it now would not take it out.
  if (isSame && desired(previous, atMs)) return ok({ kind: 'apply', entry });
  // A policy that was removed or refused for an allowance or a protected address stays so, however late another proof arrives.
  if (isSame && previous.status === 'removed') return known;
  // The policy has used up its lifetime, even if a clock that is behind says otherwise.
  if (isSame && (previous.status === 'expired' || !hasTimeLeft(previous, atMs))) return known;
  // Only an approval or a survey of the host releases a held policy, so the outcome does not depend on how late a validator is.
  if (isSame && previous.status === 'held') return known;
  // The chain has judged the evidence. The agent repeats the checks that need no evidence, with its own limits.
  const isLetThrough = situation.isLetThrough(id);
  const guarded = checkGuardrails(entry.rule, limits, {
    activePolicies: situation.active,
    policiesLastMinute: situation.lastMinute,
    spoofable: false,
  });
  const isCap = !guarded.ok && CAPS.has(guarded.error.code);
  if (!guarded.ok && !isCap) return refusal(id, guarded.error.code, guarded.error.reason, ruleHash);
  const prohibition = prohibitionOf(entry, agentRules, situation.host, situation.allowed);
  if (prohibition !== undefined) return prohibited(entry, prohibition);
  if (isLetThrough) return ok({ kind: 'apply', entry });
  const why = guarded.ok ? capOf(entry.rule, agentRules, situation) : guarded.error;
  return why === undefined ? ok({ kind: 'apply', entry }) : ok({ kind: 'held', entry, why });
};

/** Checks the caps that depend on this agent's state, which the chain does not know. */
const capOf = (
  rule: PolicyRule,
  agentRules: AgentRules,
  { host, cut, tooSoon }: Situation,
): Cap | undefined => {
  if (rule.guardrails.approval_required === true) {
    return { code: 'approval-required', reason: 'the policy itself asks for approval' };
  }
  const soon = tooSoon(rule);
  if (soon !== undefined) return soon;
  const local = checkProtectedAddresses(rule, host, cut, agentRules.peersShareMax);
  return local.ok ? undefined : local.error;
};
