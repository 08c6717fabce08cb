/** The settings of the Kafka driver, and the functions by which it reports. */
export type Tls = {
  /** PEM texts. They are read at each connection, so a file that has changed is used. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** The name in the broker's certificate, if it is not the host in `brokers`. */
  readonly servername?: string;
};

export type Sasl = {
  readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512';
  readonly username: string;
  /** Read at each connection. */
  readonly password: string;
};

export type NewTopics = {
  readonly partitions: number;
  readonly replication: number;
  readonly retentionMs: number;
  /** Replicas that must have a record before it is acknowledged. Defaults to 2 with three or more replicas, and to 1 otherwise. */
  readonly inSyncMin?: number | undefined;
};

export type KafkaSettings = {
  /** Addresses as `host:port`, at least one. */
  readonly brokers: readonly string[];
  readonly clientId: string;
  readonly tls: Tls | undefined;
  readonly sasl: Sasl | undefined;
  /** All topics that are published to or read, by their names on the broker. */
  readonly topics: readonly string[];
  /** Settings for creating missing topics. If undefined, startup fails with an error that names the missing topics. */
  readonly create: NewTopics | undefined;
  /** Prefix of the names of consumer groups. */
  readonly groupPrefix: string;
  readonly recordBytesMax: number;
  /** A publisher gets an answer within this time, if need be `unavailable`. */
  readonly deliveryMs: number;
  /** The connections to a broker are reopened when it does not answer a request within this time. */
  readonly requestMs: number;
  /** How long closing waits for records that no broker has acknowledged yet. The default is 2,000. */
  readonly closeMs?: number;
  /** How long the partitions of a topic and their leaders are cached. The default is a minute. */
  readonly placeAgeMs?: number;
  readonly now: () => number;
  readonly say: Say;
  /** Called when a topic has new records from any producer, so that waiting consumers can fetch again. */
  readonly appended: (topic: string) => void;
  /** Called with the end of each partition whenever brokers have reported it. */
  readonly ends: (topic: string, ends: readonly number[]) => void;
  /** Called with the number of records in each batch that is skipped because it is too large or damaged. */
  readonly skipped?: (records: number) => void;
  /** Whether a partition waits at a batch that is damaged on its broker's disk. By default the batch is skipped. */
  readonly waitsAtDamage?: boolean;
  /** How much longer a read may wait while a broker throttles this client. The default is 0. */
  readonly quotaWaitMs?: number;
};

export type Say = (
  level: 'info' | 'warn' | 'error',
  text: string,
  fields?: { readonly [name: string]: unknown },
) => void;
