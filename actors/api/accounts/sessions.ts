/** Who has logged in. Sessions live in memory: they end with the API. */
import { randomBytes } from 'node:crypto';
import type { Identity } from './identity.ts';
import { hashOf } from './tokens.ts';

const ID_BYTES = 32;
export const SESSIONS_MAX = 10_000;

export type Session = {
  readonly identity: Identity;
  /** The password hash at login; a new password ends the session. It is '' if a provider authenticated the user. */
  readonly password: string;
  readonly untilMs: number;
};

export type Sessions = {
  /** Returns the new session's secret. At the limit, the least recently used session is evicted. */
  readonly begin: (
    identity: Identity,
    password: string,
  ) => { readonly secret: string; readonly untilMs: number };
  /** Returns undefined once the session has ended. `isUse` resets its idle timeout. */
  readonly find: (secret: string, isUse: boolean) => Session | undefined;
  readonly end: (secret: string) => void;
};

type Limits = {
  /** A session expires after this long without a request. */
  readonly idleMs: number;
  /** A session expires this long after the login, even if it is in use. */
  readonly lastsMs: number;
};

/** The time of day may be set back, and the monotonic clock stands still while the machine sleeps. So an age is measured on both. */
type Moment = { readonly unixMs: number; readonly steadyMs: number };

type Kept = { readonly session: Session; readonly begun: Moment; readonly used: Moment };

export const openSessions = ({ idleMs, lastsMs }: Limits, now: () => number): Sessions => {
  const moment = (): Moment => ({ unixMs: now(), steadyMs: performance.now() });
  const ageMs = ({ unixMs, steadyMs }: Moment): number =>
    Math.max(now() - unixMs, performance.now() - steadyMs);
  /** Keyed by the hash of the secret, so that a memory dump opens no session. The most recently used session is last. */
  const sessions = new Map<string, Kept>();
  const dropOldest = (): void => {
    for (const key of sessions.keys()) {
      if (sessions.size < SESSIONS_MAX) return;
      sessions.delete(key);
    }
  };
  return {
    begin: (identity, password) => {
      dropOldest();
      const secret = randomBytes(ID_BYTES).toString('base64url');
      const begun = moment();
      const session = { identity, password, untilMs: begun.unixMs + lastsMs };
      sessions.set(hashOf(secret), { session, begun, used: begun });
      return { secret, untilMs: session.untilMs };
    },
    find: (secret, isUse) => {
      const key = hashOf(secret);
      const found = sessions.get(key);
      if (found === undefined) return undefined;
      const isOver = ageMs(found.begun) >= lastsMs || ageMs(found.used) >= idleMs;
      if (isOver || isUse) sessions.delete(key);
      if (isOver) return undefined;
      if (isUse) sessions.set(key, { ...found, used: moment() });
      return found.session;
    },
    end: (secret) => void sessions.delete(hashOf(secret)),
  };
};
