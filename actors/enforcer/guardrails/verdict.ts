/**
 * Decides whether this agent enforces a policy whose proof is valid. It considers what it already knows of the policy,
 * its own limits, and the host that it protects.
 */

import { HARMS_CLIENTS, HOST_UNSEEN, NOT_CANARY } from '#proto/ack-codes.ts';
import type { Cidr } from '#proto/ip.ts';
import {
  checkGuardrails,
  type GuardrailLimits,
  type PolicyRule,
  targetNetworks,
  touched,
} from '#proto/policy.ts';
import { ok, type Result } from '#proto/result.ts';
import { type Entry, inForce } from '../policies/registry.ts';
import { type Refusal, refusal, type VerifiedUpdate } from '../proof/verification.ts';
import {
  type CutOffPeers,
  checkProtectedAddresses,
  type HostNetwork,
} from './protected-addresses.ts';

export type AgentRules = {
  readonly limits: GuardrailLimits;
  /** 0..1: of the peers seen lately, so many may be cut off. */
  readonly peersShareMax: number;
  /** Of policies for canaries those of these scopes are previous here. */
  readonly canaryScopes: ReadonlySet<string>;
  /** When this agent began, Unix ms. */
  readonly sinceMs: number;
};

/** What the agent remembers and counts when it judges. */
export type Situation = {
  /** What was previous for the policy last. */
  readonly known: (policyId: string) => Entry | undefined;
  readonly active: number;
  readonly lastMinute: number;
  /** Why a policy comes too soon after others, by its own rule. */
  readonly tooSoon: (rule: PolicyRule) => Cap | undefined;
  /** In force already, or let through by a person: no cap speaks against it. */
  readonly isLetThrough: (policyId: string) => boolean;
  readonly host: HostNetwork;
  readonly cut: CutOffPeers;
  /** What operators let through. */
  readonly allowed: readonly Entry[];
};

export type Verdict =
  | { readonly kind: 'apply'; readonly entry: Entry }
  | { readonly kind: 'remove'; readonly entry: Entry }
  /** Beyond what the agent does by itself, or before it has seen its host. */
  | { readonly kind: 'held'; readonly entry: Entry; readonly why: Cap }
  /**
   * The same policy from another validator, or read again, or over before this agent began: nothing to do, nothing to say.
   */
  | { readonly kind: 'known'; readonly policyId: string };

/** What a person may lift for one policy; everything else nobody may. */
export type Cap = { readonly code: string; readonly reason: string };

/** What nobody may lift. */
type Prohibition = { readonly code: string; readonly reason: string };

const CAPS: ReadonlySet<string> = new Set(['too-many-active', 'too-many-a-minute']);

const entryOf = (update: VerifiedUpdate, rule: PolicyRule): Entry => {
  const { id, ruleHash, height, committedMs, expiresMs, anomaly } = update;
  const { anchorHeight, anchorHash } = update;
  // One literal, with no copies on the way: there is one of it for each policy.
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
    status: 'pending',
    reason: '',
    appliedAtMs: 0,
    endedAtMs: 0,
    turn: 0,
  };
};

/** A trial is for those who were chosen for it. */
const canaryProblem = (
  { guardrails, target: { scope } }: PolicyRule,
  { canaryScopes }: AgentRules,
): Prohibition | undefined => {
  if (guardrails.canary_scope !== true) return undefined;
  if (scope !== undefined && canaryScopes.has(scope)) return undefined;
  const here = canaryScopes.size === 0 ? 'of nothing' : `of ${[...canaryScopes].join(', ')}`;
  return { code: NOT_CANARY, reason: `for canaries of ${scope}; this agent is one ${here}` };
};

/** The chain itself keeps to an allow from its block on: only what is older can touch it. */
const allowedBy = (
  network: Cidr,
  height: number,
  allowed: readonly Entry[],
): Prohibition | undefined => {
  for (const { id, rule, height: since } of allowed) {
    if (height > since) continue;
    const free = touched(network, [['allowed', targetNetworks(rule.target)]]);
    if (free !== undefined) return { ...free, reason: `${free.reason}, which ${id} lets through` };
  }
  return undefined;
};

/**
 * Why a policy that was previous once is not any more: an operator may have let its target through since; never-block lists,
 * canary scopes and the host itself may have changed.
 */
export const prohibitionOf = (
  { rule, height }: Pick<Entry, 'rule' | 'height'>,
  agentRules: AgentRules,
  host: HostNetwork,
  allowed: readonly Entry[],
): Prohibition | undefined => {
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

/** What is proven to a verdict. */
export const judge = (
  update: VerifiedUpdate,
  agentRules: AgentRules,
  situation: Situation,
  atMs: number,
): Result<Verdict, Refusal> => {
  const { limits } = agentRules;
  const { id, ruleHash, action, rule } = update;
  const previous = situation.known(id);
  const known = ok({ kind: 'known', policyId: id } as const);
  // A clock that was ahead when the agent began hides nothing that is in force.
  if (update.expiresMs <= Math.min(agentRules.sinceMs, atMs)) return known;
  // Validators prove one value at different heights, in any order, and the bus gives records again.
  const isSame = previous?.height === update.height;
  if (previous !== undefined && update.anchorHeight <= previous.anchorHeight) {
    if (isSame || update.anchorHeight === previous.anchorHeight) return known;
    const reason = `anchor ${update.anchorHeight}, seen ${previous.anchorHeight}`;
    return refusal(id, 'proof-old', reason, ruleHash);
  }
  if (rule === undefined) return refusal(id, 'bad-rule', update.problem ?? '', ruleHash);
  const entry = entryOf(update, rule);
  if (action === 'remove' || action === 'disable') return ok({ kind: 'remove', entry });
  if (entry.expiresMs <= atMs) {
    return isSame ? known : refusal(id, 'expired', 'its time is over', ruleHash);
  }
  if (isSame && inForce(previous)) return ok({ kind: 'apply', entry });
  // What was taken out for an allowance or a protected address stays out, however late another proof of it comes.
  if (isSame && previous.status === 'removed') return known;
  // It has had its lifetime, though a clock that is behind does not show that.
  if (isSame && previous.status === 'expired') return known;
  const isTakenBack = previous?.status === 'held' && previous.reason.startsWith(HARMS_CLIENTS);
  if (isTakenBack && isSame && !situation.isLetThrough(id)) return known;
  // The chain has judged the evidence; the agent repeats what needs no evidence, with its own limits.
  const isLetThrough = situation.isLetThrough(id);
  const guarded = checkGuardrails(entry.rule, limits, {
    activePolicies: situation.active,
    policiesLastMinute: situation.lastMinute,
    spoofable: false,
  });
  const isCap = !guarded.ok && CAPS.has(guarded.error.code);
  if (!guarded.ok && !isCap) return refusal(id, guarded.error.code, guarded.error.reason, ruleHash);
  const prohibition = prohibitionOf(entry, agentRules, situation.host, situation.allowed);
  if (prohibition?.code === HOST_UNSEEN) return ok({ kind: 'held', entry, why: prohibition });
  if (prohibition !== undefined) return refusal(id, prohibition.code, prohibition.reason, ruleHash);
  if (isLetThrough) return ok({ kind: 'apply', entry });
  const why = guarded.ok ? capOf(entry.rule, agentRules, situation) : guarded.error;
  return why === undefined ? ok({ kind: 'apply', entry }) : ok({ kind: 'held', entry, why });
};

/** Of the caps that the chain cannot know. */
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
