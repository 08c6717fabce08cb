import { z } from 'zod';
import { brokers, protocolText, sasl, tls } from '#runtime/bus/kafka/access.ts';

const MIB = 1 << 20;
const HOUR_MS = 3_600_000;

const recordBytesMax = z
  .int()
  .min(1024)
  .max(16 * MIB)
  .default(MIB + 4096)
  .describe('Largest record, including its key and headers; a message itself can have 1 MiB');
const fetchesOpenMax = z
  .int()
  .min(1)
  .default(1024)
  .describe('Long polls that can wait at once; further ones are answered after 100 ms');
const topics = z
  .record(z.string(), z.string())
  .default({})
  .describe('Renames topics: maps each canonical name to the name on the broker');
const embedded = z
  .strictObject({
    driver: z.literal('embedded').default('embedded').describe('The implementation of the bus'),
    partitions: z
      .int()
      .min(1)
      .max(64)
      .default(3)
      .describe('Partitions of each topic; lowering it removes none from a bus that has been used'),
    recordBytesMax,
    topicBytesMax: z
      .int()
      .min(MIB)
      .default(1024 * MIB)
      .describe('Largest size of a topic; records that have been consumed are dropped first'),
    fetchesOpenMax,
    topics,
  })
  .describe('A durable log in the data folder, for one process');

const create = z
  .strictObject({
    partitions: z.int().min(1).max(1024).default(3).describe('Partitions of a new topic'),
    replication: z.int().min(1).max(15).default(1).describe('Replicas of each partition'),
    retentionMs: z
      .int()
      .min(HOUR_MS)
      .default(7 * 24 * HOUR_MS)
      .describe('How long the brokers keep records'),
    inSyncMin: z
      .int()
      .min(1)
      .max(15)
      .optional()
      .describe(
        'Replicas that must store a record before it is acknowledged; by default 2 if there are 3 or more, otherwise 1',
      ),
  })
  .refine(({ replication, inSyncMin = 1 }) => inSyncMin <= replication, {
    message: 'at most as many as replication',
    path: ['inSyncMin'],
  })
  .describe('Settings with which missing topics are created');

const kafka = z
  .strictObject({
    driver: z.literal('kafka').describe('The implementation of the bus'),
    brokers,
    clientId: protocolText
      .min(1)
      .default('cybermesh')
      .describe("Client id, which appears in the brokers' logs"),
    tls: tls.optional(),
    sasl: sasl.optional(),
    create: create
      .optional()
      .describe(
        'Missing topics are created with these settings; without them, a missing topic fails the start',
      ),
    groupPrefix: protocolText
      .regex(/^[\w.-]*$/, 'letters, digits and ._-')
      .default('cybermesh-')
      .describe(
        "Prefix of the consumer groups' names; use a different one for each chain on a Kafka cluster",
      ),
    deliveryMs: z
      .int()
      .min(500)
      .max(4500)
      .default(4000)
      .describe(
        "Time after which a publish fails with `unavailable`; the publisher's own deadline is 5 s",
      ),
    requestMs: z
      .int()
      .min(2000)
      .max(120_000)
      .default(10_000)
      .describe('Time without a response after which the connection to a broker is reopened'),
    recordBytesMax,
    fetchesOpenMax,
    topics,
  })
  .describe('Apache Kafka; tested with 3.9 and 4.1');

export const config = z.discriminatedUnion('driver', [embedded, kafka]);

export type BusConfig = z.output<typeof config>;
export type KafkaConfig = Extract<BusConfig, { driver: 'kafka' }>;
export type EmbeddedConfig = Extract<BusConfig, { driver: 'embedded' }>;
