/**
 * The projector reads one validator's chain in batches and writes them to SQL, resuming at the height that
 * SQL has. It pulls, so a slow or unreachable database stalls nothing: the blocks wait in the chain.
 *
 * If several projectors share a database, only the lease holder writes. The others compare the chain with the
 * blocks in SQL, and one of them takes over when the lease expires.
 */
import { unreachable } from '#proto/result.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { type Answered, at, type Core } from '#runtime/actor.ts';
import { subscription } from '#runtime/bus/subscription.ts';
import { executor } from '../executor/protocol.ts';
import { acksFailed, acksSaved, askAckEnds, onAckEnds, onAcks, pollAcks } from './acks.ts';
import type { PersistenceConfig } from './config.ts';
import type { Commands, Fx, Self, Standing, State } from './state.ts';

const READ_WAIT_MS = 2000;
/** SQL may lag the chain by this time, so that the blocks committed meanwhile are written in one transaction. */
const GATHER_MS = 500;
const READ_MARGIN_MS = 5000;
const READ_BYTES_MAX = 8 << 20;
const RETRY_FIRST_MS = 100;
const RETRY_LAST_MS = 10_000;
const STATE_DEADLINE_MS = 2000;
/** How long a projector without the lease waits for more blocks to appear in SQL. */
const COMPARE_MS = 1000;
/** The number of renewals in each lease period. */
const RENEWALS = 3;

/** The number of blocks that are not in SQL yet, based on the last known head. */
const lagOf = ({ head, height }: State): number => Math.max(0, head - Math.max(0, height));

const WAITS = 'waits for its database; the log says why';

const isAvailable = ({ connected, hasLeaseFailed }: State): boolean => connected && !hasLeaseFailed;

/** Until the database has opened, `waitFor` says what happens. */
const roleOf = (state: State): string => {
  if (state.height < 0) return '';
  if (!isAvailable(state)) return WAITS;
  return state.holds ? 'writes' : 'compares';
};

const showLevels = (state: State, fx: Fx): void => {
  fx.gauge('height', Math.max(0, state.height));
  fx.gauge('lag', lagOf(state));
  fx.gauge('connected', isAvailable(state) ? 1 : 0);
  fx.gauge('holds_lease', state.holds ? 1 : 0);
  const role = roleOf(state);
  if (role === state.role) return;
  fx.signal({ kind: 'fact', name: 'projector', value: role });
  // The text form of `status` leaves the role out, and lists limitations.
  fx.signal({ kind: 'fact', name: 'limitations', value: role === WAITS ? WAITS : '' });
  state.role = role;
};

/** Shows in the node's status what the projector waits for. '' clears it. */
const waitFor = (what: string, fx: Fx): void =>
  fx.signal({ kind: 'fact', name: 'waits_for', value: what });

/**
 * A chain that is behind SQL is either catching up, or was restored from a backup and makes other blocks than those in SQL. Only
 * comparing its newest block tells which.
 */
const isHeadUnmatched = ({ head, height, matched }: State): boolean =>
  head < height && head > matched;

/** Unless `checked` is set, a read begins with the newest block in SQL, to compare its hash again. */
const nextHeight = (state: State): number => {
  if (isHeadUnmatched(state)) return state.head;
  return state.checked ? state.height + 1 : Math.max(1, state.height);
};

const readNext = (state: State, fx: Fx): void => {
  if (state.isDoubted) state.checked = state.height === 0;
  state.isDoubted = false;
  state.pending = 'read';
  fx.ask(
    state.source,
    {
      kind: 'read',
      fromHeight: nextHeight(state),
      maxBlocks: state.config.blocksMax,
      maxBytes: READ_BYTES_MAX,
      waitMs: READ_WAIT_MS,
      // The first read checks that the database belongs to this chain, so it does not wait to collect blocks.
      gatherMs: state.drainTo < 0 && state.checked ? GATHER_MS : 0,
    },
    { kind: 'read' },
    READ_WAIT_MS + READ_MARGIN_MS,
  );
};

const again = (state: State, fx: Fx): void => {
  const pauseMs = Math.min(RETRY_FIRST_MS * 2 ** state.failures, RETRY_LAST_MS);
  state.failures = Math.min(state.failures + 1, 16);
  fx.after(pauseMs, { kind: 'retry' }, 'retry');
};

const retry = (state: State, fx: Fx): void => {
  if (state.pending === 'open') return fx.io('open', null);
  if (state.pending === 'read') return readNext(state, fx);
  return hand(state, state.pending, fx);
};

const hand = (state: State, blocks: Uint8Array, fx: Fx): void =>
  state.holds ? fx.io('project', blocks) : fx.io('compare', blocks);

const leaseLater = (state: State, fx: Fx): void =>
  fx.after(state.config.leaseMs / RENEWALS, { kind: 'leaseDue' }, 'lease');

const opened = (state: State, message: Extract<Self, { kind: 'opened' }>, fx: Fx): void => {
  state.height = message.height;
  state.validators = message.validators;
  state.checked = message.height === 0;
  state.connected = true;
  state.failures = 0;
  fx.log('info', 'SQL projection open', { height: message.height });
  fx.signal({ kind: 'ready' });
  waitFor('', fx);
  stand(state, message, fx);
  if (isDrained(state)) return fx.stop('normal');
  readNext(state, fx);
};

/** Switches between writing and comparing, according to the lease. Work in progress continues in either case. */
const stand = (state: State, standing: Standing, fx: Fx): void => {
  const held = state.holds;
  if (held && !standing.holds) fencedOut(state, fx);
  state.holds = standing.holds;
  state.hasLeaseFailed = false;
  leaseLater(state, fx);
  showLevels(state, fx);
  if (!standing.holds || held || isDrained(state)) return;
  // On an idle chain no write would reveal that SQL has lost blocks.
  state.isDoubted ||= standing.height < state.height;
  followValidators(state, fx);
  state.lacksAcks ||= !standing.hasAcks;
  state.ackOffsets = standing.ackOffsets;
  if (state.unsavedAcks.length > 0) return fx.io('acks', state.unsavedAcks);
  pollAcks(state, fx);
};

const fencedOut = (state: State, fx: Fx): void => {
  state.holds = false;
  fx.emit('fenced', 1);
  const cause = 'another node has taken the SQL lease, or the database was restored';
  fx.log('warn', `${cause}: this node only compares until it has the lease again`);
};

/** The lease was lost before the current batch was written. The new holder writes it, and this projector compares it. */
const onFenced = (state: State, fx: Fx): void => {
  if (state.holds) fencedOut(state, fx);
  state.connected = true;
  showLevels(state, fx);
  if (isDrained(state)) return fx.stop('normal');
  readNext(state, fx);
};

/** Continues after the last compared block, with a pause if SQL has no more blocks yet. */
const compared = (state: State, message: Extract<Self, { kind: 'compared' }>, fx: Fx): void => {
  state.checked ||= message.height >= state.height;
  state.height = Math.max(state.height, message.height);
  state.matched = Math.max(state.matched, message.height);
  state.connected = true;
  state.failures = 0;
  showLevels(state, fx);
  if (message.all) return readNext(state, fx);
  state.pending = 'read';
  fx.after(COMPARE_MS, { kind: 'retry' }, 'retry');
};

/** Updates the validator rows from the newest state. */
const followValidators = (state: State, fx: Fx): void => {
  state.lacksValidators = false;
  for (const id of state.validators) {
    const question = { kind: 'state', key: `validators/${id}`, height: 0 } as const;
    fx.ask(state.source, question, { kind: 'validator', id }, STATE_DEADLINE_MS);
  }
};

const onValidator = (state: State, message: Extract<Self, { kind: 'validator' }>, fx: Fx): void => {
  const { result, id } = message;
  state.lacksValidators ||= !result.ok;
  if (!state.holds || !result.ok || !result.value.found) return;
  const { value, height } = result.value;
  fx.io('validator', { id, value, height });
};

const leaseKept = (state: State, hasFailed: boolean, fx: Fx): void => {
  state.hasLeaseFailed = hasFailed;
  showLevels(state, fx);
  leaseLater(state, fx);
  if (state.lacksValidators && state.holds && !hasFailed) followValidators(state, fx);
};

const read = (state: State, result: Answered<typeof executor, 'read'>, fx: Fx): void => {
  if (!result.ok) return again(state, fx);
  const isToMatch = isHeadUnmatched(state);
  state.head = result.value.head;
  showLevels(state, fx);
  if (isToMatch) return fx.io('compare', result.value.blocks);
  const { head } = result.value;
  if (head < state.height || (head === state.height && state.checked)) return readNext(state, fx);
  state.pending = result.value.blocks;
  hand(state, result.value.blocks, fx);
};

const projected = (state: State, message: Extract<Self, { kind: 'projected' }>, fx: Fx): void => {
  // The executor answers a read at a damaged block with no blocks, after the whole wait. That says nothing about the height of SQL.
  if (message.height === 0) return readNext(state, fx);
  fx.emit('blocks', message.height - state.height);
  fx.emit('project_seconds', message.seconds);
  state.height = message.height;
  state.checked = true;
  state.connected = true;
  state.failures = 0;
  showLevels(state, fx);
  if (isDrained(state)) return fx.stop('normal');
  // The validator rows are updated only once SQL has caught up, not for every block.
  if (state.height >= state.head) followValidators(state, fx);
  readNext(state, fx);
};

const setBack = (state: State, height: number, fx: Fx): void => {
  const text = 'SQL has lost blocks: they are written again from the chain';
  fx.log('warn', text, { height, before: state.height });
  state.height = height;
  state.checked = height === 0;
  state.connected = true;
  state.lacksAcks = true;
  showLevels(state, fx);
  readNext(state, fx);
};

/** Rewriting the newest block reveals missing blocks. Missing acknowledgements cannot be detected, so all are read again. */
const rewound = (state: State, fx: Fx): void => {
  fx.log('warn', 'SQL is back at an earlier state: what it lacks is written again');
  state.isDoubted = true;
  state.lacksAcks = true;
};

/** A projector without the lease has nothing to write, so it counts as drained. */
const isDrained = ({ drainTo, height, holds }: State): boolean =>
  drainTo >= 0 && ((height >= 0 && !holds) || Math.max(0, height) >= drainTo);

/** Writes the blocks up to the current head. Later blocks stay in the chain, as do all if the database is unavailable. */
const drain = (state: State, fx: Fx): void => {
  if (state.height >= 0 && !state.holds) return fx.stop('normal');
  fx.ask(state.source, { kind: 'head' }, { kind: 'drainTo' }, STATE_DEADLINE_MS);
};

const onDrainTo = (state: State, result: Answered<typeof executor, 'head'>, fx: Fx): void => {
  state.drainTo = result.ok ? result.value.height : 0;
  if (isDrained(state) || state.failures > 0) fx.stop('normal');
};

/** Raises an alarm and halts, whether this projector writes or only compares. */
const diverged = (message: Extract<Self, { kind: 'diverged' }>, fx: Fx): void => {
  const { height, reason } = message;
  const text = `SQL differs from the chain at height ${height}`;
  fx.emit('divergences', 1);
  const advice =
    height === 0
      ? 'SQL holds another chain: correct database.url, or replace that chain with rebuild-sql --force'
      : 'SQL holds another block than the chain: run rebuild-sql';
  fx.log('error', advice, { height, reason });
  fx.signal({ kind: 'notice', topic: 'alarm', text });
  fx.stop('halt', text);
};

const unavailable = (state: State, reason: string, fx: Fx): void => {
  state.connected = false;
  showLevels(state, fx);
  fx.emit('unavailable', 1);
  fx.log('warn', 'the SQL database is not available; it will catch up from the chain', { reason });
  if (state.drainTo >= 0) return fx.stop('normal');
  again(state, fx);
};

const step = (state: State, message: Self, fx: Fx): void => {
  switch (message.kind) {
    case 'opened':
      return opened(state, message, fx);
    case 'lease':
      return stand(state, message, fx);
    case 'leaseKept':
      return leaseKept(state, message.hasFailed === true, fx);
    case 'leaseDue':
      return fx.io('lease', null);
    case 'fenced':
      return onFenced(state, fx);
    case 'compared':
      return compared(state, message, fx);
    case 'unavailable':
      return unavailable(state, message.reason, fx);
    case 'retry':
      return retry(state, fx);
    case 'read':
      return read(state, message.result, fx);
    case 'projected':
      return projected(state, message, fx);
    case 'setBack':
      return setBack(state, message.height, fx);
    case 'rewound':
      return rewound(state, fx);
    case 'diverged':
      return diverged(message, fx);
    case 'validator':
      return onValidator(state, message, fx);
    case 'validatorsFailed':
      state.lacksValidators = true;
      return;
    case 'drainTo':
      return onDrainTo(state, message.result, fx);
    case 'acks':
      return onAcks(state, message.result, fx);
    case 'pollAcks':
      return pollAcks(state, fx);
    case 'askAckEnds':
      return askAckEnds(state, fx);
    case 'ackEnds':
      return onAckEnds(state, message.result, fx);
    case 'acksSaved':
      return acksSaved(state, message, fx);
    case 'acksFailed':
      return acksFailed(state, fx);
    case 'acksAgain':
      if (state.holds) fx.io('acks', state.unsavedAcks);
      return;
    case 'status':
      return fx.reply(message.replyTo, {
        height: Math.max(0, state.height),
        lag: lagOf(state),
        connected: state.connected,
      });
    default:
      return unreachable(message);
  }
};

export const core: Core<PersistenceConfig, State, Self, Commands> = {
  init: (config) => ({
    config,
    source: at(executor, config.from),
    acks: subscription({ topic: TOPICS.policyAcks, group: 'persistence' }),
    validators: [],
    lacksValidators: false,
    unsavedAcks: [],
    ackFailures: 0,
    lacksAcks: false,
    ackOffsets: undefined,
    height: -1,
    head: 0,
    checked: false,
    matched: 0,
    isDoubted: false,
    connected: false,
    holds: false,
    hasLeaseFailed: false,
    role: '',
    failures: 0,
    drainTo: -1,
    pending: 'open',
  }),
  start: (_state, fx) => {
    waitFor('its database', fx);
    fx.io('open', null);
  },
  step,
  drain,
};
