/**
 * Corrects faults of kafkajs 2.2.4. A user's actor may have its own client on this thread, so all but the first are corrected only
 * in the driver's own objects.
 *
 * - On Node 24 its request queue sets timers with negative delays, which fire every millisecond (tulios/kafkajs#1751).
 *   Here a timer is set only while a request waits.
 * - It paused for a broker's quota without telling anybody. Here it emits an event.
 * - Two requests that found a connection closed opened a socket each. When the broker closed the idle one, the connection
 *   in use was closed with it. Here both requests share one attempt to connect.
 * - A disconnection waited first, and then closed whatever socket the connection had by that time, even a new one. Here it
 *   closes the socket that it was meant for, at once.
 * - A connection that ended in the middle of a response kept the first part, and took the next socket's bytes for the rest. It then
 *   understood no response any more. Here each socket starts with an empty buffer.
 * - A bootstrap address that accepted each connection and closed it was tried for ever, and the other addresses never. Here it
 *   is passed over like one that refuses the connection.
 * - An answer about a topic was refused as a whole when one of its partitions had no leader. Here that partition has the
 *   leader -1, as the broker says, and the others have theirs.
 * - A question about no topic was sent as a question about all topics of the cluster. Here the answer has only the brokers.
 */
import type { BrokerInternals } from 'kafkajs/src/broker/index.js';
import type BrokerPool from 'kafkajs/src/cluster/brokerPool.js';
import type Connection from 'kafkajs/src/network/connection.js';
import RequestQueue from 'kafkajs/src/network/requestQueue/index.js';
import Encoder from 'kafkajs/src/protocol/encoder.js';
import Fetch from 'kafkajs/src/protocol/requests/fetch/index.js';
import Metadata, {
  type MetadataAnswer,
  type MetadataExchange,
} from 'kafkajs/src/protocol/requests/metadata/index.js';
import { CHECKED_FETCH } from './batches.ts';

const LOOK_AGAIN_MS = 10;
export const THROTTLED_EVENT = 'network.throttled';

// This is the one change for all clients of the thread, because it spares them the same timers and alters nothing else.
RequestQueue.prototype.scheduleCheckPendingRequests = function (): void {
  if (this.throttleCheckTimeoutId !== null) return;
  const throttledMs = this.throttledUntil - Date.now();
  if (throttledMs <= 0 && this.pending.length === 0) return;
  this.throttleCheckTimeoutId = setTimeout(
    () => {
      this.throttleCheckTimeoutId = null;
      this.checkPendingRequests();
    },
    throttledMs > 0 ? throttledMs : LOOK_AGAIN_MS,
  );
};

const reportThrottling = (queue: RequestQueue): void => {
  const throttle = queue.maybeThrottle.bind(queue);
  queue.maybeThrottle = (pauseMs): void => {
    throttle(pauseMs);
    const { instrumentationEmitter, broker } = queue;
    if (pauseMs) instrumentationEmitter?.emit(THROTTLED_EVENT, { broker, pauseMs });
  };
};

/** Each response begins with its size. */
const SIZE_BYTES = 4;
const CLOSED = 'Closed connection';

export const mendConnection = (connection: Connection): void => {
  reportThrottling(connection.requestQueue);
  const connectAlone = connection.connect.bind(connection);
  let attempt: Promise<boolean> | undefined;
  connection.connect = (): Promise<boolean> => {
    if (attempt !== undefined) return attempt;
    if (!connection.isConnected()) {
      connection.chunks = [];
      connection.bytesBuffered = 0;
      connection.bytesNeeded = SIZE_BYTES;
    }
    attempt = connectAlone().finally(() => {
      attempt = undefined;
    });
    return attempt;
  };
  connection.disconnect = async (): Promise<boolean> => {
    const { socket, requestQueue } = connection;
    connection.authenticatedAt = null;
    connection.connectionStatus = 'disconnected';
    requestQueue.destroy();
    requestQueue.rejectAll(new Error(CLOSED));
    // A pending connection attempt has a caller that needs this error. No caller waits on a socket that is already open.
    if (socket?.connecting === true) socket.destroy(new Error(CLOSED));
    else socket?.destroy();
    return true;
  };
};

/** From this API version on, a metadata request can list no topics and can specify whether missing topics are created. */
const NO_TOPICS_SINCE = 4;

/** Clears the partition error codes, which only repeat that a leader or a replica is missing. */
const withoutPartitionErrors = (answer: MetadataAnswer): MetadataAnswer => ({
  ...answer,
  topicMetadata: answer.topicMetadata.map((topic) => ({
    ...topic,
    partitionMetadata: topic.partitionMetadata.map((one) => ({ ...one, partitionErrorCode: 0 })),
  })),
});

export const MENDED_METADATA: typeof Metadata = {
  ...Metadata,
  protocol:
    ({ version }) =>
    (asked): MetadataExchange => {
      const { request, response } = Metadata.protocol({ version })(asked);
      const isAboutNone = asked.topics.length === 0 && version >= NO_TOPICS_SINCE;
      const encode = async () => new Encoder().writeArray([]).writeBoolean(false);
      return {
        request: isAboutNone ? { ...request, encode } : request,
        response: {
          ...response,
          parse: (answer) => response.parse(withoutPartitionErrors(answer)),
        },
      };
    },
};

/** The driver's own definitions of requests, by the definitions of kafkajs that they replace. */
const REQUESTS: ReadonlyMap<object, object> = new Map<object, object>([
  [Metadata, MENDED_METADATA],
  [Fetch, CHECKED_FETCH],
]);

const mendBroker = (broker: BrokerInternals): BrokerInternals => {
  for (const connection of broker.connectionPool.pool) mendConnection(connection);
  const greet = broker.connect.bind(broker);
  broker.connect = (): Promise<void> =>
    greet().catch((error: Error) => {
      // The pool decides by the name of the error, so it overlooks this subclass.
      if (error.name === 'KafkaJSConnectionClosedError') error.name = 'KafkaJSConnectionError';
      throw error;
    });
  let lookup = broker.lookupRequest;
  const lookupOwn: typeof lookup = (apiKey, given) => lookup(apiKey, REQUESTS.get(given) ?? given);
  // kafkajs assigns this property anew whenever it connects.
  return Object.defineProperty(broker, 'lookupRequest', {
    get: () => lookupOwn,
    set: (next: typeof lookup): void => {
      lookup = next;
    },
  });
};

/** Must be called before the pool connects. */
export const mendPool = (pool: BrokerPool): BrokerPool => {
  const { createBroker } = pool;
  pool.createBroker = (options) => mendBroker(createBroker(options));
  return pool;
};
