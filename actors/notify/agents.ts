/** Tracks the agents' acknowledgements of policies, and detects silent agents. */

import { HARMS_CLIENTS, holderOf, isOfBadCopy, NOT_CANARY, NOT_REMOVED } from '#proto/ack-codes.ts';
import { hex } from '#proto/bytes.ts';
import { plain } from '#proto/text.ts';
import type { PolicyAckEvent } from '#proto/wire/ack.ts';
import { type News, raise, settle } from './matters.ts';
import { type Agent, type Awaited, bound, drop, keep, type State } from './state.ts';

const AGENTS_MAX = 10_000;
const AWAITED_MAX = 10_000;

/** Codes that need no notification: the policy was for other agents, had expired, or its target is allowed. */
const NO_NEWS: ReadonlySet<string> = new Set([NOT_CANARY, 'expired', 'allowed']);

/** Two agents may share a key, and then differ by their names. */
const keyOf = ({ producerId, controllerInstance }: PolicyAckEvent): string =>
  `${hex(producerId).slice(0, 16)} ${plain(controllerInstance)}`;

const isOfRemoval = ({ reason }: PolicyAckEvent): boolean => reason.startsWith(NOT_REMOVED);

const newsOf = (event: PolicyAckEvent, name: string): News => {
  const { policyId, errorCode: code } = event;
  const policy = plain(policyId, 128);
  const reason = plain(event.reason);
  const facts = { agent: name, code: plain(code, 64), policy, reason };
  const why = `${facts.code}: ${reason}`;
  const about = { facts, policy, sign: code };
  if (isOfRemoval(event)) {
    const text = `agent ${name} may still enforce the removed policy ${policy} (${why})`;
    return { ...about, kind: 'agent-refuses', severity: 7, text };
  }
  if (code === HARMS_CLIENTS) {
    const text = `agent ${name} has taken policy ${policy} back (${why})`;
    return { ...about, kind: 'policy-taken-back', severity: 8, text };
  }
  const holder = holderOf(code);
  if (holder === 'approval' || holder === 'host') {
    const until = holder === 'host' ? 'it can see its host' : 'it is approved';
    const text = `agent ${name} holds policy ${policy} until ${until} (${why})`;
    return { ...about, kind: 'policy-held', severity: 6, text };
  }
  // The agent may well enforce the policy, from a good copy.
  const does = isOfBadCopy(code, event.reason) ? 'has refused a message about' : 'does not enforce';
  const text = `agent ${name} ${does} policy ${policy} (${why})`;
  return { ...about, kind: 'agent-refuses', severity: 7, text };
};

const awaitedOf = ({ kept }: State, policyId: string): Awaited =>
  kept.awaited.get(policyId) ?? { heardMs: 0, busMs: 0, answeredBy: [], isChecked: false };

/**
 * Evicts the oldest entry, but neither the first nor the last policy that waits for its check. The first is checked soonest, and in a
 * flood none would otherwise be kept for `silentMs`. The last shows every agent that has fallen silent since.
 */
const makeRoom = (state: State): void => {
  const { awaited } = state.kept;
  if (awaited.size <= AWAITED_MAX) return;
  const waiting: string[] = [];
  for (const [id, { heardMs, isChecked }] of awaited) {
    if (heardMs === 0 || isChecked) return drop(state, 'awaited', id);
    waiting.push(id);
    if (waiting.length === 3) return drop(state, 'awaited', waiting[1]!);
  }
};

const keepAwaited = (state: State, policyId: string, policy: Awaited): void => {
  keep(state, 'awaited', policyId, policy);
  makeRoom(state);
};

/** In a backlog an old acknowledgement is read after newer policies, so the times on the bus must agree. */
const hasSpokenSince = ({ heardMs, busMs = Infinity }: Agent, policy: Awaited): boolean =>
  heardMs >= policy.heardMs && busMs >= policy.busMs;

export const acknowledged = (
  state: State,
  event: PolicyAckEvent,
  busMs: number,
  atMs: number,
): void => {
  const key = keyOf(event);
  const name = plain(event.controllerInstance) || key.trim();
  // Partitions are read in any order, so this may not be the agent's newest acknowledgement.
  const newestMs = Math.max(busMs, state.kept.agents.get(key)?.busMs ?? 0);
  const agent = { name, heardMs: atMs, busMs: newestMs, isSilent: false };
  // The agent moves to the end, so that the limit evicts the one that has been unheard for longest.
  state.kept.agents.delete(key);
  keep(state, 'agents', key, agent);
  bound(state, 'agents', AGENTS_MAX);
  settle(state, `silent/${key}`, `agent ${name} answers again`, atMs);
  const policy = awaitedOf(state, event.policyId);
  // The agent is listed only if its times do not show the answer, so that a large fleet is not saved with every policy.
  const isEvident = policy.heardMs > 0 && hasSpokenSince(agent, policy);
  if (!isEvident && !policy.isChecked && !policy.answeredBy.includes(key)) {
    policy.answeredBy.push(key);
    keepAwaited(state, event.policyId, policy);
  }
  if (event.result === 'applied' || NO_NEWS.has(event.errorCode)) return;
  const news = newsOf(event, name);
  const group = isOfRemoval(event) ? `${news.facts.code}/removal` : news.facts.code;
  raise(state, `${news.kind}/${key}/${group}`, news, atMs);
};

/** Registers a policy that every agent must acknowledge. */
export const expected = (state: State, policyId: string, busMs: number, atMs: number): void => {
  const policy = awaitedOf(state, policyId);
  if (policy.heardMs === 0) keepAwaited(state, policyId, { ...policy, heardMs: atMs, busMs });
};

/** The time begins anew with a restart, because an agent of the same node was down too. */
const isOwed = ({ heardMs, isChecked }: Awaited, state: State): boolean =>
  heardMs > 0 &&
  !isChecked &&
  state.caughtUpMs.policyAcks - Math.max(heardMs, state.openedMs) >= state.config.silentMs;

/** An agent is silent if it has not acknowledged a policy in time, nor any other since. Each policy is checked once. */
export const watchAgents = (state: State, atMs: number): void => {
  const { config, kept } = state;
  for (const [id, policy] of kept.awaited) {
    if (!isOwed(policy, state)) continue;
    const answeredBy = new Set(policy.answeredBy);
    for (const [key, agent] of kept.agents) {
      const hasAnswered = answeredBy.has(key) || hasSpokenSince(agent, policy);
      if (agent.isSilent || hasAnswered) continue;
      keep(state, 'agents', key, { ...agent, isSilent: true });
      const text = `agent ${agent.name} has not answered for ${Math.round(config.silentMs / 1000)} s: what it protects may be open`;
      const news = { kind: 'agent-silent', severity: 9, text, sign: 'silent' } as const;
      raise(state, `silent/${key}`, { ...news, facts: { agent: agent.name } }, atMs);
    }
    keep(state, 'awaited', id, { ...policy, answeredBy: [], isChecked: true });
  }
};
