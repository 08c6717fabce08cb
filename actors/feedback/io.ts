/** The durable side of feedback: one SQLite file, written before the bus is told that a record is finished. */
import { join } from 'node:path';
import { crypto } from '#native/crypto.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { openStore, type Store } from '#native/store.ts';
import { isOfBadCopy } from '#proto/ack-codes.ts';
import { hex } from '#proto/bytes.ts';
import { configHash } from '#proto/genesis.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Io } from '#runtime/actor.ts';
import { type Bookmark, type Bookmarks, bookmarks } from '#runtime/bus/read-marks.ts';
import { type AnomalyWriter, anomalyWriter } from './anomaly-writer.ts';
import { followChain } from './chain-mark.ts';
import type { FeedbackConfig } from './config.ts';
import { type EarlyReports, openEarlyReports } from './early-reports.ts';
import { type Judgements, openJudgements } from './judging/judgements.ts';
import { type Calibrator, openCalibrator } from './learning/calibrator.ts';
import { openChanges, type Thresholds } from './learning/changes.ts';
import {
  type AgentWord,
  type Changes,
  EARLY_MAX,
  FINISHED_MAX,
  HEIGHTS_MAX,
  type HeightWords,
  type PolicyTrack,
} from './ledger.ts';
import { type Anomaly, type AnomalyView, viewOf } from './lifecycle.ts';
import { type Listing, openListing } from './listing.ts';
import { openMirror } from './mirror.ts';
import type { LifecycleState } from './protocol.ts';
import {
  type Commands,
  type Finished,
  HEARD,
  type HeardTopic,
  type Missed,
  type Self,
} from './state.ts';
import { CHECKED_TABLES, MIGRATIONS, POLICY_HEIGHT, STORE_FILE } from './store.ts';

/** Acknowledgements are kept for twice the longest policy duration on the escalation ladder. */
const ACKS_KEPT_MS = 14 * 86_400_000;
const ACKS_MAX = 1000;
const LIST_MAX = 1000;
/** The final states that count for the acceptance rate. */
const OUTCOMES: readonly LifecycleState[] = ['COMMITTED', 'REJECTED', 'TIMEOUT'];
const encoder = new TextEncoder();

type Body = { readonly body: string };

const parsed = <T>(store: Store, rows: readonly Body[]): T[] =>
  rows.map((row) => store.json<T>(row.body));

/**
 * Memory forgets policies, so a track may lack the height or the acknowledgement that is stored. Both are kept. The function
 * returns the acknowledgement if the track lacked it.
 */
const policyWriter = (store: Store) => {
  const read = store.statement<[string], Body>('SELECT body FROM policies WHERE id = ?');
  const write = store.statement<[string, string, string]>(
    `INSERT INTO policies VALUES (?, ?, ?) ON CONFLICT (id) DO UPDATE SET
     acked = excluded.acked, body = excluded.body`,
  );
  return (track: PolicyTrack): Missed['acks'] => {
    const { id } = track;
    const [stored = track] = parsed<PolicyTrack>(store, read.all(id));
    const [height, acked] = [track.height || stored.height, track.acked || stored.acked];
    write.run(id, acked, JSON.stringify({ ...track, height, acked }));
    return acked === track.acked ? [] : [{ id, acked }];
  };
};

/** The newest height on which the validators agree, or 0. */
const AGREED_HEIGHT = `ifnull((SELECT height FROM heights WHERE iif(json_valid(body), body ->> 'policies', -1) >= 0
                               ORDER BY height DESC LIMIT 1), 0)`;
/** Trimming parses all heights above the agreed one, so it is done only once in this many writes. */
const TRIM_WRITES = 256;

/** A faulty validator can make up any number of heights above the agreed one. Only the lowest are loaded, so only those are kept. */
const heightWriter = (store: Store) => {
  const write = store.statement<[number, string]>(
    'INSERT INTO heights VALUES (?, ?) ON CONFLICT (height) DO UPDATE SET body = excluded.body',
  );
  const trim = store.statement(
    `DELETE FROM heights WHERE height >= (SELECT height FROM heights WHERE height > ${AGREED_HEIGHT}
                                          ORDER BY height LIMIT 1 OFFSET ${HEIGHTS_MAX})`,
  );
  let writes = 0;
  return (heights: Changes['heights']): void => {
    for (const one of heights.values()) write.run(one.height, JSON.stringify(one));
    writes += heights.size;
    if (writes < TRIM_WRITES) return;
    writes = 0;
    trim.run();
  };
};

const writer = (store: Store, marks: Bookmarks, anomalies: AnomalyWriter) => {
  const heights = heightWriter(store);
  const policy = policyWriter(store);
  const ack = store.statement<[string, string, number, string]>(
    `INSERT INTO acks VALUES (?, ?, ?, ?) ON CONFLICT (policy, agent) DO UPDATE SET
     heard_ms = excluded.heard_ms, body = excluded.body`,
  );
  const firstAck = store.statement<[string, string, number, string]>(
    'INSERT OR IGNORE INTO acks VALUES (?, ?, ?, ?)',
  );
  const forget = store.statement<[number]>('DELETE FROM acks WHERE heard_ms < ?');
  // A repeated report keeps the time of the first, or it would count as new evidence after a revert.
  const harm = store.statement<[string, number]>('INSERT OR IGNORE INTO harms VALUES (?, ?)');
  return (changes: Changes, records: readonly Finished[], atMs: number): Missed =>
    store.transaction(() => {
      for (const topic of HEARD) {
        marks.move(
          TOPICS[topic],
          records.filter((one) => one.topic === topic),
        );
      }
      heights(changes.heights);
      const acks = [...changes.policies.values()].flatMap(policy);
      for (const word of changes.acks.values()) {
        const { policy: id, key, agent, heardAtMs } = word;
        const write = isOfBadCopy(word.code, word.reason) ? firstAck : ack;
        write.run(id, `${key} ${agent}`, heardAtMs, JSON.stringify(word));
        forget.run(heardAtMs - ACKS_KEPT_MS);
      }
      for (const [id, heardAtMs] of changes.harms) harm.run(id, heardAtMs);
      return { ...anomalies(changes, atMs), acks };
    });
};

/** The newest final states, true = committed, oldest first. */
const outcomesIn = (listing: Listing, { acceptanceWindow }: FeedbackConfig): readonly boolean[] =>
  listing
    .newest({ states: OUTCOMES, severityMin: 0, before: 0, limit: acceptanceWindow })
    .found.map((row) => row.state === 'COMMITTED')
    .reverse();

const reader = (
  store: Store,
  marks: Bookmarks,
  early: EarlyReports,
  listing: Listing,
  config: FeedbackConfig,
) => {
  const open = store.statement<[], Body>(
    'SELECT body FROM anomalies WHERE ended = 0 ORDER BY at_ms',
  );
  const finished = store.statement<[number], { readonly id: string; readonly state: string }>(
    'SELECT id, state FROM anomalies WHERE ended = 1 ORDER BY at_ms DESC LIMIT ?',
  );
  // Heights above the newest agreed one may be made up, so they get at most half of the room.
  const heights = store.statement<[number], Body>(
    `WITH ahead AS (SELECT height FROM heights WHERE height >= ${AGREED_HEIGHT}
                    ORDER BY height LIMIT ${HEIGHTS_MAX / 2})
     SELECT body FROM heights WHERE height <= (SELECT max(height) FROM ahead) ORDER BY height DESC LIMIT ?`,
  );
  const policies = store.statement<[number], Body>(
    `SELECT body FROM policies WHERE acked IN ('', 'applied', 'failed') AND ${POLICY_HEIGHT} >= ?`,
  );
  const unanswered = store.statement<[number, number], Body>(
    `SELECT body FROM policies WHERE acked = '' AND ${POLICY_HEIGHT} < ?
     ORDER BY ${POLICY_HEIGHT} DESC LIMIT ?`,
  );
  return () => {
    const recent = parsed<HeightWords>(store, heights.all(HEIGHTS_MAX));
    const kept = new Set(recent.map((entry) => entry.height));
    const anomalies = parsed<Anomaly>(store, open.all());
    const oldest = recent.at(-1)?.height ?? 0;
    const older = unanswered.all(oldest, EARLY_MAX).reverse();
    const tracks = parsed<PolicyTrack>(store, [...older, ...policies.all(oldest)]);
    const marked = HEARD.map((topic) => [topic, marks.of(TOPICS[topic])] as const);
    return {
      bookmarks: Object.fromEntries(marked) as Record<HeardTopic, Bookmark>,
      open: anomalies,
      missed: { reports: early.missedBy(anomalies), acks: [], repeated: [], committedLate: [] },
      finished: finished
        .all(FINISHED_MAX)
        .map((row) => [row.id, row.state as LifecycleState] as const)
        .reverse(),
      outcomes: outcomesIn(listing, config),
      heights: recent.reverse(),
      policies: tracks.filter((track) => track.acked === '' || kept.has(track.height)),
    };
  };
};

/** The view of an anomaly with its operator's verdict. */
const judged = (anomaly: Anomaly, judgements: Judgements): AnomalyView => {
  const judgement = judgements.of(anomaly.id);
  return { ...viewOf(anomaly), ...(judgement && { judgement }) };
};

/** Finds one anomaly, as JSON. */
const finder = (store: Store, judgements: Judgements, calibrator: Calibrator) => {
  const one = store.statement<[string], Body>('SELECT body FROM anomalies WHERE id = ?');
  return (id: string): Uint8Array | undefined => {
    const row = one.get(id);
    if (row === undefined) return undefined;
    const view = judged(store.json<Anomaly>(row.body), judgements);
    const calibration = calibrator.bandOf(view.type, view.confidence);
    return encoder.encode(JSON.stringify({ ...view, calibration }));
  };
};

type List = Commands['list'];
const lister =
  (store: Store, listing: Listing, judgements: Judgements) =>
  ({ state, severityMin, before, beforeId = '', limit }: List) => {
    const selection = { severityMin, before, beforeId, limit: Math.min(limit, LIST_MAX) };
    const { found, total } = listing.newest({ ...selection, states: state === '' ? [] : [state] });
    const views = parsed<Anomaly>(store, found).map((anomaly) => judged(anomaly, judgements));
    return { anomalies: encoder.encode(JSON.stringify(views)), total };
  };

export const io: Io<FeedbackConfig, Self, Commands> = async (config, port) => {
  const store = openStore(join(port.dataDir, STORE_FILE), {
    migrations: MIGRATIONS,
    checked: CHECKED_TABLES,
  });
  const genesis = readGenesis(port.node.genesis);
  followChain(store, hex(configHash(genesis, crypto)));
  const mirror = await openMirror(store, config.redis, port);
  const marks = bookmarks(store);
  const early = openEarlyReports(store);
  const save = writer(store, marks, anomalyWriter(store, early, mirror, genesis.validators.length));
  const listing = openListing(store);
  const load = reader(store, marks, early, listing, config);
  const judgements = openJudgements(store);
  const changes = openChanges(store);
  const list = lister(store, listing, judgements);
  const calibrator = openCalibrator(store);
  const find = finder(store, judgements, calibrator);
  const acks = store.statement<[string, number], Body>(
    'SELECT body FROM acks WHERE policy = ? ORDER BY heard_ms DESC LIMIT ?',
  );
  const deliver = (message: Self): void => {
    // Each request has one result and requests are bounded, so a full mailbox is a bug and not overload.
    if (!port.deliver(message))
      throw new Error('the mailbox of feedback has no room for its own result');
  };
  return {
    commands: {
      open: () => deliver({ kind: 'opened', genesis, node: port.node.name, ...load() }),
      rewind: marks.rewind,
      save: ({ changes: changed, records }) => {
        const missed = save(changed, records, port.now());
        const isStale = missed.committedLate.length + missed.repeated.length > 0;
        const anew = isStale && { outcomes: outcomesIn(listing, config) };
        deliver({ kind: 'saved', records, missed: { ...missed, ...anew } });
        mirror.flush();
      },
      list: (question) => deliver({ kind: 'listed', replyTo: question.replyTo, ...list(question) }),
      one: ({ id, replyTo }) => deliver({ kind: 'found', replyTo, anomaly: find(id) }),
      judge: ({ question: { id, replyTo, word, by, reason }, atMs }) => {
        const found = judgements.judge(id, { word, by, reason, atMs });
        calibrator.forget();
        deliver({ kind: 'judged', replyTo, found });
      },
      learn: ({ question: { configured, replyTo }, atMs }) => {
        const settings = JSON.parse(new TextDecoder().decode(configured)) as Thresholds;
        const { made, inForce } = changes.learn(settings, atMs);
        deliver({
          kind: 'learned',
          replyTo,
          made,
          inForce: encoder.encode(JSON.stringify(inForce)),
        });
      },
      acks: ({ policy, replyTo }) => {
        const words = parsed<AgentWord>(store, acks.all(policy, ACKS_MAX));
        deliver({ kind: 'acked', replyTo, acks: encoder.encode(JSON.stringify(words)) });
      },
      count: ({ replyTo }) => deliver({ kind: 'counted', replyTo, counts: listing.counts() }),
    },
    close: async () => {
      await mirror.close();
      store.close();
    },
  };
};
