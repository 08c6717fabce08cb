/** The interface of a notification channel, and helpers that the channels share. */
import { readSecretText } from '#native/secret-text.ts';
import type { Notice } from '../notice.ts';
import type { Outcome } from '../state.ts';

/** `detail` is for people: what came back, or what is wrong and what to do. */
export type Attempt = {
  readonly outcome: Outcome;
  readonly detail: string;
  /** The pause that the receiver asks for, if it does. */
  readonly retryAfterMs?: number;
  /** The recipients to try again later, without holding up other messages. */
  readonly deferred?: readonly string[];
};

/** Never rejects. `signal` ends an attempt early. `only` names the recipients that an earlier attempt has deferred. */
export type Send = (
  notice: Notice,
  signal: AbortSignal,
  only?: readonly string[],
) => Promise<Attempt>;

/** Where messages come from, as the receiver sees it. */
export type Sender = { readonly node: string; readonly now: () => number };

/** The lines of a file that holds secrets. It is read for each message, so new ones need no restart. */
export const linesIn = (setting: string, file: string): readonly string[] =>
  readSecretText(setting, file).split('\n');

export const secretIn = (setting: string, file: string): string => {
  const line = linesIn(setting, file)[0]!.trim();
  if (line === '') throw new Error(`${setting}: the first line of ${file} is empty`);
  return line;
};

const REMEDIES: { readonly [code: string]: string } = {
  ECONNREFUSED: 'nobody listens there',
  ECONNRESET: 'the connection was cut',
  EPIPE: 'the connection was cut',
  ENOTFOUND: 'the name of the host is not known',
  EAI_AGAIN: 'the name of the host cannot be looked up now',
  EHOSTUNREACH: 'there is no route to the host',
  ENETUNREACH: 'there is no route to the host',
  EMSGSIZE: 'the message is too large for UDP there',
};

/** What OpenSSL says, amid its source locations, of an answer in plain text. */
const NOT_TLS = 'wrong version number';

const wordsOf = (fault: Error): string => {
  // If a host has several addresses and all fail, the error itself has no message.
  if (fault instanceof AggregateError) return fault.errors.map(wordsOf).join('; ');
  const { message } = fault;
  return message.includes(NOT_TLS) ? 'the server does not begin with TLS on this port' : message;
};

/** Converts an exception into a failed attempt. The text never includes the URL, which may be a secret. */
export const failure = (fault: unknown, timeoutMs: number): Attempt => {
  const { code = '', name } = fault as NodeJS.ErrnoException;
  const isLate = name === 'TimeoutError' || name === 'AbortError';
  const reason = isLate ? `no answer within ${timeoutMs} ms` : wordsOf(fault as Error);
  const remedy = REMEDIES[code];
  return { outcome: 'failed', detail: remedy === undefined ? reason : `${remedy} (${code})` };
};
