/**
 * Mirrors the state of anomalies into Redis for other programs: a hash and a timeline entry for each anomaly, and hourly counts. The
 * local store remains authoritative. It lists what Redis does not have yet, so Redis catches up after an outage, and is refilled if
 * it has lost writes.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { evictionCheck, explainRedis, openRedis, type RedisLink } from '#native/redis.ts';
import type { Store } from '#native/store.ts';
import type { IoPort } from '#runtime/actor.ts';
import type { RedisSettings } from './config.ts';
import type { Anomaly } from './lifecycle.ts';
import { STATES } from './protocol.ts';
import type { Self } from './state.ts';

/** Local tables for the anomalies that Redis lacks, and for the mark that identifies the Redis with all the others. */
export const MIRROR_MIGRATION = `
  CREATE TABLE mirror_due (id TEXT PRIMARY KEY, version INTEGER NOT NULL);
  CREATE TABLE mirror_mark (id INTEGER PRIMARY KEY CHECK (id = 1), value TEXT NOT NULL);`;

export const KEYS = {
  anomaly: (id: string): string => `anomaly:${id}`,
  /** A sorted set of ids, scored by the time (Unix ms) of their transition into this state. */
  timeline: (state: string): string => `anomaly:timeline:${state}`,
  /** A hash from each hour (`2026-01-31T05`, UTC) to the number of anomalies that entered this state in that hour. */
  hourly: (state: string): string => `anomaly:hourly:${state}`,
  /** This key distinguishes a filled Redis from an empty one. */
  mark: 'anomaly:mirror',
  /** Counts the batches written. A snapshot or a lagging replica has the mark, but a lower count. */
  batches: 'anomaly:mirror:batches',
} as const;

const BATCH = 500;
/** A refill searches this many anomalies at a time, because the whole history would block the thread for many seconds. */
const SEARCH_ROWS = 2_000;
const HOUR_MS = 3_600_000;
const DEADLINE_MS = 5_000;
const RETRY_MS = 5_000;

const hourOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, 13);

type Due = { readonly id: string; readonly version: number; readonly body: string };

const queriesOf = (store: Store) => ({
  due: store.statement<[string]>(
    'INSERT INTO mirror_due VALUES (?, 1) ON CONFLICT (id) DO UPDATE SET version = version + 1',
  ),
  lastRow: store.statement<[], { readonly row: number | null }>(
    'SELECT max(rowid) AS row FROM anomalies',
  ),
  dueSince: store.statement<[afterRow: number, lastRow: number, sinceMs: number]>(
    `INSERT INTO mirror_due SELECT id, 1 FROM anomalies
     WHERE rowid > ? AND rowid <= ? AND coalesce(body ->> '$.transitions[#-1].atMs', at_ms) > ?
     ON CONFLICT (id) DO UPDATE SET version = version + 1`,
  ),
  next: store.statement<[number], Due>(
    `SELECT due.id, due.version, a.body FROM mirror_due due JOIN anomalies a ON a.id = due.id
     ORDER BY due.rowid LIMIT ?`,
  ),
  done: store.statement<[string, number]>('DELETE FROM mirror_due WHERE id = ? AND version = ?'),
  // Counting a long backlog would read all of it. Rows are only deleted from the first batch, so the later ones have no gaps.
  count: store.statement<[], { readonly n: number }>(
    `SELECT coalesce(
       (SELECT max(rowid) FROM mirror_due) + ${BATCH}
         - (SELECT rowid FROM mirror_due ORDER BY rowid LIMIT 1 OFFSET ${BATCH - 1}),
       (SELECT count(*) FROM mirror_due)) AS n`,
  ),
  mark: store.statement<[], { readonly value: string }>('SELECT value FROM mirror_mark'),
  dropMark: store.statement<[]>('DELETE FROM mirror_mark'),
  setMark: store.statement<[string]>('INSERT OR REPLACE INTO mirror_mark VALUES (1, ?)'),
});

type Mirror = {
  readonly store: Store;
  readonly queries: ReturnType<typeof queriesOf>;
  readonly link: RedisLink;
  readonly retainMs: number;
  readonly port: IoPort<Self>;
  /** Aborts a refill when the mirror closes. */
  readonly signal: AbortSignal;
};

/**
 * Redis keeps only what is newer than this time. The local store keeps everything. It is the last millisecond of an hour, because the
 * hourly counts are computed from the timelines, which therefore need whole hours.
 */
const horizonOf = ({ port, retainMs }: Mirror): number =>
  Math.max(0, Math.floor((port.now() - retainMs) / HOUR_MS) * HOUR_MS - 1);

const retained = (mirror: Mirror, { transitions }: Anomaly): Anomaly['transitions'] =>
  transitions.filter(({ atMs }) => atMs > horizonOf(mirror));

type Mark = { readonly mark: string; readonly batches: number; readonly retainMs: number };

/** The stored value is our mark, the count of batches, and the retention that they were written with. Earlier releases stored fewer parts. */
const markIn = (mirror: Mirror): Mark => {
  const [mark = '', batches = 0, retainMs = mirror.retainMs] =
    mirror.queries.mark.get()?.value.split(' ') ?? [];
  return { mark, batches: Number(batches), retainMs: Number(retainMs) };
};

const keepMark = ({ queries, retainMs }: Mirror, mark: string, batches: number): void =>
  void queries.setMark.run(`${mark} ${batches} ${retainMs}`);

/** Queues all anomalies that Redis should hold, and those that it holds from a longer retention, which writing them removes. */
const refill = async (mirror: Mirror): Promise<void> => {
  const { queries, link, port, signal } = mirror;
  const mark = randomUUID();
  // This comes first, or the whole history would be queued at each attempt while Redis refuses writes.
  await link.run((redis) => redis.set(KEYS.mark, mark));
  const sinceMs = Math.min(horizonOf(mirror), port.now() - markIn(mirror).retainMs);
  const lastRow = queries.lastRow.get()?.row ?? 0;
  for (let row = 0; row < lastRow; row += SEARCH_ROWS) {
    if (row > 0) await setImmediate(undefined, { signal });
    queries.dueSince.run(row, row + SEARCH_ROWS, sinceMs);
  }
  // The marks differ until here, so a refill that was cut short is repeated.
  keepMark(mirror, mark, 0);
};

/** A Redis that lacks our mark or some of our batches is filled again, as is one that was filled for another retention. */
const checkMark = async (mirror: Mirror): Promise<void> => {
  const ours = markIn(mirror);
  const [mark, batches] = await mirror.link.run((redis) =>
    Promise.all([redis.get(KEYS.mark), redis.get(KEYS.batches)]),
  );
  const isWhole = mark === ours.mark && Number(batches) >= ours.batches;
  if (!isWhole || ours.retainMs !== mirror.retainMs) await refill(mirror);
};

/** The mark is not compared, or the nodes that share a Redis would fill it in turns. */
const checkBatches = async (mirror: Mirror): Promise<void> => {
  const batches = await mirror.link.run((redis) => redis.get(KEYS.batches));
  if (Number(batches) < markIn(mirror).batches) await refill(mirror);
};

/** Evicted keys leave no trace in the mark, so the operator is told beforehand. */
const EVICTS =
  'Redis evicts keys when it is full, and those stay missing: set its maxmemory-policy to noeviction';

/** Writes the anomalies in one idempotent Redis transaction. */
const writeAnomalies = (mirror: Mirror, anomalies: readonly Anomaly[]) =>
  mirror.link.run((redis) => {
    const multi = redis.multi();
    for (const one of anomalies) {
      const key = KEYS.anomaly(one.id);
      multi.hSet(key, {
        state: one.state,
        raw_score: String(one.confidence),
        transitions: JSON.stringify(one.transitions),
        type: one.type,
        source: one.source,
        src_ip: one.srcIp,
        dst_ip: one.dstIp,
        severity: String(one.severity),
        height: String(one.height),
      });
      multi.pExpireAt(key, (one.transitions.at(-1)?.atMs ?? one.detectedAtMs) + mirror.retainMs);
      for (const { state, atMs } of retained(mirror, one)) {
        multi.zAdd(KEYS.timeline(state), { score: atMs, value: one.id });
      }
    }
    return multi.exec();
  });

/** The hourly counts are computed from the timelines, so a retry counts nothing twice. */
const writeHours = async (mirror: Mirror, anomalies: readonly Anomaly[]): Promise<void> => {
  const touched = new Map<string, { readonly state: string; readonly atMs: number }>();
  for (const one of anomalies) {
    for (const { state, atMs } of retained(mirror, one))
      touched.set(`${state} ${hourOf(atMs)}`, { state, atMs });
  }
  const hours = [...touched.values()];
  await mirror.link.run(async (redis) => {
    const counts = await Promise.all(
      hours.map(({ state, atMs }) => {
        const fromMs = Math.floor(atMs / HOUR_MS) * HOUR_MS;
        return redis.zCount(KEYS.timeline(state), fromMs, fromMs + HOUR_MS - 1);
      }),
    );
    await Promise.all(
      hours.map(({ state, atMs }, at) =>
        redis.hSet(KEYS.hourly(state), hourOf(atMs), String(counts[at])),
      ),
    );
  });
};

const forgetOld = async (mirror: Mirror): Promise<void> => {
  const { link } = mirror;
  const oldestMs = horizonOf(mirror);
  for (const state of STATES) {
    await link.run((redis) => redis.zRemRangeByScore(KEYS.timeline(state), 0, oldestMs));
    const hours = await link.run((redis) => redis.hKeys(KEYS.hourly(state)));
    const old = hours.filter((hour) => hour <= hourOf(oldestMs));
    if (old.length > 0) await link.run((redis) => redis.hDel(KEYS.hourly(state), old));
  }
};

const showDue = ({ port, queries }: Mirror): void =>
  port.gauge('redis_due', queries.count.get()?.n ?? 0);

/** Writes until nothing is due. Once closed, it leaves a backlog to the next run. Rejects if Redis becomes unreachable. */
const catchUp = async (mirror: Mirror, isClosed: () => boolean): Promise<number> => {
  const { store, queries, link, port } = mirror;
  let written = 0;
  for (;;) {
    const due = queries.next.all(BATCH);
    if (due.length === 0 || (due.length === BATCH && isClosed())) return written;
    const anomalies = due.map(({ body }) => store.json<Anomaly>(body));
    await writeAnomalies(mirror, anomalies);
    await writeHours(mirror, anomalies);
    const ours = markIn(mirror);
    const batches = await link.run((redis) => redis.incr(KEYS.batches));
    // Redis can lose writes while the connection lasts: it may be emptied, or a proxy may switch to a replica.
    if (batches <= ours.batches) {
      await refill(mirror);
      continue;
    }
    store.transaction(() => {
      for (const { id, version } of due) queries.done.run(id, version);
      keepMark(mirror, ours.mark, batches);
    });
    written += due.length;
    port.emit('redis_written', due.length);
    showDue(mirror);
  }
};

export type LifecycleMirror = {
  /** Queues an anomaly for Redis. Call this within the transaction that changes the anomaly in the local store. */
  due(id: string): void;
  /** Writes the queued anomalies, if Redis is connected. */
  flush(): void;
  close(): Promise<void>;
};

/** Runs one write at a time. Anomalies that are queued meanwhile are written afterwards. */
const flusherOf = (mirror: Mirror, url: string) => {
  const { port, link } = mirror;
  let working: Promise<void> | undefined;
  let isAgain = false;
  let isMarked = false;
  let isClosed = false;
  let mayHoldOld = true;
  let said = '';
  let retry: NodeJS.Timeout | undefined;

  const work = async (): Promise<void> => {
    if (!isMarked) await checkMark(mirror);
    else if (mayHoldOld) await checkBatches(mirror);
    const written = await catchUp(mirror, () => isClosed);
    if (isClosed) return;
    if (!isMarked) port.log('info', 'the state of detections is written to Redis', { written });
    isMarked = true;
    said = '';
    if (!mayHoldOld) return;
    mayHoldOld = false;
    await forgetOld(mirror);
  };
  /** If Redis is reachable but rejects writes (full or read-only), they are retried after a pause. */
  const failed = (fault: unknown): void => {
    if (isClosed && (fault as Error).name === 'AbortError') return;
    isMarked = false;
    mayHoldOld = true;
    const reason = explainRedis(fault, url);
    const text =
      'the state of detections cannot be written to Redis, and is kept in the local store only';
    if (reason !== said) port.log('warn', text, { reason });
    said = reason;
    port.emit('redis_failures', 1);
    showDue(mirror);
    retry = setTimeout(anew, RETRY_MS);
  };
  const flush = (): void => {
    if (isClosed) return;
    if (retry !== undefined || !link.isUp()) return showDue(mirror);
    isAgain = working !== undefined;
    working ??= work()
      .catch(failed)
      .finally(() => {
        working = undefined;
        if (isAgain) flush();
      });
  };
  /** Runs after a connect or a retry pause, when the content of Redis is unknown. */
  const anew = (): void => {
    clearTimeout(retry);
    retry = undefined;
    isMarked = false;
    flush();
  };
  // Entries grow old, and Redis may be emptied, even while nothing is written.
  const ageing = setInterval(() => {
    mayHoldOld = true;
    flush();
  }, HOUR_MS).unref();
  const end = async (): Promise<void> => {
    isClosed = true;
    clearInterval(ageing);
    await working;
    clearTimeout(retry);
  };
  return { flush, anew, end };
};

/** Without settings, returns a mirror that does nothing. */
export const openMirror = async (
  store: Store,
  settings: RedisSettings | undefined,
  port: IoPort<Self>,
): Promise<LifecycleMirror> => {
  const queries = queriesOf(store);
  if (settings === undefined) {
    // This run queues nothing, so the next run with Redis has to write all anomalies again.
    queries.dropMark.run();
    return { due: () => undefined, flush: () => undefined, close: () => Promise.resolve() };
  }
  port.gauge('redis_connected', 0);
  const checkEviction = evictionCheck((policy) => port.log('warn', EVICTS, { policy }));
  const link = await openRedis(settings, DEADLINE_MS, {
    onUp: () => {
      port.gauge('redis_connected', 1);
      void checkEviction(link);
      flusher.anew();
    },
    onDown: (reason) => {
      port.gauge('redis_connected', 0);
      port.log(
        'warn',
        'Redis is unreachable: the state of detections is kept in the local store only',
        { reason },
      );
    },
  });
  const { retainMs, url } = settings;
  const closing = new AbortController();
  const flusher = flusherOf({ store, queries, link, retainMs, port, signal: closing.signal }, url);
  return {
    due: (id) => void queries.due.run(id),
    flush: flusher.flush,
    close: async () => {
      closing.abort();
      await flusher.end();
      link.close();
    },
  };
};
