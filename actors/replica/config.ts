import { z } from 'zod';

export const TIMEOUT_MS = 1000;

export const config = z.strictObject({
  name: z.string().min(1).describe('Name of this validator in the genesis file'),
  key: z.string().min(1).describe('Private key: a PEM file in <dataDir>/keys, or an absolute path'),
  listen: z.string().min(1).describe('Multiaddr to listen on, such as /ip4/127.0.0.1/tcp/7001'),
  peers: z
    .record(z.string(), z.string())
    .describe('Maps the name of each validator in the genesis file to its multiaddr'),
  protocol: z
    .string()
    .startsWith('/')
    .default('/cybermesh/consensus/1')
    .describe('Protocol id of the libp2p streams between validators'),
  timeoutMs: z.int().min(50).default(TIMEOUT_MS).describe('Initial view timeout'),
  timeoutMinMs: z.int().min(50).default(500).describe('Shortest view timeout'),
  timeoutMaxMs: z.int().min(100).default(30_000).describe('Longest view timeout'),
  heartbeatMs: z.int().min(50).default(500).describe('Interval between heartbeats'),
  heartbeatsMissedMax: z
    .int()
    .min(2)
    .default(6)
    .describe('Heartbeats that a peer must miss in a row before it is suspected'),
  queueFramesMax: z
    .int()
    .min(16)
    .default(4096)
    .describe('Frames that can wait for one peer; above that, the oldest is dropped'),
  queueBytesMax: z
    .int()
    .min(1 << 20)
    .default(64 << 20)
    .describe('Bytes that can wait for one peer; above that, the oldest frame is dropped'),
});

export type ReplicaConfig = z.output<typeof config>;
