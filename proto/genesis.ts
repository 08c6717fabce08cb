/**
 * The genesis file: who validates, who may produce what, and the rules that every validator repeats. Its
 * configuration hash is the identity of a chain and the one thing that an enforcement agent pins: it holds no ports
 * and no paths, and does not depend on how the file is formatted.
 */
import { z } from 'zod';
import { fromHex, hex, utf8 } from './bytes.ts';
import { type Committee, committeeOf, VALIDATORS_MAX } from './consensus/committee.ts';
import type { Crypto } from './crypto.ts';
import { canonicalJson, parseJson } from './json.ts';
import { networkSchema } from './network-schema.ts';
import { err, ok, type Result } from './result.ts';
import { textOf, UNREADABLE } from './text.ts';

export const GENESIS_BYTES_MAX = 1024 * 1024;
/** A different version of the state machine means a different chain, unless governance changes the version. */
export const STATE_MACHINE_VERSION = 1;

const name = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,63}$/)
  .describe('Up to 64 lower-case letters, digits, dots, dashes and underscores');
const publicKey = z
  .string()
  .regex(/^[0-9a-f]{64}$/)
  .describe('Ed25519 public key, 32 bytes in lower-case hex');
const count = (max: number) => z.int().min(1).max(max);

export const producerRoles = ['detector', 'operator', 'enforcer'] as const;
export type ProducerRole = (typeof producerRoles)[number];

const validatorSchema = z.strictObject({
  name,
  publicKey,
  weight: count(1_000_000).describe('Voting power, as an integer'),
});

const producerSchema = z.strictObject({
  name,
  publicKey,
  role: z.enum(producerRoles).describe('Determines which kinds of messages its key may sign'),
  quotaPerMinute: count(10_000_000).describe(
    'Messages per minute that a validator accepts from it',
  ),
});

const parametersSchema = z.strictObject({
  stateMachine: z.literal(STATE_MACHINE_VERSION).describe('Version of the state machine'),
  blockTxMax: count(5000).describe('Transactions in a block'),
  blockBytesMax: count(16 * 1024 * 1024).describe('Total size of the transactions in a block'),
  blockTimeSkewMs: count(3_600_000).describe(
    'How far the time of a transaction may differ from that of its block',
  ),
  acceptanceSkewMs: count(60_000).describe(
    "How far the time of a block may be ahead of a validator's clock and still get its vote",
  ),
  nonceTtlMs: z
    .int()
    .min(600_000)
    .max(86_400_000)
    .describe('How long nonces are remembered, in block time; at least twice blockTimeSkewMs'),
  anomalyTtlMs: count(366 * 86_400_000).describe(
    'How long an anomaly or evidence stays in the state',
  ),
  ladderMemoryMs: count(366 * 86_400_000).describe(
    'How long an offence counts towards the TTL of the next policy',
  ),
  ttlLadderS: z
    .array(count(366 * 86_400))
    .min(1)
    .max(16)
    .describe(
      'TTLs of the first, second and further policies against a target; the last one repeats',
    ),
  minConfidencePpm: z
    .int()
    .min(0)
    .max(1_000_000)
    .describe('Anomalies with a lower confidence, in parts per million, lead to no policy'),
  maxPrefixV4: z.int().min(1).max(32).describe('Shortest IPv4 prefix that a policy may name'),
  maxPrefixV6: z.int().min(1).max(128).describe('Shortest IPv6 prefix that a policy may name'),
  activePoliciesMax: count(1_000_000).describe('Policies that can be in force at once'),
  policiesPerMinuteMax: count(100_000).describe('New policies per minute of block time'),
  policyBytesMax: count(128 * 1024).describe('Largest size of the rule of one policy'),
  detectorsMayPropose: z
    .boolean()
    .describe('Whether producers with the role detector may publish on ai.policy.v1'),
  reputationFirst: count(1_000_000).describe('Reputation of a validator at genesis'),
  reputationMin: z
    .int()
    .min(0)
    .max(1_000_000)
    .describe(
      'A validator with less would lead no later epoch; there is only one epoch so far, so this has no effect',
    ),
  misbehaviourCost: count(1_000_000).describe(
    'Reputation that a validator loses for proven misbehaviour',
  ),
});

export const genesisSchema = z.strictObject({
  chainId: name.describe('Name of the chain, to which every consensus signature is bound'),
  timeMs: z.int().min(0).describe('Genesis time in Unix milliseconds; every block is later'),
  validators: z.array(validatorSchema).min(1).max(VALIDATORS_MAX),
  producers: z.array(producerSchema).max(4096),
  parameters: parametersSchema,
  neverBlock: z
    .array(networkSchema)
    .max(4096)
    .describe('Networks and addresses that no policy may block'),
});

export type Genesis = z.output<typeof genesisSchema>;
export type GenesisParameters = Genesis['parameters'];

export const defaultParameters: GenesisParameters = {
  stateMachine: STATE_MACHINE_VERSION,
  blockTxMax: 500,
  blockBytesMax: 8 * 1024 * 1024,
  blockTimeSkewMs: 300_000,
  acceptanceSkewMs: 5000,
  nonceTtlMs: 900_000,
  anomalyTtlMs: 30 * 86_400_000,
  ladderMemoryMs: 30 * 86_400_000,
  ttlLadderS: [600, 3600, 86_400, 604_800],
  minConfidencePpm: 700_000,
  maxPrefixV4: 24,
  maxPrefixV6: 64,
  activePoliciesMax: 10_000,
  policiesPerMinuteMax: 600,
  policyBytesMax: 64 * 1024,
  detectorsMayPropose: false,
  reputationFirst: 100,
  reputationMin: 50,
  misbehaviourCost: 50,
};

/** Addresses that must never be blocked: loopback, link-local, multicast, broadcast and unspecified. */
export const defaultNeverBlock: readonly string[] = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/4',
  '255.255.255.255/32',
  '::/128',
  '::1/128',
  'fe80::/10',
  'ff00::/8',
];

const repeated = (values: readonly string[]): string | undefined =>
  values.find((value, index) => values.indexOf(value) !== index);

/** Checks the constraints that span several fields. Returns undefined if all hold. */
const contradiction = (genesis: Genesis): string | undefined => {
  const { validators, producers, parameters } = genesis;
  const sameValidator = repeated(validators.map((one) => one.name));
  if (sameValidator !== undefined) return `validators: name ${sameValidator} stands twice`;
  const sameProducer = repeated(producers.map((one) => one.name));
  if (sameProducer !== undefined) return `producers: name ${sameProducer} stands twice`;
  const sameKey = repeated([...validators, ...producers].map((one) => one.publicKey));
  if (sameKey !== undefined) return `public key ${sameKey} stands twice`;
  if (parameters.nonceTtlMs < 2 * parameters.blockTimeSkewMs) {
    return 'parameters.nonceTtlMs is shorter than twice parameters.blockTimeSkewMs';
  }
  return undefined;
};

/** Validates the parsed JSON of a genesis file. The error names the field. */
export const checkGenesis = (data: unknown): Result<Genesis, string> => {
  const parsed = genesisSchema.safeParse(data);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    return err(`${issue?.path.join('.') || 'genesis'}: ${issue?.message ?? 'not valid'}`);
  }
  const problem = contradiction(parsed.data);
  return problem === undefined ? ok(parsed.data) : err(problem);
};

/** Parses a genesis file in any encoding that `textOf` supports. */
export const parseGenesis = (bytes: Uint8Array): Result<Genesis, string> => {
  if (bytes.length > GENESIS_BYTES_MAX) return err(`more than ${GENESIS_BYTES_MAX} bytes`);
  const text = textOf(bytes);
  if (text.includes(UNREADABLE)) return err('not UTF-8: save it as UTF-8');
  const json = parseJson(utf8(text));
  return json.ok ? checkGenesis(json.value) : json;
};

/** Canonical JSON without a final newline, so that `sha256sum` of the file is the configuration hash. */
export const encodeGenesis = (genesis: Genesis): Uint8Array => utf8(canonicalJson(genesis));

/** SHA-256 of the canonical JSON: 32 bytes. The parent hash of the genesis header. */
export const configHash = (genesis: Genesis, crypto: Pick<Crypto, 'sha256'>): Uint8Array =>
  crypto.sha256(encodeGenesis(genesis));

/** Parses and compares with the pinned hash (hex). */
export const pinnedGenesis = (
  bytes: Uint8Array,
  pinnedSha256: string,
  crypto: Pick<Crypto, 'sha256'>,
): Result<Genesis, string> => {
  const genesis = parseGenesis(bytes);
  if (!genesis.ok) return genesis;
  const actual = hex(configHash(genesis.value, crypto));
  return actual === pinnedSha256.toLowerCase()
    ? genesis
    : err(`configuration hash is ${actual}, pinned is ${pinnedSha256}`);
};

/** The committee of epoch 0. */
export const genesisCommittee = (genesis: Genesis, crypto: Pick<Crypto, 'sha256'>): Committee =>
  committeeOf(
    genesis.chainId,
    0,
    genesis.validators.map((one) => ({ ...one, publicKey: fromHex(one.publicKey) })),
    crypto,
  );
