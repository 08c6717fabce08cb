/**
 * Checks passwords so that they cannot be guessed, and their owner cannot be locked out. Failures count against the address that
 * they come from, and a browser that has logged in before has its own allowance.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { normalizeIP } from '@fastify/rate-limit';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ProblemError } from '../http/conventions.ts';
import type { User } from './file.ts';
import { isPassword, NOBODY } from './passwords.ts';
import { hashOf } from './tokens.ts';

const MINUTE_MS = 60_000;
export const WRONG_MAX = 10;
const WAITING_MAX = 32;
const DEVICE_BYTES = 16;
const SEAL_KEY_BYTES = 32;

/**
 * Runs one password check at a time, because each briefly takes a core and 32 MiB, and its thread pool also writes to the disk.
 * Preferred checks go first. The result is undefined if the queue is full.
 */
const oneAtATime = () => {
  const waiting: (() => void)[] = [];
  const preferred: (() => void)[] = [];
  let isBusy = false;
  return async <T>(isPreferred: boolean, work: () => Promise<T>): Promise<T | undefined> => {
    const line = isPreferred ? preferred : waiting;
    if (isBusy) {
      if (line.length >= WAITING_MAX) return undefined;
      await new Promise<void>((resolve) => line.push(resolve));
    }
    isBusy = true;
    try {
      return await work();
    } finally {
      const next = preferred.shift() ?? waiting.shift();
      if (next === undefined) isBusy = false;
      else next();
    }
  };
};

export type Shown = {
  readonly user: User | undefined;
  readonly password: string;
  /** The secret that a browser was given when it logged in. */
  readonly device: string | undefined;
};

export type PasswordCheck = {
  /** Throws a problem for the client after too many wrong passwords. */
  readonly isRight: (request: FastifyRequest, shown: Shown) => Promise<boolean>;
  /** Creates the secret for a browser that has just logged in. */
  readonly newDevice: (user: string) => string;
};

declare module 'fastify' {
  interface FastifyRequest {
    /** The rate limit key that a wrong password counts against, if it is not the client's address. */
    allowanceOf?: string;
  }
}

/** `app` must have the rate limit plugin registered. */
export const checkPasswords = (app: FastifyInstance): PasswordCheck => {
  // Secrets are sealed instead of stored, because a script that logs in often would push the browsers out of a bounded table.
  const sealKey = randomBytes(SEAL_KEY_BYTES);
  const sealed = (id: string, user: string): string =>
    `${id}.${createHmac('sha256', sealKey).update(`${id}.${user}`).digest('base64url')}`;
  const count = app.createRateLimit({
    max: WRONG_MAX,
    timeWindow: MINUTE_MS,
    keyGenerator: (request) => request.allowanceOf ?? normalizeIP(request.ip),
  });
  const inTurn = oneAtATime();
  return {
    isRight: async (request, { user, password, device = '' }) => {
      const key = hashOf(device);
      const [id = ''] = device.split('.');
      // Hashes are compared, so that the time tells nothing about the right seal.
      const isKnown = key === hashOf(sealed(id, user?.name ?? '')) && user !== undefined;
      if (isKnown) request.allowanceOf = `device ${key}`;
      // Count the attempt before checking it, or concurrent attempts would all pass the limit. A right password is refunded.
      const taken = await count(request);
      if (!taken.isAllowed && taken.isExceeded) {
        throw new ProblemError('too-many-requests', 'too many wrong passwords; wait for a minute');
      }
      const isRight = await inTurn(isKnown, () => isPassword(password, user?.password ?? NOBODY));
      if (isRight !== false) await count(request, { refund: true });
      if (isRight === undefined) {
        throw new ProblemError('unavailable', 'too many logins are in progress; try again');
      }
      return isRight && user !== undefined;
    },
    newDevice: (user) => sealed(randomBytes(DEVICE_BYTES).toString('base64url'), user),
  };
};
