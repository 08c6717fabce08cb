/**
 * Records what other actors report, in order, and answers when it is on disk. While the disk is not writable, entries wait here
 * without blocking anybody, because the emergency brake must work on a full disk too.
 */
import { unreachable } from '#proto/result.ts';
import type { Core, Effects, MessagesTo, ReplyTo } from '#runtime/actor.ts';
import type { AuditConfig } from './config.ts';
import { type Deed, type Entry, entryOf, partsOf } from './entry.ts';
import {
  type Heads,
  type HeadsCommands,
  type HeadsSelf,
  isOfHeads,
  newHeads,
  stepHeads,
} from './heads.ts';
import type { Letter } from './inbox.ts';
import type { Surplus } from './log-file.ts';
import { type audit, auditing, DROPPED, INTERRUPTED } from './protocol.ts';

type FromOthers = MessagesTo<typeof audit>;

export type Self =
  | FromOthers
  | HeadsSelf
  | {
      readonly kind: 'opened';
      readonly node: string;
      /** The public key that signs, hex. */
      readonly key: string;
      readonly lastSeq: number;
      /** The length of the partial line that a crash left behind. */
      readonly tornBytes: number;
    }
  /** `head` is the new head of the log, as a signed line. */
  | { readonly kind: 'written'; readonly surplus: Surplus | undefined; readonly head: string }
  | { readonly kind: 'refused'; readonly detail: string }
  | { readonly kind: 'retry' }
  /** Time to see what commands have left in the inbox. */
  | { readonly kind: 'look' }
  | { readonly kind: 'minute' }
  | { readonly kind: 'posted'; readonly letters: readonly Letter[] };

export type Commands = HeadsCommands & {
  open: null;
  write: { readonly entries: readonly Entry[] };
  /** Deletes the files of the log that have only entries up to this one. */
  forget: { readonly upToSeq: number };
  /** Reads the inbox, and delivers each file only once. */
  look: null;
  /** Deletes inbox files whose entries are in the log. */
  discard: { readonly letters: readonly string[] };
};

type Waiting = {
  readonly deed: Deed;
  readonly replyTo?: ReplyTo<{ readonly seq: number }>;
  /** Once this entry is written, the entries up to this sequence number may be deleted. */
  readonly forgets?: number;
  /** The inbox file that the entry came from. */
  readonly letter?: string;
};

export type State = {
  readonly config: AuditConfig;
  node: string;
  /** Undefined until the log is open. */
  heads: Heads | undefined;
  lastSeq: number;
  waiting: Waiting[];
  /** The entries that are being written. */
  writing: readonly Waiting[];
  /** Entries for which there was no room since the last one that was written. */
  lostCount: number;
  fault: string;
  /** The refusals and failures of the current minute. Those above the limit are only counted. */
  refusals: { count: number; last: string; sinceMs: number };
  /** The logins and logouts of the current minute by account, with the address of the last one. */
  readonly logins: Map<string, { readonly count: number; readonly from: string }>;
  isOpen: boolean;
  isPausing: boolean;
  isEnding: boolean;
};

type Fx = Effects<Self, Commands>;

const WRITTEN_TOGETHER_MAX = 256;
/** While no write has failed, at least this many entries can wait, so that a small `waitingMax` loses nothing of a burst. */
const BURST_MAX = 4096;
const RETRY_MS = 1000;
const LOOK_MS = 1000;
const MINUTE_MS = 60_000;
/** How many refusals and failures per minute get their own entry. */
const REFUSALS_MAX = 100;
/** How many logins and logouts of one account per minute get their own entry. */
const LOGINS_MAX = 10;
/** The actions that succeed without a role that may change something. */
const LOGINS: ReadonlySet<string> = new Set([
  'POST /login',
  'POST /logout',
  'GET /login/oidc/callback',
]);

/** Creates an entry about the log itself. */
const own = (action: string, atMs: number, about: Partial<Deed> = {}): Deed => ({
  ...{ atMs, who: 'audit', role: '', via: 'node', from: '', action, target: '' },
  ...{ outcome: 'done', reason: '', request: '', ...about },
});

const write = (state: State, fx: Fx, atMs: number): void => {
  if (!state.isOpen || state.isPausing || state.writing.length > 0) return;
  // Record the loss only when the disk is writable again. An entry for each retry would grow the queue without bound.
  if (state.lostCount > 0 && state.fault === '') {
    const reason = `${state.lostCount} entries are missing here: the disk was not writable, and too many were waiting`;
    state.waiting.push({ deed: own('audit.lose', atMs, { outcome: 'failed', reason }) });
    state.lostCount = 0;
  }
  if (state.waiting.length === 0) {
    if (state.isEnding) fx.stop('normal');
    return;
  }
  state.writing = state.waiting.splice(0, WRITTEN_TOGETHER_MAX);
  const entries = state.writing.map(({ deed }, k) =>
    entryOf(deed, state.lastSeq + k + 1, state.node),
  );
  fx.io('write', { entries });
};

/** Limits refusals, failures and logins, so that a flood of them cannot push other entries out of the log. */
const isLeftOut = ({ refusals, logins }: State, deed: Deed, atMs: number): boolean => {
  const { action, outcome, reason, who, from } = deed;
  if (outcome === 'done' && LOGINS.has(action)) {
    const count = (logins.get(who)?.count ?? 0) + 1;
    logins.set(who, { count, from });
    return count > LOGINS_MAX;
  }
  if (outcome === 'done' || reason.startsWith(INTERRUPTED)) return false;
  refusals.count++;
  if (refusals.count <= REFUSALS_MAX) return false;
  refusals.last = `${who} from ${from}`;
  refusals.sinceMs ||= atMs;
  return true;
};

const tellLeftOut = (state: State, atMs: number): void => {
  for (const [target, { count, from }] of state.logins) {
    if (count <= LOGINS_MAX) continue;
    const reason = `${count - LOGINS_MAX} more logins and logouts within a minute, the last one from ${from}`;
    state.waiting.push({ deed: own('audit.omit', atMs, { target, reason }) });
  }
  state.logins.clear();
  const { count, last, sinceMs } = state.refusals;
  state.refusals = { count: 0, last: '', sinceMs: 0 };
  if (sinceMs === 0) return;
  const reason = `${count - REFUSALS_MAX} more were refused or failed within a minute, the last one by ${last}`;
  state.waiting.push({ deed: own('audit.omit', atMs, { outcome: 'refused', reason }) });
};

/** Only the last part of a long action answers the sender, or lets its inbox file go. */
const enqueue = (state: State, waiting: Waiting): void => {
  const parts = partsOf(waiting.deed);
  for (const deed of parts.slice(0, -1)) state.waiting.push({ deed });
  state.waiting.push({ ...waiting, deed: parts.at(-1)! });
};

const take = (state: State, waiting: Waiting, fx: Fx, atMs: number): void => {
  if (isLeftOut(state, waiting.deed, atMs)) {
    if (waiting.replyTo !== undefined) fx.reply(waiting.replyTo, { seq: 0 });
    return;
  }
  if (
    state.waiting.length >= Math.max(state.config.waitingMax, state.fault === '' ? BURST_MAX : 0)
  ) {
    state.lostCount++;
    fx.emit('lost', 1);
    if (waiting.replyTo !== undefined) fx.reply(waiting.replyTo, { seq: DROPPED });
  } else enqueue(state, waiting);
  write(state, fx, atMs);
  fx.gauge('waiting', state.waiting.length);
};

const written = (
  state: State,
  { surplus, head }: Extract<Self, { readonly kind: 'written' }>,
  fx: Fx,
  atMs: number,
): void => {
  state.heads!.line = head;
  if (state.fault !== '') fx.log('info', 'the audit log is written again');
  state.fault = '';
  for (const { replyTo, forgets } of state.writing) {
    state.lastSeq++;
    if (replyTo !== undefined) fx.reply(replyTo, { seq: state.lastSeq });
    if (forgets !== undefined) fx.io('forget', { upToSeq: forgets });
  }
  const letters = state.writing.flatMap(({ letter }) => letter ?? []);
  if (letters.length > 0) fx.io('discard', { letters });
  fx.emit('entries', state.writing.length);
  const isTold = [...state.writing, ...state.waiting].some((one) => one.forgets === surplus?.seq);
  state.writing = [];
  if (surplus !== undefined && !isTold) {
    const target = `1-${surplus.seq} ${surplus.hash}`;
    const reason = 'the log has reached its limit of files; these entries are deleted';
    const deed = own('audit.forget', atMs, { target, reason });
    state.waiting.push({ deed, forgets: surplus.seq });
  }
  write(state, fx, atMs);
  fx.gauge('waiting', state.waiting.length);
};

/** Logs a failed write and retries it later, so that no action is blocked by the disk. */
const refused = (state: State, detail: string, fx: Fx): void => {
  if (state.fault === '') {
    fx.log('error', 'the audit log cannot be written: entries wait in memory', { detail });
  }
  state.fault = detail;
  state.waiting = [...state.writing, ...state.waiting];
  state.writing = [];
  fx.gauge('waiting', state.waiting.length);
  if (state.isEnding) return fx.stop('normal');
  state.isPausing = true;
  fx.after(RETRY_MS, { kind: 'retry' }, 'retry');
};

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  if (isOfHeads(message)) return stepHeads(state.heads!, message, fx);
  switch (message.kind) {
    case 'opened': {
      state.node = message.node;
      state.lastSeq = message.lastSeq;
      state.isOpen = true;
      state.heads = newHeads(message.key);
      stepHeads(state.heads, { kind: 'listen' }, fx);
      fx.every(state.config.headMs, { kind: 'give' }, 'give');
      const { tornBytes } = message;
      const reason = tornBytes > 0 ? `a crash had left ${tornBytes} bytes of a line` : '';
      state.waiting.unshift({ deed: own('audit.open', atMs, { reason }) });
      write(state, fx, atMs);
      fx.io('look', null);
      fx.every(LOOK_MS, { kind: 'look' }, 'look');
      fx.every(MINUTE_MS, { kind: 'minute' }, 'minute');
      fx.register(auditing);
      return fx.signal({ kind: 'ready' });
    }
    case 'record': {
      const { kind: _, replyTo, ...deed } = message;
      return take(state, { deed, replyTo }, fx, atMs);
    }
    case 'written':
      return written(state, message, fx, atMs);
    case 'refused':
      return refused(state, message.detail, fx);
    case 'look':
      // While the disk is not writable, the files stay in the inbox.
      if (state.waiting.length === 0 && state.fault === '') fx.io('look', null);
      return;
    case 'minute':
      tellLeftOut(state, atMs);
      return write(state, fx, atMs);
    case 'posted':
      for (const { name, deed } of message.letters) enqueue(state, { deed, letter: name });
      return write(state, fx, atMs);
    case 'retry':
      state.isPausing = false;
      return write(state, fx, atMs);
    default:
      return unreachable(message);
  }
};

export const core: Core<AuditConfig, State, Self, Commands> = {
  init: (config) => ({
    ...{
      config,
      node: '',
      heads: undefined,
      lastSeq: 0,
      waiting: [],
      writing: [],
      lostCount: 0,
      fault: '',
    },
    refusals: { count: 0, last: '', sinceMs: 0 },
    logins: new Map(),
    ...{ isOpen: false, isPausing: false, isEnding: false },
  }),
  start: (_state, fx) => fx.io('open', null),
  step,
  drain: (state, fx, atMs) => {
    tellLeftOut(state, atMs);
    state.isEnding = true;
    state.isPausing = false;
    state.waiting.push({ deed: own('audit.close', atMs) });
    write(state, fx, atMs);
  },
};
