/**
 * The connections to the brokers of a cluster, and what is known of it: which broker leads a partition, and which one
 * coordinates a consumer group. Failed requests are hardly repeated here, because callers have deadlines and ask again.
 */
import type { Broker } from 'kafkajs/src/broker/index.js';
import BrokerPool from 'kafkajs/src/cluster/brokerPool.js';
import buildConnections from 'kafkajs/src/cluster/connectionPoolBuilder.js';
import { createLogger } from 'kafkajs/src/loggers/index.js';
import { kafkaTypeOf, NO_LEADER } from './faults.ts';
import { mendPool, THROTTLED_EVENT } from './mends.ts';
import { openQuota, type Quota } from './quota.ts';
import { withIpv6Seeds } from './seeds.ts';
import type { KafkaSettings, Sasl } from './settings.ts';
import { CONNECT_MS, openSockets, type Sockets } from './sockets.ts';

export type Link = {
  /**
   * Returns the cached leader of each partition, with -1 for a partition that has none. Returns undefined until the topic's metadata
   * has been fetched.
   */
  readonly known: (topic: string) => readonly number[] | undefined;
  /** Like `known`, but fetches the metadata if the cached copy is missing, expired or invalidated. */
  readonly place: (topic: string) => Promise<readonly number[]>;
  /** Invalidates the cached leaders of this topic, so that the next call to `place` fetches them. */
  readonly doubt: (topic: string) => void;
  /** Must be called for failed requests. Invalidates leaders that may have moved. */
  readonly blame: (topic: string, error: unknown) => void;
  /** Resolves to a connected broker. `channel` is 0 for short requests and 1 for fetches. */
  readonly node: (nodeId: number, channel: 0 | 1) => Promise<Broker>;
  readonly any: () => Promise<Broker>;
  readonly controller: () => Promise<Broker>;
  readonly coordinator: (group: string) => Promise<Broker>;
  readonly doubtCoordinator: (group: string) => void;
  /** When the last pause that a broker's quota has demanded ends, in Unix ms. */
  readonly throttledUntilMs: () => number;
  readonly close: () => Promise<void>;
};

const AUTHENTICATE_MS = 5000;
const PLACE_AGE_MS = 60_000;
/** While a partition has no leader, the cluster is asked this often whether it has one again. */
const LEADERLESS_AGE_MS = 1000;
const RETRY_MS = 50;
/** The event of kafkajs for a request that got no answer. It keeps such a connection open. */
const TIMED_OUT = 'network.request_timeout';

/** Returns a copy, because kafkajs mutates the object. The password is read again for each connection. */
const credentialsOf = (sasl: Sasl): Sasl => ({
  mechanism: sasl.mechanism,
  username: sasl.username,
  get password() {
    return sasl.password;
  },
});

const poolOf = (settings: KafkaSettings, { make, silence }: Sockets, quota: Quota) => {
  const { brokers, clientId, tls: ssl, sasl, requestMs } = settings;
  // kafkajs logs errors that it also throws, and details of passwords. The driver logs what matters itself.
  const logger = createLogger({ level: 0, logCreator: () => () => undefined });
  const builder = buildConnections({
    socketFactory: make,
    brokers,
    ssl: ssl !== undefined,
    sasl: sasl && credentialsOf(sasl),
    clientId,
    // The sockets have their own time limit for connecting, which must come first.
    connectionTimeout: 2 * CONNECT_MS,
    requestTimeout: requestMs,
    enforceRequestTimeout: true,
    maxInFlightRequests: null,
    logger,
    reauthenticationThreshold: 10_000,
    instrumentationEmitter: {
      emit: (event, { broker, pauseMs = 0 }) => {
        if (event === THROTTLED_EVENT) quota.throttled(broker, pauseMs);
        if (event === TIMED_OUT) silence(broker);
      },
    },
  });
  return new BrokerPool({
    connectionPoolBuilder: withIpv6Seeds(builder, brokers),
    logger,
    retry: { retries: brokers.length, initialRetryTime: RETRY_MS },
    allowAutoTopicCreation: false,
    authenticationTimeout: AUTHENTICATE_MS,
    metadataMaxAge: 0,
  });
};

/** Runs one call after the other, because the pool of kafkajs cannot refresh its metadata twice at the same time. */
const inTurn = () => {
  let last: Promise<unknown> = Promise.resolve();
  return <T>(work: () => Promise<T>): Promise<T> => {
    const next = last.then(work, work);
    last = next.catch(() => undefined); // the caller gets the error
    return next;
  };
};

const leadersOf = (pool: BrokerPool, topic: string): readonly number[] => {
  const found = pool.metadata?.topicMetadata.find((one) => one.topic === topic);
  const leaders: number[] = [];
  for (const one of found?.partitionMetadata ?? []) leaders[one.partitionId] = one.leader;
  return leaders;
};

const MOVED =
  /^(?:UNKNOWN_TOPIC_OR_PARTITION|LEADER_NOT_AVAILABLE|NOT_LEADER_FOR_PARTITION|REPLICA_NOT_AVAILABLE|KAFKA_STORAGE_ERROR|FENCED_LEADER_EPOCH|UNKNOWN_LEADER_EPOCH|OFFSET_NOT_AVAILABLE)$/;

/** True when another broker may lead the partition now, or when the known leader cannot be reached. */
const hasMoved = (error: unknown): boolean => {
  const type = kafkaTypeOf(error);
  return type === '' || MOVED.test(type);
};

/** Keeps the leaders of each topic. Topics are asked about one by one, so that a missing one does not fail the others. */
const placesOf = (
  pool: BrokerPool,
  turn: ReturnType<typeof inTurn>,
  { now, placeAgeMs = PLACE_AGE_MS }: KafkaSettings,
) => {
  const places = new Map<string, { leaders: readonly number[]; untilMs: number }>();
  const asking = new Map<string, Promise<readonly number[]>>();
  const ask = async (topic: string): Promise<readonly number[]> => {
    try {
      return await turn(async () => {
        await pool.refreshMetadata([topic]);
        const leaders = leadersOf(pool, topic);
        const ageMs = leaders.includes(NO_LEADER) ? LEADERLESS_AGE_MS : placeAgeMs;
        places.set(topic, { leaders, untilMs: now() + ageMs });
        return leaders;
      });
    } finally {
      asking.delete(topic);
    }
  };
  return {
    known: (topic: string) => places.get(topic)?.leaders,
    place: (topic: string): Promise<readonly number[]> => {
      const known = places.get(topic);
      if (known !== undefined && now() < known.untilMs) return Promise.resolve(known.leaders);
      const question = asking.get(topic) ?? ask(topic);
      asking.set(topic, question);
      return question;
    },
    doubt: (topic: string): void => {
      const known = places.get(topic);
      if (known !== undefined) known.untilMs = 0;
    },
  };
};

export const openLink = (settings: KafkaSettings): Link => {
  const sockets = openSockets(settings);
  const quota = openQuota(settings);
  const pool = mendPool(poolOf(settings, sockets, quota));
  const turn = inTurn();
  const { known, place, doubt } = placesOf(pool, turn, settings);
  const coordinators = new Map<string, number>();
  const any = (): Promise<Broker> => turn(() => pool.findConnectedBroker());
  const node = async (nodeId: number, channel: 0 | 1): Promise<Broker> => {
    const broker = await pool.findBroker({ nodeId });
    await broker.connectionPool.getConnection(channel);
    return broker;
  };
  return {
    ...{ known, place, doubt, node, any },
    throttledUntilMs: quota.untilMs,
    blame: (topic, error) => {
      if (hasMoved(error)) doubt(topic);
    },
    controller: async () => {
      await turn(() => pool.refreshMetadata([]));
      return node(pool.metadata!.controllerId, 0);
    },
    coordinator: async (group) => {
      let nodeId = coordinators.get(group);
      if (nodeId === undefined) {
        const broker = await any();
        const found = await broker.findGroupCoordinator({ groupId: group, coordinatorType: 0 });
        nodeId = found.coordinator.nodeId;
        coordinators.set(group, nodeId);
      }
      return node(nodeId, 0);
    },
    doubtCoordinator: (group) => coordinators.delete(group),
    close: async () => {
      const ended = pool.disconnect().catch(() => undefined); // the sockets are closed in any case
      sockets.close();
      await ended;
    },
  };
};
