/**
 * The bus over Kafka. kafkajs provides connections, requests and their encoding. Positions, batches, sequence numbers and
 * deadlines are handled here, so that the bus behaves like the embedded one.
 *
 * While no broker answers, publishing and fetching return `unavailable`. The log says once why and what to do, and the bus
 * continues by itself afterwards. If waiting does not help (a wrong password or certificate, a missing right, missing topics
 * that may not be made), opening the bus fails with a KafkaRefusal.
 */
import { pause } from '#native/pause.ts';
import { type Driver, type FetchOutcome, startsOf } from '../driver.ts';
import { BEGINNING } from '../protocol.ts';
import { firstOffsets } from '../record.ts';
import { faultOf, KafkaRefusal, kafkaTypeOf } from './faults.ts';
import { CONNECTION, type Health, openHealth } from './health.ts';
import { type Link, openLink } from './link.ts';
import { type Marks, openMarks } from './marks.ts';
import { EARLIEST, LATEST, offsetsOf, reachableOffsetsOf } from './offsets.ts';
import { openProducer } from './producer.ts';
import { Throttled } from './quota.ts';
import { openReader } from './reader.ts';
import { recordAt } from './record-at.ts';
import type { KafkaSettings } from './settings.ts';
import { prepareTopics, topicKeeper } from './topics.ts';
import { Late, within } from './waiting.ts';
import { openWatch } from './watch.ts';

const OPEN_MS = 15_000;
/** Time limit for a broker request. It fits within the two seconds that consumers add to their long-poll time as a margin. */
const ANSWER_MS = 1500;
const AGAIN_MS = 50;
const PREPARE_AGAIN_MS = 1000;

/** Prepares the topics, and retries in the background until that succeeds. Rejects if the first attempt hits a permanent fault. */
const prepare = async (
  link: Link,
  settings: KafkaSettings,
  health: Health,
  isClosed: () => boolean,
): Promise<void> => {
  const again = async (): Promise<void> => {
    while (!isClosed()) {
      await pause(PREPARE_AGAIN_MS);
      if (isClosed()) return;
      try {
        await prepareTopics(link, settings);
        health.worked(CONNECTION);
        return;
      } catch (error) {
        if (!isClosed()) health.failed(CONNECTION, error);
      }
    }
  };
  try {
    await within(OPEN_MS, settings.brokers.join(', '), prepareTopics(link, settings));
  } catch (error) {
    const fault = faultOf(error);
    if (fault.permanent) throw new KafkaRefusal(fault);
    health.failed(CONNECTION, error, true);
    void again();
  }
};

type Desk = {
  readonly settings: KafkaSettings;
  readonly health: Health;
  readonly link: Link;
  readonly marks: Marks;
  closed: boolean;
};

/** If the cluster still answers, the failure is the topic's. Otherwise each answer of another broker would clear it before it is logged. */
const blameLeaders = async (desk: Desk, topic: string, error: unknown): Promise<void> => {
  const leaders = await desk.link.place(topic).catch(() => undefined); // the connection's failure is noted already
  if (leaders !== undefined && !desk.closed) desk.health.failed(topic, error);
};

/**
 * Retries the request for up to ANSWER_MS, because a leader or coordinator may just have changed. The pauses that a quota demands
 * extend that time by at most `quotaWaitMs`.
 */
const answered = async <T>(
  desk: Desk,
  topic: string,
  ask: (leftMs: number) => Promise<T>,
): Promise<T> => {
  const { settings, health, link } = desk;
  const sinceMs = settings.now();
  const pausedMs = (): number => Math.max(0, link.throttledUntilMs() - sinceMs);
  const untilMs = (): number =>
    sinceMs + ANSWER_MS + Math.min(pausedMs(), settings.quotaWaitMs ?? 0);
  for (;;) {
    const leftMs = Math.max(1, untilMs() - settings.now());
    try {
      const answer = await within(leftMs, settings.brokers.join(', '), ask(leftMs));
      health.worked(CONNECTION);
      health.worked(topic);
      return answer;
    } catch (caught) {
      const error = caught instanceof Late && pausedMs() > 0 ? new Throttled() : caught;
      link.blame(topic, error);
      const isConnection = kafkaTypeOf(error) === '';
      if (!desk.closed) health.failed(isConnection ? CONNECTION : topic, error);
      if (!desk.closed && isConnection) void blameLeaders(desk, topic, error);
      if (desk.closed || isConnection || settings.now() + AGAIN_MS > untilMs()) throw error;
      await pause(AGAIN_MS);
    }
  }
};

/**
 * Returns the positions to read from: the consumer's own, or its group's committed marks if it has none. A partition without a
 * reachable leader stays at BEGINNING, because its first offset cannot be looked up.
 */
const beginAt = async (
  { link, marks }: Desk,
  topic: string,
  group: string,
  positions: readonly number[],
): Promise<readonly number[]> => {
  if (positions.length === 0) return marks.begin(topic, group);
  const starts = startsOf(positions, (await link.place(topic)).length);
  if (!starts.includes(BEGINNING)) return starts;
  const first = await reachableOffsetsOf(link, topic, EARLIEST);
  return starts.map((from, part) => (from === BEGINNING ? (first[part] ?? BEGINNING) : from));
};

/** Opens the connections and makes sure that the topics exist, or goes on looking for them. */
const openLinks = async (settings: KafkaSettings, health: Health, isClosed: () => boolean) => {
  const [link, watchLink] = [openLink(settings), openLink(settings)];
  try {
    await prepare(link, settings, health, isClosed);
    return { link, watchLink };
  } catch (error) {
    await Promise.all([link.close(), watchLink.close()]);
    throw error;
  }
};

export const openKafka = async (settings: KafkaSettings): Promise<Driver> => {
  const told = openHealth(settings.say, settings.now);
  let closed = false;
  const { link, watchLink } = await openLinks(settings, told, () => closed);
  const keepTopics = topicKeeper(link, settings);
  const health: Health = {
    ...told,
    failed: (scope, error, atOnce) => {
      if (!closed) keepTopics(error);
      told.failed(scope, error, atOnce);
    },
  };
  const producer = openProducer(link, settings, health);
  const reader = openReader(link, settings, health);
  const marks = openMarks(link, settings, health);
  const watch = openWatch(watchLink, settings, health);
  const desk: Desk = { settings, health, link, marks, closed: false };
  return {
    publish: producer.publish,
    fetch: async (topic, group, positions, recordsMax) => {
      if (!settings.topics.includes(topic)) return { outcome: 'unknown-topic' };
      watch.add(topic);
      try {
        return await answered(desk, topic, async (leftMs): Promise<FetchOutcome> => {
          const from = await beginAt(desk, topic, group, positions);
          const page = await reader.fetch(topic, group, from, recordsMax, leftMs);
          const asked = positions.length === 0 ? from : positions;
          const first = firstOffsets(page.records, page.positions);
          marks.fetched(topic, group, { asked, first, after: page.positions });
          return { outcome: 'ok', ...page };
        });
      } catch {
        return { outcome: 'unavailable' }; // the log says why
      }
    },
    recordAt: (topic, place) =>
      answered(desk, topic, () => recordAt(link, topic, place)).catch(
        () => ({ outcome: 'unavailable' }), // the log says why
      ),
    commit: async (topic, group, positions) => {
      if (settings.topics.includes(topic)) marks.commit(topic, group, positions);
    },
    ends: async (topic, group) => {
      if (!settings.topics.includes(topic)) return { ends: [], committed: [] };
      const [ends, committed] = await answered(desk, topic, () =>
        Promise.all([offsetsOf(link, topic, LATEST), marks.committed(topic, group)]),
      );
      // The end offset of a partition without a leader is unknown, so its lag is reported as zero.
      return {
        ends: ends.map((end, part) => end ?? Math.max(0, committed[part] ?? 0)),
        committed: committed.map((mark) => Math.max(0, mark)),
      };
    },
    close: async () => {
      await producer.close();
      await marks.close();
      closed = true;
      desk.closed = true;
      await watch.close();
      await link.close();
    },
  };
};
