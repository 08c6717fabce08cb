/** The sections of a topology file other than its supervision tree (schema.ts). */
import { z } from 'zod';
import { OTLP_INTERVAL_MS, SHUTDOWN_PHASES } from '#runtime/spec.ts';
import { nodesSection, word } from './nodes-section.ts';

/** A topology with more actor threads than this is assumed to be a mistake. */
export const THREADS_MAX = 64;

export const threads = z.strictObject({
  spares: z
    .int()
    .min(0)
    .max(8)
    .default(1)
    .describe('Standby threads that replace dead ones; 0 keeps none'),
  heapMb: z
    .int()
    .min(32)
    .max(65_536)
    .default(2048)
    .describe(
      'Heap limit of one thread, in MiB; a thread that exceeds it is terminated and its actors restart',
    ),
  offHeapMb: z
    .int()
    .min(16)
    .max(65_536)
    .default(1024)
    .describe('The same limit for the array buffers of one thread, which lie outside its heap'),
  silentMs: z
    .int()
    .min(10_000) // Creating an embedded database blocks its thread for several seconds.
    .max(600_000)
    .default(30_000)
    .describe(
      'A thread that does not respond for this long outside native code is assumed to be in an endless loop',
    ),
});

const shutdownPhase = z.strictObject({
  name: word.describe('Name of the phase, to which actors refer in `phase`'),
  deadlineMs: z.int().min(0).max(60_000).describe('How long the phase may take'),
});

export const nodeSection = z.strictObject({
  name: word.default('local').describe('Name of this node in logs and metrics'),
  dataDir: z
    .string()
    .min(1)
    .default('./data')
    .describe('Folder for all persistent data, relative to the working directory'),
  keyFile: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Private key that identifies this node to others; by default node.pem in the data folder',
    ),
  unreachableMs: z
    .int()
    .min(1000)
    .max(600_000)
    .default(10_000)
    .describe('Another node that is silent for this long is unreachable'),
  logLevel: z
    .enum(['debug', 'info', 'warn', 'error'])
    .default('info')
    .describe('Lowest level that is logged'),
  threads: threads
    .prefault({})
    .describe('Limits of each actor thread, and the number of standby threads'),
  shutdown: z
    .array(shutdownPhase)
    .min(1)
    .max(16)
    .default([...SHUTDOWN_PHASES])
    .describe('The phases in which actors finish their pending work at shutdown, in order'),
  trace: z
    .strictObject({
      carried: z.boolean().default(true).describe('Whether messages carry W3C trace context'),
      ratio: z
        .number()
        .min(0)
        .max(1)
        .default(0)
        .describe('Share of traces that are recorded; node runtime trace raises it temporarily'),
    })
    .prefault({})
    .describe('Tracing of messages'),
  otlp: z
    .strictObject({
      url: z
        .string()
        .regex(/^https?:\/\/[^\s@]+$/, 'expected http://host:4318, credentials in headersFile')
        .describe('OTLP/HTTP endpoint of a collector; /v1/traces and /v1/metrics are appended'),
      headersFile: z
        .string()
        .min(1)
        .optional()
        .describe('File with HTTP headers for the collector, one per line, as name: value'),
      intervalMs: z
        .int()
        .min(100)
        .max(3_600_000)
        .default(OTLP_INTERVAL_MS)
        .describe('Interval between two exports'),
    })
    .optional()
    .describe('Exports recorded spans and all metrics to an OpenTelemetry collector'),
  flight: z
    .strictObject({
      messages: z
        .int()
        .min(0)
        .max(4096)
        .default(32)
        .describe('Recent messages of each actor that are kept for its crash report; 0 keeps none'),
    })
    .prefault({})
    .describe('The flight recorder of each actor'),
});

export const databaseSection = z.strictObject({
  url: z
    .string()
    .regex(/^(embedded$|postgres(ql)?:\/\/)/, 'expected embedded or postgres://user@host/database')
    .default('embedded')
    .describe('Either embedded, for PGlite in the data folder, or the postgres:// URL of a server'),
});

export const genesisSection = z.strictObject({
  create: z
    .boolean()
    .default(false)
    .describe(
      'Creates keys and a genesis file in the data folder at the first start; only for a single process',
    ),
  file: z.string().min(1).optional().describe('Genesis file, relative to the topology file'),
  sha256: z
    .string()
    .regex(/^[0-9a-f]{64}$/, 'expected 64 hexadecimal digits in lower case')
    .optional()
    .describe('Pinned SHA-256 of the genesis configuration'),
});

/** Sections that belong to the actor of the same name, which reads them as `config: $bus`. */
export const ACTOR_SECTIONS = ['bus', 'api'] as const;

export const SECTIONS = {
  node: nodeSection,
  nodes: nodesSection,
  database: databaseSection,
  genesis: genesisSection,
} as const;

export const SECTION_NAMES: readonly string[] = [
  'node',
  'nodes',
  'bus',
  'database',
  'genesis',
  'api',
  'templates',
  'supervise',
];
