/** Follows the logins in a TCP conversation: the client's credentials, and whether the server refuses them. */
import { SPEECH } from '#proto/flow-batch.ts';
import {
  EMPTY_LOGIN,
  isKnownLogin,
  LOGIN_IN_HEADER,
  SENT_TO_LOGIN,
  UNKNOWN_LOGIN,
  UNSEEN_LOGIN,
} from '#proto/web-logins.ts';
import { type Connections, E, REFUSALS_MAX, STATE } from './conversation.ts';
import type { Segment } from './segment.ts';
import { endTranscript, transcribe } from './transcript.ts';

/** Follows a client's segment with payload. */
export const heedCredentials = (table: Connections, at: number, p: Segment): void => {
  const { words, turn } = table;
  const login = transcribe(table, at, p);
  if (p.speech === SPEECH.webRequest) {
    words[at + E.request] = p.nameHash;
    words[at + E.login] = 0;
  }
  // Some programs send the form in a separate segment after the headers.
  if (login !== 0) words[at + E.login] = login;
  // If the server's packets are not captured, a guess is recognised only by the next one that follows it.
  if (words[at + E.state] === STATE.unheard && isKnownLogin(login)) turn.refusedForm = login;
};

const LETS_IN: ReadonlySet<number> = new Set([SPEECH.webAnswer, SPEECH.webError, SPEECH.welcome]);

/** A SOCKS proxy selects a login method in two bytes and refuses in two more (RFC 1928, 3). Elsewhere two bytes mean nothing. */
const PROXY_BYTES = 2;

/** A client that has received more is reading content, which may mention failed logins. A real rejection is the whole response. */
const DENIED_BYTES_MAX = 8_192;

const isRefusal = ({ words }: Connections, at: number, p: Segment): boolean => {
  const before = words[at + E.answerBytes]!;
  if (p.speech === SPEECH.denial)
    return words[at + E.answered] === 0 && before + p.payloadBytes <= DENIED_BYTES_MAX;
  return p.speech === SPEECH.refusal && (p.payloadBytes > PROXY_BYTES || before === PROXY_BYTES);
};

/** Follows a server's segment before it is added to `answered` and `answerBytes`. `known` is the conversation's previous protocol. */
export const heedVerdict = (table: Connections, at: number, p: Segment, known: number): void => {
  const { words, turn } = table;
  const login = words[at + E.login]!;
  turn.isSentToLogin = p.nameHash === SENT_TO_LOGIN && !isKnownLogin(login);
  if (p.speech === SPEECH.webError || turn.isSentToLogin)
    turn.refusedRequest = words[at + E.request]!;
  // A redirect back to the form's own page is a rejection too.
  const isBack = p.nameHash !== 0 && p.nameHash === words[at + E.request];
  // A login in a header is left out, because the right password gets a page in response too.
  if ((p.clientHash !== 0 || isBack) && (login & LOGIN_IN_HEADER) === 0) turn.refusedForm = login;
  turn.isLetIn = login === UNKNOWN_LOGIN && p.speech === SPEECH.webAnswer && turn.succeeded;
  words[at + E.login] = 0;
  const refusals = words[at + E.refusals]!;
  const isTurnedDown = p.speech === SPEECH.error && login !== 0;
  if (isTurnedDown || isRefusal(table, at, p)) {
    // A web request without a password only gets a challenge for a password or a new ticket.
    if (login === 0 && known === SPEECH.webRequest) return;
    turn.refusedLogins = 1;
    turn.guess = isKnownLogin(login) ? login : 0;
    turn.transcript = endTranscript(table, at);
    turn.isLoginEmpty = login === EMPTY_LOGIN;
    turn.isLoginUnseen = login === UNSEEN_LOGIN;
    words[at + E.refusals] = Math.min(REFUSALS_MAX, refusals + 1);
  } else if (refusals > 0 && LETS_IN.has(p.speech)) {
    // A success cancels earlier rejections: they were typos, or a browser's first request without a password.
    turn.refusedLogins = -refusals;
    words[at + E.refusals] = 0;
  }
};
