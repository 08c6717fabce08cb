/**
 * Corrects faults of kafkajs 2.2.4. Importing this module is enough.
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
import Broker from 'kafkajs/src/broker/index.js';
import Connection from 'kafkajs/src/network/connection.js';
import RequestQueue from 'kafkajs/src/network/requestQueue/index.js';
import Encoder from 'kafkajs/src/protocol/encoder.js';
import Metadata, {
  type MetadataAnswer,
  type MetadataExchange,
} from 'kafkajs/src/protocol/requests/metadata/index.js';

const LOOK_AGAIN_MS = 10;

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

export const THROTTLED_EVENT = 'network.throttled';
const throttle = RequestQueue.prototype.maybeThrottle;

RequestQueue.prototype.maybeThrottle = function (pauseMs): void {
  throttle.call(this, pauseMs);
  if (pauseMs) this.instrumentationEmitter?.emit(THROTTLED_EVENT, { broker: this.broker, pauseMs });
};

/** Each response begins with its size. */
const SIZE_BYTES = 4;

const attempts = new WeakMap<Connection, Promise<boolean>>();
const connectAlone = Connection.prototype.connect;

Connection.prototype.connect = function (): Promise<boolean> {
  const open = attempts.get(this);
  if (open !== undefined) return open;
  if (!this.isConnected()) {
    this.chunks = [];
    this.bytesBuffered = 0;
    this.bytesNeeded = SIZE_BYTES;
  }
  const attempt = connectAlone.call(this).finally(() => attempts.delete(this));
  attempts.set(this, attempt);
  return attempt;
};

const CLOSED = 'Closed connection';

Connection.prototype.disconnect = async function (): Promise<boolean> {
  const { socket } = this;
  this.authenticatedAt = null;
  this.connectionStatus = 'disconnected';
  this.requestQueue.destroy();
  this.requestQueue.rejectAll(new Error(CLOSED));
  // A pending connection attempt has a caller that needs this error. No caller waits on a socket that is already open.
  if (socket?.connecting === true) socket.destroy(new Error(CLOSED));
  else socket?.destroy();
  return true;
};

const greet = Broker.prototype.connect;

Broker.prototype.connect = function (): Promise<void> {
  return greet.call(this).catch((error: Error) => {
    // The pool decides by the name of the error, so it overlooks this subclass.
    if (error.name === 'KafkaJSConnectionClosedError') error.name = 'KafkaJSConnectionError';
    throw error;
  });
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

const exchangeOf = Metadata.protocol;

Metadata.protocol = ({ version }) => {
  const exchange = exchangeOf({ version });
  return (asked): MetadataExchange => {
    const { request, response } = exchange(asked);
    const isAboutNone = asked.topics.length === 0 && version >= NO_TOPICS_SINCE;
    const encode = async () => new Encoder().writeArray([]).writeBoolean(false);
    return {
      request: isAboutNone ? { ...request, encode } : request,
      response: { ...response, parse: (answer) => response.parse(withoutPartitionErrors(answer)) },
    };
  };
};
