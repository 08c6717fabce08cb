/** Opens the bus driver that the settings select. */
import { AUDIT_TOPIC, TOPICS } from '#proto/wire/topics.ts';
import type { Driver } from '#runtime/bus/driver.ts';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import { saslOf, tlsOf } from '#runtime/bus/kafka/credentials.ts';
import type { KafkaSettings, Say } from '#runtime/bus/kafka/settings.ts';
import type { BusConfig, EmbeddedConfig, KafkaConfig } from './config.ts';

/** The file of the embedded bus within the folder of its actor. */
export const EMBEDDED_FILE = 'bus.sqlite';

/** The dependencies of a driver. The callbacks receive topic names as they are on the broker. */
export type Surroundings = {
  /** Absolute path of the embedded log. */
  readonly file: string;
  readonly now: () => number;
  readonly say: Say;
  readonly appended: (topic: string) => void;
  readonly ends: (topic: string, ends: readonly number[]) => void;
} & Pick<KafkaSettings, 'quotaWaitMs'>;

export const renamed = (config: BusConfig, topic: string): string => config.topics[topic] ?? topic;

const names = (config: BusConfig): string[] => [
  ...Object.values(TOPICS).map((topic) => renamed(config, topic)),
  ...(config.topics[AUDIT_TOPIC] === undefined ? [] : [config.topics[AUDIT_TOPIC]]),
];

export const kafkaSettings = (
  config: KafkaConfig,
  { now, say, appended, ends, quotaWaitMs = 0 }: Surroundings,
  env: NodeJS.ProcessEnv,
): KafkaSettings => ({
  brokers: config.brokers,
  clientId: config.clientId,
  tls: tlsOf('bus', config.tls),
  sasl: saslOf('bus', config.sasl, env),
  topics: names(config),
  create: config.create,
  groupPrefix: config.groupPrefix,
  recordBytesMax: config.recordBytesMax,
  deliveryMs: config.deliveryMs,
  requestMs: config.requestMs,
  ...{ now, say, appended, ends, quotaWaitMs },
});

const embedded = (config: EmbeddedConfig, { file, now, say, ends }: Surroundings): Driver =>
  openEmbedded({
    file,
    topics: names(config),
    partitions: config.partitions,
    recordBytesMax: config.recordBytesMax,
    topicBytesMax: config.topicBytesMax,
    now,
    ends,
    failed: (reason) => say('error', `the bus cannot write, publishers wait: ${reason}`),
    recovered: (text) => say('info', text),
  });

/** Imports the Kafka driver lazily, so that only nodes that use it load it. */
const kafka = async (settings: KafkaSettings): Promise<Driver> =>
  (await import('#runtime/bus/kafka/driver.ts')).openKafka(settings);

/** Rejects with a readable message if the failure is permanent. */
export const openDriver = async (
  config: BusConfig,
  surroundings: Surroundings,
  env: NodeJS.ProcessEnv,
): Promise<Driver> =>
  config.driver === 'kafka'
    ? kafka(kafkaSettings(config, surroundings, env))
    : embedded(config, surroundings);
