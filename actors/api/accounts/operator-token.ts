/**
 * Authorises changes by the operator's token. A web page cannot make them: it knows no token, browsers send none automatically, and
 * a request with one needs a CORS preflight, which this server refuses.
 */

import { createHash, timingSafeEqual } from 'node:crypto';
import { type NamedFile, readWithMode } from '#native/named-read.ts';
import { cannotBeRead, shownFile } from '#proto/secret-file.ts';
import { textOf } from '#proto/text.ts';
import { quoted } from '#runtime/cli/shell-words.ts';
import { type Problem, problem } from '../http/problem.ts';

const TOKEN = /^[\x21-\x7e]{32,512}$/;
const BEARER = /^Bearer +([\x21-\x7e]{1,1024})$/i;
const OTHERS = 0o077;
const MINUTE_MS = 60_000;
/** Limits per minute. Each attempt costs a file read and a log line. */
export const FAILURES_MAX = 10;
export const WRITES_MAX = 30;

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

/** Throws an error that names the setting and the remedy, but never the token. */
export const readToken = (file: string): string => {
  const remedy = (name: string): string =>
    `make one with: (umask 077; openssl rand -hex 32 > ${quoted(name)})`;
  const fault = (why: string): Error =>
    new Error(`operatorTokenFile ${file} ${why}; ${remedy(file)}`);
  let read: NamedFile;
  try {
    read = readWithMode(file);
  } catch (cause) {
    const name = shownFile(file) === file ? file : 'operator.token';
    throw new Error(`operatorTokenFile ${cannotBeRead(file, cause)}; ${remedy(name)}`);
  }
  const text = textOf(read.bytes).trim();
  if ((read.mode & OTHERS) !== 0) throw fault('can be read by others than its owner (chmod 600)');
  if (!TOKEN.test(text)) throw fault('holds no token of 32 to 512 printable characters');
  return text;
};

/** Allows at most `max` calls in any minute. */
const limiter = (max: number, now: () => number) => {
  const times: number[] = [];
  return (): boolean => {
    const atMs = now();
    // The clock may have been set back.
    while (times.length > 0 && Math.abs(atMs - times[0]!) >= MINUTE_MS) times.shift();
    if (times.length >= max) return false;
    times.push(atMs);
    return true;
  };
};

/** Returns undefined if the request is authorised, and otherwise the problem to respond with. */
export type Authority = (
  authorization: string | undefined,
  isWrite?: boolean,
) => Problem | undefined;

const CLOSED: Authority = () =>
  problem(
    'forbidden',
    'this API is read-only: set api.operatorTokenFile, or use `node runtime panic` on the machine',
  );

/** Reads the file and returns the token's hash, so that replacing or removing the token takes effect without a restart. */
const standing = (file: string, say: (fault: string) => void): Buffer | undefined => {
  try {
    return digest(readToken(file));
  } catch (fault) {
    say((fault as Error).message);
    return undefined;
  }
};

/**
 * Wrong tokens have a separate rate limit, so that they cannot lock out the holder of the right one. Throws if the file is unusable at
 * startup. If it becomes unusable later, the fault is passed to `say` and every token is refused.
 */
export const authorityOf = (
  file: string | undefined,
  now: () => number,
  say: (fault: string) => void,
): Authority => {
  if (file === undefined) return CLOSED;
  readToken(file);
  const mayFail = limiter(FAILURES_MAX, now);
  const mayWrite = limiter(WRITES_MAX, now);
  const tooMany = problem('too-many-requests', 'too many attempts in a minute; wait for the next');
  return (authorization, isWrite = true) => {
    const [, shown = ''] = BEARER.exec(authorization ?? '') ?? [];
    const expected = standing(file, say);
    if (expected === undefined) {
      return problem('forbidden', 'the token file cannot be used; the log of the node says why');
    }
    if (!timingSafeEqual(digest(shown), expected)) {
      if (!mayFail()) return tooMany;
      const detail = 'send the header Authorization: Bearer <the token of api.operatorTokenFile>';
      return problem('unauthorized', detail);
    }
    return !isWrite || mayWrite() ? undefined : tooMany;
  };
};
