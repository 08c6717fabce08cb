import { z } from 'zod';
import { networkSchema } from '#proto/network-schema.ts';
import { brokers, sasl, TOPIC_NAME, TOPIC_NAME_RULE, tls } from '#runtime/bus/kafka/access.ts';
import { DATE_ORDERS } from './flows/times.ts';

const file = z
  .string()
  .min(1)
  .describe('File, folder, pipe, or - for standard input; relative to the working directory');

const none = z.strictObject({ kind: z.literal('none') }).describe('No traffic');

const tunnelsFrom = z
  .array(networkSchema)
  .max(256)
  .default([])
  .describe(
    'Senders whose tunnels and mirrored traffic are decapsulated, in addition to all addresses that the Internet does not route',
  );

const pcap = z
  .strictObject({ kind: z.literal('pcap'), path: file, tunnelsFrom })
  .describe('Captures in pcap or pcapng format, plain or compressed with gzip, zstd or xz');

const flows = z
  .strictObject({
    kind: z.literal('flows'),
    path: file,
    dates: z
      .enum(DATE_ORDERS)
      .optional()
      .describe('How to read a date such as 5/7/2017, if no day above 12 in the table decides it'),
  })
  .describe(
    'Flow records with the columns of CICFlowMeter, as CSV or JSON lines, plain or compressed',
  );

const synthetic = z
  .strictObject({
    kind: z.literal('synthetic'),
    seed: z.int().min(0).max(0xffff_ffff).default(1).describe('Seed of the generator'),
    ratePps: z
      .number()
      .min(1)
      .max(100_000)
      .default(300)
      .describe('Average rate of benign packets per second; attacks are added to it'),
    attacks: z.boolean().default(true).describe('Whether the traffic includes attacks'),
    attackDelayS: z
      .number()
      .min(0)
      .max(86_400)
      .default(2)
      .describe('Delay before the first attack'),
    attackPauseS: z
      .number()
      .min(1)
      .max(86_400)
      .default(20)
      .describe('Pause after each round of attacks'),
  })
  .describe('Endless generated traffic, for trying things out');

const postgres = z
  .strictObject({
    kind: z.literal('postgres'),
    url: z
      .string()
      .regex(/^postgres(ql)?:\/\//, 'expected postgres://user@host/database')
      .describe('URL of the PostgreSQL or CockroachDB server that holds the table'),
    passwordFile: z
      .string()
      .min(1)
      .optional()
      .describe(
        'File whose first line is the password for the URL; without it, PGPASSWORD is used',
      ),
    table: z
      .string()
      .regex(/^([A-Za-z_][\w$]*\.)?[A-Za-z_][\w$]*$/, 'expected table or schema.table')
      .describe('Table of flows with the columns of CICFlowMeter, optionally as schema.table'),
    key: z
      .string()
      .regex(/^[A-Za-z_][\w$]*$/, 'expected the name of a column')
      .default('id')
      .describe(
        'Unique column by which rows are read in order; a row that appears later with a lower key is missed',
      ),
    batch: z.int().min(1).max(10_000).default(1_000).describe('Rows per query'),
    segmentRows: z
      .int()
      .min(1_000)
      .max(100_000_000)
      .default(250_000)
      .describe('With pollMs 0, the rows that are analysed together before the position is saved'),
    pollMs: z
      .int()
      .min(0)
      .max(3_600_000)
      .default(5_000)
      .describe(
        'How often the table is polled for new rows; with 0, the source ends at the end of the table',
      ),
  })
  .describe('A table of flow records in a PostgreSQL database, read in the order of its key');

const live = z
  .strictObject({
    kind: z.literal('live'),
    interface: z
      .string()
      .regex(/^[^\s/]{1,15}$/, 'is the name of a network interface, at most 15 characters')
      .describe('Network interface to capture from; needs root or CAP_NET_RAW'),
    bufferBytes: z
      .int()
      .min(1 << 16)
      .max(1 << 30)
      .default(8 << 20)
      .describe("Size of the kernel's receive buffer"),
    promiscuous: z
      .boolean()
      .default(true)
      .describe(
        'Whether frames for other hosts are captured too, as a mirror port or a tap requires',
      ),
    tunnelsFrom,
  })
  .describe('Live capture from a network interface');

const netflow = z
  .strictObject({
    kind: z.literal('netflow'),
    host: z
      .union([z.ipv4(), z.ipv6()])
      .default('127.0.0.1')
      .describe('An IP address to listen on (0.0.0.0 for all of them)'),
    port: z.int().min(0).max(65_535).default(2055).describe('UDP port; 0 picks a free one'),
    from: z
      .array(networkSchema)
      .min(1)
      .max(256)
      .default(['127.0.0.0/8', '::1'])
      .describe('Addresses and networks of the exporters; packets from all others are rejected'),
    waitS: z
      .int()
      .min(1)
      .max(600)
      .default(20)
      .describe(
        'How long a flow waits after its last packet for its other direction; extended if exporters are slower',
      ),
    flowsMax: z
      .int()
      .min(1_000)
      .max(1_000_000)
      .default(500_000)
      .describe('Flows that can wait at once, at about 200 bytes each'),
  })
  .describe('Flows that routers and switches send: NetFlow v5 and v9, IPFIX, sFlow v5');

/** Settings that all flow logs share. */
const log = {
  path: z
    .string()
    .min(1)
    .describe(
      'The log file, relative to the working directory; it need not exist yet. A * in its name stands for a date',
    ),
  follow: z
    .boolean()
    .default(true)
    .describe('Whether to keep reading as the log grows; a compressed log is always read once'),
  waitS: z
    .int()
    .min(0)
    .max(3_600)
    .default(70)
    .describe("How long a flow waits for earlier ones that are logged later, by the log's clock"),
  flowsMax: z
    .int()
    .min(1_000)
    .max(1_000_000)
    .default(100_000)
    .describe(
      'Flows that can wait at once, at about half a KiB each; above that, the oldest are analysed early',
    ),
  segmentLines: z
    .int()
    .min(1_000)
    .max(100_000_000)
    .default(250_000)
    .describe('Has no effect, and is accepted because older topologies may set it'),
};

const zeek = z
  .strictObject({ kind: z.literal('zeek'), ...log })
  .describe(
    "Zeek's conn.log with the dns.log, ssl.log and http.log beside it, as columns or JSON, while they grow and are rotated",
  );

const eve = z
  .strictObject({ kind: z.literal('eve'), ...log })
  .describe(
    "The flows, DNS answers, TLS handshakes, web requests and logins in Suricata's eve.json, while it grows and is rotated",
  );

const dns = z
  .strictObject({
    kind: z.literal('dns'),
    path: log.path,
    follow: log.follow,
    waitS: z
      .int()
      .min(1)
      .max(3_600)
      .default(10)
      .describe("How long a query waits for the line with its answer, by the log's clock"),
    flowsMax: log.flowsMax,
  })
  .describe(
    'The query log of dnsmasq, Unbound, BIND, CoreDNS or PowerDNS Recursor, as its own file or within syslog or the log of a container, while it grows and is rotated',
  );

const kafka = z
  .strictObject({
    kind: z.literal('kafka'),
    brokers,
    topic: z
      .string()
      .regex(TOPIC_NAME, TOPIC_NAME_RULE)
      .describe('Topic whose records are flows, each a JSON object or a protobuf of GoFlow2'),
    group: z
      .string()
      .regex(/^[\w.-]{1,249}$/, 'letters, digits and ._-')
      .default('cybermesh-flows')
      .describe('Consumer group to which the position is committed; each detector needs its own'),
    tls: tls.optional(),
    sasl: sasl.optional(),
    dates: z
      .enum(DATE_ORDERS)
      .optional()
      .describe(
        'How to read a date such as 5/7/2017 in records with the columns of CICFlowMeter; by default day-first',
      ),
    waitS: log.waitS,
    flowsMax: log.flowsMax.describe(
      'Flows that can wait at once; above that, the oldest are analysed early, but new ones of GoFlow2 are skipped',
    ),
  })
  .describe('Flow records in a topic of Apache Kafka');

export const config = z.strictObject({
  source: z
    .discriminatedUnion('kind', [
      ...[synthetic, pcap, flows, postgres, live, netflow, zeek, eve, dns, kafka, none],
    ] as const)
    .prefault({ kind: 'synthetic' })
    .describe('Where packets or flows come from'),
  batchMax: z
    .int()
    .min(1)
    .max(1_000)
    .default(1_000)
    .describe('Largest number of packets or flows in a batch'),
  batchDelayMs: z
    .int()
    .min(10)
    .max(60_000)
    .default(100)
    .describe('A live source passes on an incomplete batch after this time'),
  batchesInFlightMax: z
    .int()
    .min(1)
    .max(1_024)
    .default(16)
    .describe('Batches that can be in the pipeline at once'),
  resumeWaitMs: z
    .int()
    .min(100)
    .max(600_000)
    .default(10_000)
    .describe('How long to wait for the ensemble to be ready before reading begins anyway'),
  stallMs: z
    .int()
    .min(1_000)
    .max(3_600_000)
    .default(30_000)
    .describe('A warning is logged if batches in the pipeline make no progress for this long'),
});

export type TelemetryConfig = z.output<typeof config>;
export type SourceConfig = TelemetryConfig['source'];
export type LiveConfig = Extract<SourceConfig, { kind: 'live' }>;
export type ExporterConfig = Extract<SourceConfig, { kind: 'netflow' }>;
export type LogConfig = Extract<SourceConfig, { kind: 'zeek' | 'eve' | 'dns' }>;
export type TopicConfig = Extract<SourceConfig, { kind: 'kafka' }>;
export type SyntheticConfig = Extract<SourceConfig, { kind: 'synthetic' }>;
export type PostgresConfig = Extract<SourceConfig, { kind: 'postgres' }>;
