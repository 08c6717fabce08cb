import { z } from 'zod';
import { brokers, sasl, tls } from '#runtime/bus/kafka/access.ts';
import { DATE_ORDERS } from './flows/times.ts';

const file = z
  .string()
  .min(1)
  .describe('File, folder, pipe, or - for standard input; relative to the working directory');

const none = z.strictObject({ kind: z.literal('none') }).describe('No traffic');

const tunnelsFrom = z
  .array(z.union([z.cidrv4(), z.cidrv6(), z.ipv4(), z.ipv6()]))
  .max(256)
  .default([])
  .describe(
    'Senders of tunnels and mirrored traffic whose content counts, beside all addresses that the Internet does not route',
  );

const pcap = z
  .strictObject({ kind: z.literal('pcap'), path: file, tunnelsFrom })
  .describe('Captures: pcap or pcapng, plain or packed with gzip, zstd or xz');

const flows = z
  .strictObject({
    kind: z.literal('flows'),
    path: file,
    dates: z
      .enum(DATE_ORDERS)
      .optional()
      .describe('What 5/7/2017 is, for tables in which no day beyond 12 tells'),
  })
  .describe('Flow records with the columns of CICFlowMeter: CSV or JSON lines, plain or packed');

const synthetic = z
  .strictObject({
    kind: z.literal('synthetic'),
    seed: z.int().min(0).max(0xffff_ffff).default(1).describe('Seed of the generator'),
    ratePps: z
      .number()
      .min(1)
      .max(100_000)
      .default(300)
      .describe('Benign packets a second, on average; attacks come on top'),
    attacks: z.boolean().default(true).describe('Whether attacks are among the traffic'),
    attackDelayS: z
      .number()
      .min(0)
      .max(86_400)
      .default(2)
      .describe('Time before the first attack, s'),
    attackPauseS: z
      .number()
      .min(1)
      .max(86_400)
      .default(20)
      .describe('Pause after each round of attacks, s'),
  })
  .describe('Made-up traffic without end, for a machine that has none');

const postgres = z
  .strictObject({
    kind: z.literal('postgres'),
    url: z
      .string()
      .regex(/^postgres(ql)?:\/\//, 'expected postgres://user@host/database')
      .describe('Server that holds the table; PostgreSQL or CockroachDB'),
    passwordFile: z
      .string()
      .min(1)
      .optional()
      .describe('File whose first line is the password of the URL; else PGPASSWORD counts'),
    table: z
      .string()
      .regex(/^([A-Za-z_][\w$]*\.)?[A-Za-z_][\w$]*$/, 'expected table or schema.table')
      .describe('Table of flows with the columns of CICFlowMeter; a schema before a dot'),
    key: z
      .string()
      .regex(/^[A-Za-z_][\w$]*$/, 'expected the name of a column')
      .default('id')
      .describe('Unique column in whose order rows are read and must appear: no later row below'),
    batch: z.int().min(1).max(10_000).default(1_000).describe('Rows of one query, 1..10,000'),
    segmentRows: z
      .int()
      .min(1_000)
      .max(100_000_000)
      .default(250_000)
      .describe(
        'With pollMs 0: rows that are judged together, and after which the position is durable',
      ),
    pollMs: z
      .int()
      .min(0)
      .max(3_600_000)
      .default(5_000)
      .describe('New rows are looked for so often, ms; 0: the end of the table ends the source'),
  })
  .describe(
    'A table of flow records in a PostgreSQL database, read by its key; it goes on behind it',
  );

const live = z
  .strictObject({
    kind: z.literal('live'),
    interface: z
      .string()
      .regex(/^[^\s/]{1,15}$/, 'is the name of a network interface, at most 15 characters')
      .describe('Network interface to listen on; needs root or CAP_NET_RAW'),
    bufferBytes: z
      .int()
      .min(1 << 16)
      .max(1 << 30)
      .default(8 << 20)
      .describe('Frames that the kernel keeps for us at most, bytes'),
    promiscuous: z
      .boolean()
      .default(true)
      .describe('Whether frames for other hosts are read too, as a mirror port or a tap needs'),
    tunnelsFrom,
  })
  .describe('Packets of a network interface as they come');

const netflow = z
  .strictObject({
    kind: z.literal('netflow'),
    host: z
      .union([z.ipv4(), z.ipv6()])
      .default('127.0.0.1')
      .describe('An IP address to listen on (0.0.0.0 for all of this machine)'),
    port: z.int().min(0).max(65_535).default(2055).describe('UDP port; 0 takes a free one'),
    from: z
      .array(z.union([z.cidrv4(), z.cidrv6(), z.ipv4(), z.ipv6()]))
      .min(1)
      .max(256)
      .default(['127.0.0.0/8', '::1'])
      .describe('Exporters and their networks; packets of all others are refused'),
    waitS: z
      .int()
      .min(1)
      .max(600)
      .default(20)
      .describe(
        'A flow waits so long after its last packet for its other direction, s; longer where exporters tell it later',
      ),
    flowsMax: z
      .int()
      .min(1_000)
      .max(1_000_000)
      .default(500_000)
      .describe('Flows that wait at most, about 200 bytes each'),
  })
  .describe('Flows that routers and switches send: NetFlow v5 and v9, IPFIX, sFlow v5');

/** What logs of flows have in common, whoever writes them. */
const log = {
  path: z
    .string()
    .min(1)
    .describe('The log; relative to the working directory. It may come later than the node'),
  follow: z
    .boolean()
    .default(true)
    .describe('Goes on with what is added to the log; a packed one is read once in any case'),
  waitS: z
    .int()
    .min(0)
    .max(3_600)
    .default(70)
    .describe(
      'A flow waits so long for earlier ones that are told later, s of the time of the log',
    ),
  flowsMax: z
    .int()
    .min(1_000)
    .max(1_000_000)
    .default(100_000)
    .describe('Flows that wait at most, about half a KiB each; beyond it the oldest go on early'),
  segmentLines: z
    .int()
    .min(1_000)
    .max(100_000_000)
    .default(250_000)
    .describe('Has no effect: the position follows what was judged. Older topologies may name it'),
};

const zeek = z
  .strictObject({ kind: z.literal('zeek'), ...log })
  .describe(
    "Zeek's conn.log with the dns.log, ssl.log and http.log beside it, as columns or JSON, while they grow and rotate",
  );

const eve = z
  .strictObject({ kind: z.literal('eve'), ...log })
  .describe(
    "Suricata's eve.json, of which flows, names, handshakes of TLS, web requests and logins count, while it grows and is rotated",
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
      .describe('A question waits so long for the line with its answer, s of the time of the log'),
    flowsMax: log.flowsMax,
  })
  .describe(
    'The query log of dnsmasq, Unbound, BIND or CoreDNS, as its own file or within syslog, while it grows and is rotated',
  );

const kafka = z
  .strictObject({
    kind: z.literal('kafka'),
    brokers,
    topic: z
      .string()
      .regex(/^[\w.-]{1,249}$/, 'letters, digits and ._-')
      .describe('Topic whose records are flows, each a JSON object'),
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
      .describe('What 5/7/2017 is in records with the columns of CICFlowMeter; else day-first'),
    waitS: log.waitS,
    flowsMax: log.flowsMax,
  })
  .describe('Flow records in a topic of Apache Kafka');

export const config = z.strictObject({
  source: z
    .discriminatedUnion('kind', [
      ...[synthetic, pcap, flows, postgres, live, netflow, zeek, eve, dns, kafka, none],
    ] as const)
    .prefault({ kind: 'synthetic' })
    .describe('Where packets or flows come from'),
  batchMax: z.int().min(1).max(1_000).default(1_000).describe('Most packets or flows in a batch'),
  batchDelayMs: z
    .int()
    .min(10)
    .max(60_000)
    .default(100)
    .describe('An endless source hands out what it has after this time, ms'),
  batchesInFlightMax: z
    .int()
    .min(1)
    .max(1_024)
    .default(16)
    .describe('Batches handed out and not yet processed to their end, at most'),
  resumeWaitMs: z
    .int()
    .min(100)
    .max(600_000)
    .default(10_000)
    .describe('Without a word from the ensemble, reading begins after this time, ms'),
  stallMs: z
    .int()
    .min(1_000)
    .max(3_600_000)
    .default(30_000)
    .describe('Batches in flight without progress for this time are reported in the log, ms'),
});

export type TelemetryConfig = z.output<typeof config>;
export type SourceConfig = TelemetryConfig['source'];
export type LiveConfig = Extract<SourceConfig, { kind: 'live' }>;
export type ExporterConfig = Extract<SourceConfig, { kind: 'netflow' }>;
export type LogConfig = Extract<SourceConfig, { kind: 'zeek' | 'eve' | 'dns' }>;
export type TopicConfig = Extract<SourceConfig, { kind: 'kafka' }>;
export type SyntheticConfig = Extract<SourceConfig, { kind: 'synthetic' }>;
export type PostgresConfig = Extract<SourceConfig, { kind: 'postgres' }>;
