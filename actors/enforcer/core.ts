/**
 * The enforcement agent's core. For each policy it verifies the proof, applies the guardrails, tells the backend,
 * saves the outcome and acknowledges it, in this order. A record of the bus counts as processed once the outcome and
 * its acknowledgement are on disk; after a crash before that, it is read and processed again.
 */
import { hex } from '#proto/bytes.ts';
import { type Crypto, signNothing } from '#proto/crypto.ts';
import { unreachable } from '#proto/result.ts';
import { roleBook, roleOf } from '#proto/roles.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Core } from '#runtime/actor.ts';
import { publishAgain } from '#runtime/bus/publisher.ts';
import { resumeAt } from '#runtime/bus/resuming.ts';
import { commitMark, done, subscription } from '#runtime/bus/subscription.ts';
import { ackPublisher, postAcks, published } from './acks/posting.ts';
import { NO_PACKETS } from './backends/backend.ts';
import { SILENT_MS } from './backends/regulars.ts';
import { brakeAnswered, brakeChanged, engageBrake, releaseBrake } from './brake/messages.ts';
import type { EnforcerConfig } from './config.ts';
import { newHistory } from './guardrails/admission-history.ts';
import { approved, holdUnchecked } from './guardrails/held-policies.ts';
import { agentLimits } from './guardrails/never-block.ts';
import { NO_HOST } from './guardrails/protected-addresses.ts';
import {
  batchSaved,
  fetched,
  judgeHeldForHost,
  pollUpdates,
  recognized,
  verified,
} from './policies/intake.ts';
import { outlived } from './policies/lifetimes.ts';
import {
  endProhibited,
  enforced,
  reconciled,
  surveyed,
  tellLimitations,
} from './policies/outcomes.ts';
import { listed, summary } from './policies/queries.ts';
import {
  allDesired,
  allHeld,
  archive,
  countActive,
  type Entry,
  expired,
  lapsed,
  moveToHistory,
  newRegistry,
  restartIdleTime,
} from './policies/registry.ts';
import { tellUnenforced } from './policies/unenforced.ts';
import { type Commands, type Fx, NO_CHANGES, type Self, type State } from './state.ts';

export type { Batch, Commands, Self, State } from './state.ts';

/** At most so many policies are brought into force together: more of them make each wait for the others. */
const RECORDS_MAX = 1024;

const showLevels = (state: State, fx: Fx, atMs: number): void => {
  const { registry } = state;
  tellUnenforced(state, fx, atMs);
  fx.gauge('active', countActive(registry, atMs).active);
  fx.gauge('held', allHeld(registry, atMs).length);
};

/** An agent with a wrong key still protects its host, so it is not stopped. */
const checkKey = (
  { genesis, pair }: Extract<Self, { kind: 'opened' }>,
  { key }: EnforcerConfig,
  fx: Fx,
): void => {
  if (roleOf(roleBook(genesis), pair.publicKey) === 'enforcer') return;
  const text =
    'the genesis lists no enforcer with the key of this agent: it enforces policies, but its acknowledgements are refused';
  const remedy = 'restore the key that the genesis lists, or correct the setting key';
  fx.log('error', text, { key, publicKey: hex(pair.publicKey), remedy });
};

const opened = (
  state: State,
  message: Extract<Self, { kind: 'opened' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { config, crypto } = state;
  const { genesis, committee, pair } = message;
  const { parameters } = genesis;
  state.registry = newRegistry(message.entries);
  for (const entry of message.entries) restartIdleTime(entry);
  // What has to be saved waits for the first tick. On a full disk, a write would end the agent before it has restored its firewall.
  moveToHistory(state.registry, atMs);
  state.admissions = newHistory(message.admitted, atMs);
  state.signer = { pair, instance: config.instance, crypto };
  state.host = message.host;
  tellLimitations(message.host, fx);
  checkKey(message, config, fx);
  // The mark of the consumer group is not used: records before it may be missing here, or another agent of this name
  // may have read them.
  resumeAt(state.updates, { positions: message.positions, lastRead: message.lastRead ?? [] });
  const limits = agentLimits(
    {
      ...parameters,
      activePoliciesMax: Math.min(parameters.activePoliciesMax, config.activeMax),
      // The limit of the chain is not used: it counts minutes by block headers, and two of those may fall into one minute
      // here.
      policiesPerMinuteMax: config.perMinuteMax,
    },
    [...genesis.neverBlock, ...config.neverBlock],
  );
  const { peersShareMax, canaryScopes } = config;
  const { sinceMs } = message;
  state.agentRules = {
    limits,
    peersShareMax,
    canaryScopes: new Set(canaryScopes),
    sinceMs,
    genesisMs: genesis.timeMs,
  };
  state.chain = { genesis, committee };
  const prohibited = endProhibited(state, atMs);
  const unchecked = holdUnchecked(state, fx, atMs);
  // Policies from before a restart are in force again before the first new policy is read.
  state.comparedAtMs = atMs;
  fx.io('restore', allDesired(state.registry, atMs));
  // A backend that has restored nothing yet would answer this with an empty firewall.
  if (prohibited !== undefined) fx.io('enforce', prohibited);
  if (unchecked !== undefined) fx.io('enforce', unchecked);
  judgeHeldForHost(state, fx, atMs);
  postAcks(state, message.acks, fx);
  fx.after(config.tickMs, { kind: 'tick' }, 'tick');
  compareLater(state, allDesired(state.registry, atMs), fx);
  fx.after(config.surveyMs, { kind: 'survey' }, 'survey');
  pollUpdates(state, fx);
  showLevels(state, fx, atMs);
  fx.signal({ kind: 'ready' });
};

const saved = (
  state: State,
  message: Extract<Self, { kind: 'saved' }>,
  fx: Fx,
  atMs: number,
): void => {
  for (const { partition, offset } of message.positions) done(state.updates, partition, offset);
  commitMark(state.updates, fx);
  postAcks(state, message.acks, fx);
  if (message.positions.length > 0) batchSaved(state, fx, atMs);
};

const expire = (state: State, over: readonly Entry[], fx: Fx, atMs: number): void => {
  for (const entry of over) {
    entry.status = 'expired';
    entry.endedAtMs = atMs;
  }
  if (over.length > 0) {
    state.activeTotals = undefined;
    fx.io('enforce', { ...NO_CHANGES, remove: over, sinceMs: atMs });
  }
};

const tick = (state: State, fx: Fx, atMs: number): void => {
  const { registry, lifetimes, config } = state;
  const over = [...expired(registry, atMs), ...outlived(lifetimes, registry, config.tickMs, atMs)];
  expire(state, over, fx, atMs);
  archiveEnded(state, fx, atMs);
  showLevels(state, fx, atMs);
  fx.io('look', null);
  fx.after(state.config.tickMs, { kind: 'tick' }, 'tick');
};

const archiveEnded = ({ registry }: State, fx: Fx, atMs: number): void => {
  const entries = lapsed(registry, atMs);
  for (const entry of entries) entry.endedAtMs = atMs;
  const forgotten = archive(registry, atMs);
  if (entries.length + forgotten.length > 0) {
    fx.io('save', { entries, acks: [], forgotten, positions: [], admitted: [] });
  }
};

/** A flooder looks silent while it is limited. If no reading showed that, it would count as a regular sender when its limit expires. */
const compareLater = ({ config }: State, wanted: readonly Entry[], fx: Fx): void => {
  const hasLimit = wanted.some(({ rule }) => rule.action === 'rate_limit');
  const waitMs = hasLimit ? Math.min(config.reconcileMs, SILENT_MS) : config.reconcileMs;
  fx.after(waitMs, { kind: 'reconcile' }, 'reconcile');
};

const compare = (state: State, fx: Fx, atMs: number): void => {
  // The backend still has the policies that expired since the last tick, and they would count as foreign changes.
  expire(state, expired(state.registry, atMs), fx, atMs);
  state.readBackMs = undefined;
  state.comparedAtMs = atMs;
  const wanted = allDesired(state.registry, atMs);
  fx.io('reconcile', wanted);
  compareLater(state, wanted, fx);
};

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  switch (message.kind) {
    case 'opened':
      return opened(state, message, fx, atMs);
    case 'recognized':
      return recognized(state, message.result, fx);
    case 'poll':
      return pollUpdates(state, fx);
    case 'fetched':
      return fetched(state, message.result, fx, atMs);
    case 'verified':
      return verified(state, message, fx, atMs);
    case 'enforced':
      return enforced(state, message, fx, atMs);
    case 'saved':
      return saved(state, message, fx, atMs);
    case 'publishAgain':
      return publishAgain(state.outbox, message, fx);
    case 'published':
      return published(state, message, fx);
    case 'tick':
      return tick(state, fx, atMs);
    case 'reconcile':
      return compare(state, fx, atMs);
    case 'reconciled':
      return reconciled(state, message, fx, atMs);
    case 'brakeChanged':
      brakeChanged(state, message, fx);
      return compare(state, fx, atMs);
    case 'brake':
      return engageBrake(message, fx);
    case 'release':
      return releaseBrake(message, fx);
    case 'brakeAnswered':
      return brakeAnswered(message, fx);
    case 'approved':
      return approved(state, message, fx, atMs);
    case 'survey':
      fx.io('survey', null);
      return fx.after(state.config.surveyMs, { kind: 'survey' }, 'survey');
    case 'surveyed':
      surveyed(state, message.host, fx, atMs);
      return judgeHeldForHost(state, fx, atMs);
    case 'list':
      return listed(state, message, fx, atMs);
    case 'summary':
      return summary(state, message, fx, atMs);
    default:
      return unreachable(message);
  }
};

export const createCore = (crypto: Crypto): Core<EnforcerConfig, State, Self, Commands> => ({
  init: (config) => ({
    config,
    crypto,
    updates: subscription({
      topic: TOPICS.policyUpdates,
      group: `enforcer-${config.instance}`,
      maxRecords: RECORDS_MAX,
    }),
    fetchedBatches: [],
    fetchedCount: 0,
    unsavedPolicies: [],
    activeTotals: undefined,
    registry: newRegistry([]),
    refused: new Map(),
    unenforced: undefined,
    lifetimes: new Map(),
    admissions: newHistory([], 0),
    outbox: ackPublisher(config),
    agentRules: undefined,
    chain: undefined,
    signer: undefined,
    host: NO_HOST,
    coverage: 1,
    packets: NO_PACKETS,
    brake: undefined,
    approved: new Map(),
    fault: undefined,
    comparedAtMs: 0,
    comparingMs: 0,
    readBackMs: undefined,
    repaired: false,
    draining: false,
  }),
  standIns: { 'pair.sign': signNothing, 'signer.pair.sign': signNothing },
  start: (_state, fx) => fx.io('open', null),
  step,
  drain: (state, fx) => {
    // Records that were received but not decided yet are read again after the next start.
    state.draining = true;
    postAcks(state, [], fx);
  },
});
