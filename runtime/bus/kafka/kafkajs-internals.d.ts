/**
 * Types of the parts of kafkajs 2.2.4 that the driver uses and that are not in its public API, mainly requests to one
 * broker. The version is pinned. Offsets are decimal texts, as in the library.
 */
declare module 'kafkajs/src/broker/index.js' {
  import type Connection from 'kafkajs/src/network/connection.js';

  export type Partitioned<P> = {
    readonly topic: string;
    readonly partitions: readonly P[];
  };
  export type FetchedMessage = {
    readonly offset: string;
    /** Missing in the message format before Kafka 0.10. */
    readonly timestamp?: string;
    readonly key: Uint8Array | null;
    readonly value: Uint8Array | null;
    /** Missing in the message formats before Kafka 0.11. */
    readonly headers?: {
      readonly [name: string]: Uint8Array | null | readonly (Uint8Array | null)[];
    };
    readonly isControlRecord: boolean;
    /** Missing in the message formats before Kafka 0.11. */
    readonly batchContext?: { readonly producerId: string; readonly inTransaction: boolean };
  };
  export type FetchedPartition = {
    readonly partition: number;
    readonly highWatermark: string;
    /** The end offset visible to READ_COMMITTED consumers. */
    readonly lastStableOffset: string;
    readonly abortedTransactions?: readonly {
      readonly producerId: string;
      readonly firstOffset: string;
    }[];
    readonly messages: readonly FetchedMessage[];
    /** Added by batches.ts: the offset after the last batch, which may have no records left. */
    readonly next?: number | undefined;
    /** Added by batches.ts: the last batch, if it is too large to be read. */
    readonly skipped?: { readonly offset: number; readonly records: number } | undefined;
    /**
     * Added by batches.ts: damage before the first message. `end` is the offset after it, if that can be told, and `digest` identifies
     * the damaged bytes.
     */
    readonly damaged?: { readonly end: number | undefined; readonly digest: number } | undefined;
  };
  export type Placed = { readonly partition: number; readonly offset: string };
  export type TopicMetadata = {
    readonly topic: string;
    readonly partitionMetadata: readonly {
      readonly partitionId: number;
      readonly leader: number;
    }[];
  };

  /** One broker. Every call rejects with an error of kafkajs. One error code in an answer rejects the whole answer. */
  export type Broker = {
    readonly connectionPool: {
      readonly host: string;
      readonly port: number;
      getConnection(index?: number): Promise<unknown>;
    };
    isConnected(): boolean;
    disconnect(): Promise<void>;
    produce(request: {
      readonly topicData: readonly Partitioned<{
        readonly partition: number;
        readonly firstSequence: number;
        readonly messages: readonly {
          readonly key: Buffer;
          readonly value: Buffer;
          readonly headers: { readonly [name: string]: string };
        }[];
      }>[];
      readonly acks: number;
      readonly timeout: number;
      readonly producerId: string;
      readonly producerEpoch: number;
    }): Promise<{
      readonly topics: readonly {
        readonly partitions: readonly { readonly partition: number; readonly baseOffset: string }[];
      }[];
    }>;
    fetch(request: {
      readonly isolationLevel: 0 | 1;
      readonly maxWaitTime: number;
      readonly minBytes: number;
      readonly maxBytes: number;
      readonly topics: readonly Partitioned<{
        readonly partition: number;
        readonly fetchOffset: string;
        readonly maxBytes: number;
      }>[];
    }): Promise<{
      readonly responses: readonly {
        readonly topicName: string;
        readonly partitions: readonly FetchedPartition[];
      }[];
    }>;
    listOffsets(request: {
      readonly replicaId: number;
      readonly isolationLevel: 0 | 1;
      /** A `timestamp` of -1 requests the latest offset, and -2 the earliest. */
      readonly topics: readonly Partitioned<{
        readonly partition: number;
        readonly timestamp: number;
      }>[];
    }): Promise<{ readonly responses: readonly Partitioned<Placed>[] }>;
    findGroupCoordinator(request: {
      readonly groupId: string;
      readonly coordinatorType: number;
    }): Promise<{ readonly coordinator: { readonly nodeId: number } }>;
    offsetFetch(request: {
      readonly groupId: string;
      readonly topics: readonly Partitioned<{ readonly partition: number }>[];
    }): Promise<{ readonly responses: readonly Partitioned<Placed>[] }>;
    offsetCommit(request: {
      readonly groupId: string;
      readonly groupGenerationId: number;
      readonly memberId: string;
      readonly retentionTime: string;
      readonly topics: readonly Partitioned<Placed>[];
    }): Promise<unknown>;
    initProducerId(request: {
      readonly transactionalId: string | null;
      readonly transactionTimeout: number;
    }): Promise<{ readonly producerId: string; readonly producerEpoch: number }>;
    createTopics(request: {
      readonly topics: readonly {
        readonly topic: string;
        readonly numPartitions: number;
        readonly replicationFactor: number;
        readonly configEntries: readonly { readonly name: string; readonly value: string }[];
      }[];
      readonly timeout: number;
    }): Promise<unknown>;
    describeConfigs(request: {
      readonly resources: readonly {
        readonly type: number;
        readonly name: string;
        readonly configNames: readonly string[];
      }[];
    }): Promise<{
      readonly resources: readonly {
        readonly resourceName: string;
        readonly configEntries: readonly {
          readonly configName: string;
          readonly configValue: string;
        }[];
      }[];
    }>;
  };
  /** What mends.ts changes of a broker. */
  export type BrokerInternals = {
    readonly connectionPool: { readonly pool: readonly Connection[] };
    /** Picks the newest version of a request that the broker knows. */
    lookupRequest: (apiKey: number, definition: object) => unknown;
    /** Opens a connection, asks for the versions of the protocol, and logs in. */
    connect(): Promise<void>;
  };
}

declare module 'kafkajs/src/cluster/brokerPool.js' {
  import type { Broker, BrokerInternals, TopicMetadata } from 'kafkajs/src/broker/index.js';

  export default class BrokerPool {
    constructor(options: {
      readonly connectionPoolBuilder: unknown;
      readonly logger: unknown;
      readonly retry: { readonly retries: number; readonly initialRetryTime: number };
      readonly allowAutoTopicCreation: boolean;
      readonly authenticationTimeout: number;
      readonly metadataMaxAge: number;
    });
    createBroker: (options: object) => BrokerInternals;
    readonly metadata: {
      readonly controllerId: number;
      readonly topicMetadata: readonly TopicMetadata[];
    } | null;
    connect(): Promise<void>;
    disconnect(): Promise<void>;
    /** Asks for the brokers, and for the partitions of these topics. */
    refreshMetadata(topics: readonly string[]): Promise<void>;
    findBroker(options: { readonly nodeId: number | string }): Promise<Broker>;
    findConnectedBroker(): Promise<Broker>;
  }
}

declare module 'kafkajs/src/cluster/connectionPoolBuilder.js' {
  import type { Socket } from 'node:net';

  export type SocketRequest = {
    readonly host: string;
    readonly port: number;
    readonly onConnect: () => void;
  };
  export type Place = { readonly host: string; readonly port: number };
  export type Builder = { readonly build: (place?: Place) => Promise<unknown> };
  const build: (options: {
    readonly socketFactory: (request: SocketRequest) => Socket;
    readonly brokers: readonly string[];
    readonly ssl: boolean;
    readonly sasl:
      | { readonly mechanism: string; readonly username: string; readonly password: string }
      | undefined;
    readonly clientId: string;
    readonly connectionTimeout: number;
    readonly requestTimeout: number;
    readonly enforceRequestTimeout: boolean;
    readonly maxInFlightRequests: number | null;
    readonly logger: unknown;
    readonly reauthenticationThreshold: number;
    /** Gets the events of all connections. `broker` is `host:port`. */
    readonly instrumentationEmitter: {
      readonly emit: (
        event: string,
        about: { readonly broker: string; readonly pauseMs?: number },
      ) => void;
    };
  }) => Builder;
  export default build;
}

declare module 'kafkajs/src/loggers/index.js' {
  export const createLogger: (options: {
    readonly level: number;
    readonly logCreator: () => () => void;
  }) => unknown;
}

declare module 'kafkajs/src/protocol/message/compression/index.js' {
  type Codec = {
    readonly compress: (encoder: unknown) => Promise<Buffer>;
    readonly decompress: (bytes: Buffer) => Promise<Buffer>;
  };
  export const Types: { readonly [name in 'None' | 'GZIP' | 'Snappy' | 'LZ4' | 'ZSTD']: number };
  export const Codecs: { [type: number]: () => Codec };
}

declare module 'kafkajs/src/network/requestQueue/index.js' {
  export default class RequestQueue {
    throttleCheckTimeoutId: NodeJS.Timeout | null;
    readonly throttledUntil: number;
    readonly pending: readonly unknown[];
    readonly broker: string;
    readonly instrumentationEmitter: {
      readonly emit: (event: string, about: object) => void;
    } | null;
    checkPendingRequests(): void;
    maybeThrottle(pauseMs: number | null | undefined): void;
    destroy(): void;
    rejectAll(error: Error): void;
    scheduleCheckPendingRequests(): void;
  }
}

declare module 'kafkajs/src/network/connection.js' {
  import type { Socket } from 'node:net';
  import type { SocketRequest } from 'kafkajs/src/cluster/connectionPoolBuilder.js';
  import type RequestQueue from 'kafkajs/src/network/requestQueue/index.js';

  export default class Connection {
    constructor(options: {
      readonly socketFactory: (request: SocketRequest) => Socket;
      readonly [option: string]: unknown;
    });
    /** The received part of a response, its size, and the size at which it is looked at again. */
    chunks: Buffer[];
    bytesBuffered: number;
    bytesNeeded: number;
    isConnected(): boolean;
    send(exchange: { readonly request: object; readonly response: object }): Promise<unknown>;
    socket: Socket | undefined;
    authenticatedAt: unknown;
    connectionStatus: 'connected' | 'disconnecting' | 'disconnected';
    readonly requestQueue: RequestQueue;
    connect(): Promise<boolean>;
    disconnect(): Promise<boolean>;
  }
}

declare module 'kafkajs/src/protocol/encoder.js' {
  export default class Encoder {
    writeArray(items: readonly string[]): this;
    writeBoolean(value: boolean): this;
  }
}

declare module 'kafkajs/src/protocol/requests/metadata/index.js' {
  export type MetadataAnswer = {
    readonly topicMetadata: readonly {
      readonly partitionMetadata: readonly { readonly partitionErrorCode: number }[];
    }[];
  };
  export type MetadataExchange = {
    readonly request: { readonly encode: () => Promise<unknown> };
    readonly response: { readonly parse: (answer: MetadataAnswer) => Promise<MetadataAnswer> };
  };
  const definition: {
    protocol: (given: {
      readonly version: number;
    }) => (asked: { readonly topics: readonly string[] }) => MetadataExchange;
  };
  export default definition;
}

declare module 'kafkajs/src/protocol/decoder.js' {
  export default class Decoder {
    constructor(bytes: Buffer | null);
    forward(bytes: number): void;
    readInt16(): number;
    readInt32(): number;
    readInt64(): bigint;
    readString(): string;
    readBytes(): Buffer | null;
    readVarIntBytes(): Buffer | null;
    readArray<T>(read: () => T): T[];
    readArrayAsync<T>(read: () => Promise<T>): Promise<T[]>;
  }
}

declare module 'kafkajs/src/protocol/messageSet/decoder.js' {
  import type { FetchedMessage } from 'kafkajs/src/broker/index.js';
  import type Decoder from 'kafkajs/src/protocol/decoder.js';

  export default function decode(from: Decoder, bytes: number): Promise<FetchedMessage[]>;
}

declare module 'kafkajs/src/protocol/recordBatch/record/v0/decoder.js' {
  import type { FetchedMessage } from 'kafkajs/src/broker/index.js';
  import type Decoder from 'kafkajs/src/protocol/decoder.js';

  export default function decode(from: Decoder, batchContext: object): FetchedMessage;
}

declare module 'kafkajs/src/protocol/recordBatch/crc32C/crc32C.js' {
  export default function crc32c(bytes: Uint8Array): number;
}

declare module 'kafkajs/src/protocol/requests/fetch/index.js' {
  type Part = { readonly partition: number; readonly fetchOffset: string };
  type Asked = { readonly topics: readonly { readonly partitions: readonly Part[] }[] };
  const definition: {
    protocol: (given: { readonly version: number }) => (asked: Asked) => {
      readonly response: { readonly decode: (bytes: Buffer) => Promise<unknown> };
    };
  };
  export default definition;
}
