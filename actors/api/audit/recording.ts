/**
 * Passes calls on to the audit log. A client gets its response once the call is recorded, or when that takes too long, because a log
 * that cannot be written must not block the emergency brake.
 */
import type { Answered, Effects, Listing } from '#runtime/actor.ts';
import { withoutSecrets } from '#runtime/topology/secrets.ts';
import { type audit, type auditing, DROPPED, type Via } from '../../audit/protocol.ts';
import { isOfSession } from '../accounts/identity.ts';
import type { ApiCall } from './calls.ts';

const PREFIX = '/api/v1';
const RECORD_MS = 1000;
/** A question that expires in the mailbox of a busy or suspended audit actor is never read, so it has to outlast the client's wait. */
const QUESTION_MS = 7 * 86_400_000;
/**
 * An actor can have only 4096 open questions, and the brake needs one. Beyond this many, changes wait for their turn, and the questions
 * about other calls expire with the client's wait.
 */
const LASTING_MAX = 1024;
const RETRY_MS = 1000;
/** How many calls are buffered while the audit actor is absent. On a node without one, the oldest are simply dropped. */
const KEPT_MAX = 256;
/** Changes are buffered apart, so that refusals cannot push them out. Beyond this, their notes wait for the API's next start. */
const KEPT_CHANGES_MAX = 4096;
/** More than the log keeps of any text, and at three bytes for each character less than a message can carry. */
const TEXT_CHARACTERS_MAX = 10_000;

type Called = { readonly kind: 'called'; readonly id: number; readonly call: ApiCall };
export type RecordingSelf =
  | Called
  | { readonly kind: 'auditors'; readonly listing: Listing<typeof auditing> }
  | (Omit<Called, 'kind'> & {
      readonly kind: 'recorded';
      readonly result: Answered<typeof audit, 'record'>;
    })
  | { readonly kind: 'recordLate'; readonly id: number; readonly requestId: string }
  | { readonly kind: 'recordAgain' };

const KINDS: ReadonlySet<string> = new Set([
  'called',
  'auditors',
  'recorded',
  'recordLate',
  'recordAgain',
]);
export const isRecording = (message: { readonly kind: string }): message is RecordingSelf =>
  KINDS.has(message.kind);

export type RecordingCommands = {
  recorded: { readonly id: number };
  removeNote: { readonly note: string };
};

export type Recording = {
  auditor: Listing<typeof auditing>[number] | undefined;
  /** The calls that wait for the audit actor. Changes are those with a note. */
  readonly kept: { readonly changes: Called[]; readonly others: Called[] };
  /** The calls whose questions are open. */
  readonly asked: Set<number>;
};

export const newRecording = (): Recording => ({
  auditor: undefined,
  kept: { changes: [], others: [] },
  asked: new Set(),
});

type Fx = Effects<RecordingSelf, RecordingCommands>;

const viaOf = ({ identity }: ApiCall): Via => (isOfSession(identity) ? 'page' : 'api');

/** Shortens a text from a request's body. Secrets are masked first, because one that is cut may no longer be recognised. */
const fitted = (text: string): string =>
  text.length > TEXT_CHARACTERS_MAX ? withoutSecrets(text).slice(0, TEXT_CHARACTERS_MAX) : text;

const deedOf = (call: ApiCall) => {
  const { atMs, identity, address, method, route, path, outcome, reason, requestId } = call;
  const short = (url: string): string => (url.startsWith(PREFIX) ? url.slice(PREFIX.length) : url);
  const target = [short(path), ...(call.targets ?? [])].join(' ');
  return {
    ...({ kind: 'record', atMs, who: identity?.name ?? '', role: identity?.role ?? '' } as const),
    ...{ via: viaOf(call), from: address, action: `${method} ${short(route)}`.trim() },
    ...{ target: fitted(target), outcome, reason: fitted(reason), request: requestId },
  };
};

const keep = ({ kept }: Recording, id: number, call: ApiCall): void => {
  const [alike, max] =
    call.note === undefined ? [kept.others, KEPT_MAX] : [kept.changes, KEPT_CHANGES_MAX];
  alike.push({ kind: 'called', id, call });
  if (alike.length > max) alike.shift();
};

const record = (state: Recording, { id, call }: Omit<Called, 'kind'>, fx: Fx): void => {
  const hasRoom = state.asked.size < LASTING_MAX;
  if (state.auditor !== undefined && (hasRoom || call.note === undefined)) {
    const ms = hasRoom ? QUESTION_MS : RECORD_MS;
    state.asked.add(id);
    fx.ask(state.auditor, deedOf(call), { kind: 'recorded', id, call }, ms);
    return fx.after(RECORD_MS, { kind: 'recordLate', id, requestId: call.requestId });
  }
  keep(state, id, call);
  fx.io('recorded', { id });
};

const recordKept = (state: Recording, fx: Fx): void => {
  const all = [...state.kept.changes.splice(0), ...state.kept.others.splice(0)];
  for (const one of all.sort((a, b) => a.id - b.id)) record(state, one, fx);
};

/** Gives the place of a question that has ended to the oldest change that waits. */
const recordNext = (state: Recording, fx: Fx): void => {
  if (state.auditor === undefined || state.asked.size >= LASTING_MAX) return;
  const next = state.kept.changes.shift();
  if (next !== undefined) record(state, next, fx);
};

export const stepRecording = (state: Recording, message: RecordingSelf, fx: Fx): void => {
  switch (message.kind) {
    case 'called':
      return record(state, message, fx);
    case 'auditors':
      state.auditor = message.listing[0];
      if (state.auditor !== undefined) recordKept(state, fx);
      return;
    case 'recorded': {
      const { id, call, result } = message;
      state.asked.delete(id);
      const isInLog = result.ok && result.value.seq !== DROPPED;
      if (isInLog && call.note !== undefined) fx.io('removeNote', { note: call.note });
      fx.io('recorded', { id });
      if (result.ok) return recordNext(state, fx);
      fx.log('warn', 'a call is not in the audit log yet', {
        requestId: call.requestId,
        why: result.error,
      });
      // After a timeout, the entry may be waiting for the disk in the audit actor. After any other failure, it has not arrived.
      if (result.error === 'timeout') return recordNext(state, fx);
      keep(state, id, call);
      return fx.after(RETRY_MS, { kind: 'recordAgain' }, 'record-again');
    }
    case 'recordLate': {
      const { id, requestId } = message;
      if (!state.asked.has(id)) return;
      fx.log('warn', 'a call is not in the audit log yet', { requestId, why: 'timeout' });
      return fx.io('recorded', { id });
    }
    case 'recordAgain':
      return recordKept(state, fx);
  }
};
