/** Sends one POST to a URL that an operator has configured. Redirects are never followed. */
import { type IncomingMessage, request as requestPlain } from 'node:http';
import { request as requestTls } from 'node:https';
import { plain } from '#proto/text.ts';
import { MASK } from '#runtime/topology/secrets.ts';
import { type Attempt, failure } from './channel.ts';

const ANSWER_MAX = 1024;
const MS_PER_S = 1000;

/** These statuses reject the message itself. Any other failure may be temporary. */
const REFUSALS: ReadonlySet<number> = new Set([400, 413, 415, 422]);

/** With these statuses, `Retry-After` says when the receiver takes messages again. */
const BUSY: ReadonlySet<number> = new Set([429, 503]);

export type Post = {
  readonly url: string;
  readonly headers: { readonly [name: string]: string };
  readonly body: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
};

const respond = ({ url, headers, body }: Post, signal: AbortSignal): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => {
    const bytes = Buffer.from(body);
    const request = url.startsWith('https:') ? requestTls : requestPlain;
    const own = { 'content-type': 'application/json', 'user-agent': 'cybermesh' };
    const all = { ...own, ...headers, 'content-length': bytes.length };
    // Messages are rare, and a kept-alive connection would only delay the exit of the process.
    request(url, { method: 'POST', headers: all, agent: false, signal }, resolve)
      .on('error', reject)
      // Without a listener such a request ends with neither an answer nor an error, whatever its signal does.
      .on('upgrade', (answer, socket) => {
        socket.destroy();
        reject(new Error(`HTTP ${answer.statusCode}`));
      })
      .end(bytes);
  });

/** Matches the parts of a URL's path and query that are long enough to be a token. */
const TOKEN = /[\w-]{12,}/g;

/** Masks tokens in a response before it is logged. Redirects and error pages quote the URL, which may be a secret. */
const shown = (text: string, url: string): string => {
  const { pathname, search } = new URL(url);
  const tokens: readonly string[] = `${pathname}${search}`.match(TOKEN) ?? [];
  return plain(tokens.reduce((rest, token) => rest.replaceAll(token, MASK), text));
};

/** Reads the beginning of an error response's body. */
const wordsOf = async (answer: IncomingMessage): Promise<string> => {
  let text = '';
  try {
    for await (const chunk of answer.setEncoding('utf8')) {
      text += chunk;
      if (text.length >= ANSWER_MAX) break;
    }
  } catch {
    // The status is already known, so a truncated body is reported as it is.
  }
  return text;
};

/** Reads and discards the body, so that the receiver does not see a broken connection. */
const finish = (answer: IncomingMessage): void => {
  answer.on('error', () => undefined).resume();
};

/** `Retry-After` is a number of seconds or a date. A date is compared with the receiver's own clock, which may differ from ours. */
const pauseIn = ({ headers }: IncomingMessage): Pick<Attempt, 'retryAfterMs'> => {
  const { 'retry-after': after = '', date = '' } = headers;
  const isSeconds = /^\d+$/.test(after);
  const retryAfterMs = isSeconds ? Number(after) * MS_PER_S : Date.parse(after) - Date.parse(date);
  return retryAfterMs > 0 ? { retryAfterMs } : {};
};

const judge = async (answer: IncomingMessage, url: string): Promise<Attempt> => {
  const { statusCode: status = 0, headers } = answer;
  if (status >= 200 && status < 300) {
    finish(answer);
    return { outcome: 'delivered', detail: `HTTP ${status}` };
  }
  if (status >= 300 && status < 400) {
    finish(answer);
    const to = shown(headers.location ?? 'another address', url);
    return {
      outcome: 'failed',
      detail: `HTTP ${status} leads to ${to}: redirects are not followed`,
    };
  }
  const words = shown(await wordsOf(answer), url);
  const detail = words === '' ? `HTTP ${status}` : `HTTP ${status}: ${words}`;
  if (BUSY.has(status)) return { outcome: 'failed', detail, ...pauseIn(answer) };
  return { outcome: REFUSALS.has(status) ? 'refused' : 'failed', detail };
};

export const post = async (what: Post): Promise<Attempt> => {
  const signal = AbortSignal.any([what.signal, AbortSignal.timeout(what.timeoutMs)]);
  try {
    return await judge(await respond(what, signal), what.url);
  } catch (fault) {
    return failure(fault, what.timeoutMs);
  }
};
