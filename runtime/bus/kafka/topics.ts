/**
 * Makes the topics that the bus needs. If it may not make them, an error names those that are missing and what to do.
 */
import { pause } from '#native/pause.ts';
import {
  KafkaRefusal,
  kafkaTypeOf,
  LeaderMissing,
  lacking,
  NO_LEADER,
  TOPIC_DENIED,
  UNKNOWN_TOPIC,
} from './faults.ts';
import type { Link } from './link.ts';
import type { KafkaSettings, NewTopics } from './settings.ts';

const TOPIC_RESOURCE = 2;
const CREATE_MS = 10_000;
const LEADERS_MS = 10_000;
const LOOK_MS = 100;
/** Allowance for the batch header, on top of the size of a single record. */
const BATCH_HEADER_BYTES = 1024;

/** If one replica out of three were enough, an acknowledged record could be lost with its broker. */
const inSyncOf = ({ replication, inSyncMin = replication > 2 ? 2 : 1 }: NewTopics): number =>
  inSyncMin;

/** The settings of a new topic. Those that are left out have the broker's defaults. */
const configOf = (create: NewTopics, recordBytesMax: number) =>
  Object.entries({
    'cleanup.policy': 'delete',
    'retention.ms': String(create.retentionMs),
    'min.insync.replicas': String(inSyncOf(create)),
    'max.message.bytes': String(recordBytesMax + BATCH_HEADER_BYTES),
    'message.timestamp.type': 'LogAppendTime',
    'compression.type': 'uncompressed',
  }).map(([name, value]) => ({ name, value }));

/** Returns the topics that do not exist. Rejects with the names of all topics that the user may not see. */
const missingOf = async (link: Link, topics: readonly string[]): Promise<string[]> => {
  const missing: string[] = [];
  const denied: string[] = [];
  for (const topic of topics) {
    link.doubt(topic);
    try {
      await link.place(topic);
    } catch (error) {
      const type = kafkaTypeOf(error);
      if (type === UNKNOWN_TOPIC) missing.push(topic);
      else if (type === TOPIC_DENIED) denied.push(topic);
      else throw error;
    }
  }
  if (denied.length > 0) throw deniedTopics(denied, TOPIC_DENIED);
  return missing;
};

const deniedTopics = (topics: readonly string[], type: string, cause?: unknown): KafkaRefusal => {
  const many = topics.length > 1 ? 's' : '';
  return new KafkaRefusal(lacking(`the topic${many} ${topics.join(', ')}`, type), cause);
};

const refuseMissing = (missing: readonly string[], { recordBytesMax }: KafkaSettings): never => {
  const many = missing.length > 1;
  throw new KafkaRefusal({
    permanent: true,
    reason: `the topic${many ? 's' : ''} ${missing.join(', ')} ${many ? 'are' : 'is'} missing on the broker`,
    remedy: `make ${many ? 'them' : 'it'} (cleanup.policy=delete, max.message.bytes=${recordBytesMax + BATCH_HEADER_BYTES}), give bus.create, or name what is there in bus.topics`,
  });
};

/** The partitions of a new topic get their leaders a moment later. */
const awaitLeaders = async (link: Link, topics: readonly string[], now: () => number) => {
  const untilMs = now() + LEADERS_MS;
  for (const topic of topics) {
    for (;;) {
      link.doubt(topic);
      try {
        if ((await link.place(topic)).includes(NO_LEADER)) throw new LeaderMissing(topic);
        break;
      } catch (error) {
        if (now() >= untilMs) throw error;
        await pause(LOOK_MS);
      }
    }
  }
};

const make = async (
  link: Link,
  settings: KafkaSettings,
  create: NewTopics,
  missing: readonly string[],
): Promise<void> => {
  const controller = await link.controller();
  let isOurs = true;
  try {
    await controller.createTopics({
      topics: missing.map((topic) => ({
        topic,
        numPartitions: create.partitions,
        replicationFactor: create.replication,
        configEntries: configOf(create, settings.recordBytesMax),
      })),
      timeout: CREATE_MS,
    });
  } catch (error) {
    const type = kafkaTypeOf(error);
    if (/AUTHORIZATION_FAILED/.test(type)) throw deniedTopics(missing, type, error);
    // The topics may exist after all: another node created them meanwhile, or a newly started broker did not know them yet.
    if (type !== 'TOPIC_ALREADY_EXISTS') throw error;
    isOurs = false;
  }
  await awaitLeaders(link, missing, settings.now);
  if (isOurs) settings.say('info', `made ${missing.length} topics`, { topics: missing, ...create });
};

/** Warns of existing topics whose settings do not fit. They are not changed. */
const inspect = async (link: Link, { topics, recordBytesMax, say }: KafkaSettings) => {
  const configNames = ['max.message.bytes', 'cleanup.policy'];
  const broker = await link.any();
  const { resources } = await broker.describeConfigs({
    resources: topics.map((name) => ({ type: TOPIC_RESOURCE, name, configNames })),
  });
  for (const { resourceName: topic, configEntries } of resources) {
    const settingOf = (name: string): string | undefined =>
      configEntries.find((one) => one.configName === name)?.configValue;
    const bytesMax = Number(settingOf('max.message.bytes') ?? Number.POSITIVE_INFINITY);
    if (bytesMax < recordBytesMax + BATCH_HEADER_BYTES) {
      const wanted = `set max.message.bytes=${recordBytesMax + BATCH_HEADER_BYTES} on it`;
      say('warn', `${topic} refuses the largest messages`, { bytesMax, remedy: wanted });
    }
    if (settingOf('cleanup.policy')?.includes('compact') === true) {
      const remedy = 'set cleanup.policy=delete on it';
      say('warn', `${topic} forgets all but the newest message of a key`, { remedy });
    }
  }
};

const makeMissing = async (link: Link, settings: KafkaSettings): Promise<void> => {
  const missing = await missingOf(link, settings.topics);
  if (missing.length === 0) return;
  if (settings.create === undefined) refuseMissing(missing, settings);
  else await make(link, settings, settings.create, missing);
};

/**
 * Returns a function that must be called with errors that occur while the bus runs. It recreates deleted topics if the settings
 * allow that. If an attempt fails, the next error triggers another.
 */
export const topicKeeper = (link: Link, settings: KafkaSettings) => {
  let isMaking = false;
  return (error: unknown): void => {
    const may = settings.create !== undefined && !isMaking;
    if (!may || kafkaTypeOf(error) !== UNKNOWN_TOPIC) return;
    isMaking = true;
    const over = (): void => {
      isMaking = false;
    };
    makeMissing(link, settings).then(over, over);
  };
};

/** Resolves when every topic exists. Rejects with a KafkaRefusal if some are missing and may not be made. */
export const prepareTopics = async (link: Link, settings: KafkaSettings): Promise<void> => {
  await makeMissing(link, settings);
  try {
    await inspect(link, settings);
  } catch (error) {
    // A user who may not see the settings of topics, or a broker that cannot show them, still publishes and reads.
    if (!/AUTHORIZATION_FAILED|ServerDoesNotSupportApiKey/.test(`${kafkaTypeOf(error)} ${error}`)) {
      throw error;
    }
  }
};
