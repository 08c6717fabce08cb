/**
 * Nonces that several ingest processes of one validator share in Redis. The first process that sees
 * a nonce writes it, with the position of its record, and Redis forgets it after the same time as
 * the chain. While Redis cannot be reached, each process relies on its own memory and on the chain,
 * and writes what it has admitted when Redis is back.
 */
import { evictionCheck, explainRedis, openRedis, type RedisLink } from '#native/redis.ts';
import type { IoPort } from '#runtime/actor.ts';
import type { IngestConfig } from './config.ts';
import type { SeenNonce } from './nonces.ts';
import type { NonceClaim, Self } from './state.ts';

/** A batch of records waits no longer than this for Redis. */
const DEADLINE_MS = 500;
/** At most this many claims wait while Redis is unreachable. Beyond that, the oldest are dropped. */
const LATE_MAX = 100_000;
const LATE_BATCH = 1_000;
/** How long after a refusal the waiting claims are offered again. */
const RETRY_MS = 1_000;
const EVICTS =
  'Redis evicts keys when it is full, and those nonces are no longer shared: set its maxmemory-policy to noeviction';

export type SharedNonces = {
  /**
   * For each claim, what another process has seen of its nonce. It is null for the first claim, and
   * while Redis cannot be reached. The promise never rejects.
   */
  claim(claims: readonly (NonceClaim | null)[]): Promise<readonly (SeenNonce | null)[]>;
  close(): void;
};

type Late = { readonly claim: NonceClaim; readonly untilMs: number };

const textOf = ({ contentHash, place }: NonceClaim): string =>
  JSON.stringify({ contentHash, place });

const parsed = (text: string | null): SeenNonce | null =>
  text === null ? null : (JSON.parse(text) as SeenNonce);

/** Sends SET NX PX for all claims, and reads those that existed already. */
const setAll = (
  link: RedisLink,
  prefix: string,
  claims: readonly NonceClaim[],
): Promise<readonly (SeenNonce | null)[]> =>
  link.run(async (redis) => {
    const set = await Promise.all(
      claims.map((claim) =>
        redis.set(`${prefix}${claim.key}`, textOf(claim), {
          condition: 'NX',
          expiration: { type: 'PX', value: claim.ttlMs },
        }),
      ),
    );
    return await Promise.all(
      claims.map(async (claim, at) =>
        set[at] === null ? parsed(await redis.get(`${prefix}${claim.key}`)) : null,
      ),
    );
  });

const NOBODY: SharedNonces = {
  claim: () => Promise.resolve([]),
  close: () => undefined,
};

/** Keeps the claims that Redis did not take until it does, but only the newest LATE_MAX of them. */
const lateOf = (port: IoPort<Self>) => {
  let late: Late[] = [];
  let telling = false;
  const tellAll = async (set: (claims: NonceClaim[]) => Promise<unknown>): Promise<void> => {
    while (late.length > 0) {
      const nowMs = port.now();
      const some = late.slice(0, LATE_BATCH);
      const valid = some
        .filter(({ untilMs }) => untilMs > nowMs)
        .map(({ claim, untilMs }) => ({ ...claim, ttlMs: Math.ceil(untilMs - nowMs) }));
      await set(valid);
      late = late.slice(some.length);
    }
  };
  return {
    keep: (claims: readonly NonceClaim[]): void => {
      const nowMs = port.now();
      for (const claim of claims) late.push({ claim, untilMs: nowMs + claim.ttlMs });
      if (late.length <= LATE_MAX) return;
      port.emit('shared_nonces_forgotten', late.length - LATE_MAX);
      late = late.slice(-LATE_MAX);
    },
    /** Whether claims wait and nothing is writing them at the moment. */
    waits: (): boolean => late.length > 0 && !telling,
    /** Whether a waiting claim has not expired. Without one, catching up writes nothing, and so does not show that Redis works. */
    hasValid: (): boolean => late.some(({ untilMs }) => untilMs > port.now()),
    /** Resolves to the number of claims that were waiting. */
    tell: async (set: (claims: NonceClaim[]) => Promise<unknown>): Promise<number> => {
      const told = late.length;
      telling = true;
      try {
        await tellAll(set);
      } finally {
        telling = false;
      }
      return told;
    },
  };
};

/** Connects to Redis. Without the setting `redis`, returns a stand-in that shares nothing. */
export const openSharedNonces = async (
  config: IngestConfig,
  port: IoPort<Self>,
): Promise<SharedNonces> => {
  if (config.redis === undefined) return NOBODY;
  const { url } = config.redis;
  const prefix = `nonce:${config.name}:`;
  const late = lateOf(port);
  let said = '';
  let retry: NodeJS.Timeout | undefined;

  const failed = (fault: unknown): void => {
    port.emit('shared_nonces_failures', 1);
    const reason = explainRedis(fault, url);
    if (reason !== said) port.log('warn', 'nonces are not shared through Redis now', { reason });
    said = reason;
    // A Redis that is loading, full or read-only keeps the connection, so nothing tells us when it accepts writes again.
    retry ??= setTimeout(() => {
      retry = undefined;
      if (link.isUp() && late.waits() && late.hasValid()) catchUp().catch(failed);
    }, RETRY_MS).unref();
  };
  const catchUp = async (): Promise<void> => {
    const told = await late.tell((claims) => setAll(link, prefix, claims));
    said = '';
    port.log('info', 'nonces are shared through Redis', { told });
  };
  const checkEviction = evictionCheck((policy) => port.log('warn', EVICTS, { policy }));
  const link = await openRedis(config.redis, DEADLINE_MS, {
    onUp: () => {
      port.gauge('redis_connected', 1);
      void checkEviction(link);
      catchUp().catch(failed);
    },
    onDown: (reason) => {
      port.gauge('redis_connected', 0);
      port.log('warn', 'Redis is unreachable: this process uses only its own nonces', { reason });
    },
  });
  port.gauge('redis_connected', 0);
  return {
    claim: async (claims) => {
      const asked = claims.filter((one) => one !== null);
      if (asked.length === 0) return [];
      try {
        if (!link.isUp()) throw new Error('Redis is away');
        const seen = [...(await setAll(link, prefix, asked))];
        // Claims are left over if Redis was reachable but rejected writes, because it was full or read-only.
        if (late.waits()) catchUp().catch(failed);
        return claims.map((one) => (one === null ? null : (seen.shift() ?? null)));
      } catch (fault) {
        if (link.isUp()) failed(fault);
        late.keep(asked);
        return [];
      }
    },
    close: () => {
      clearTimeout(retry);
      link.close();
    },
  };
};
