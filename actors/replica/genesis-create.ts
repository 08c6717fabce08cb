/**
 * Prepares the pinned genesis and the keys before `start` runs the actors. With `genesis.create`, which is meant for
 * one process on loopback, they are created under dataDir at the first start. Otherwise they are read and checked.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { crypto, keyPairIn, readPrivateKey } from '#native/crypto.ts';
import { writeWhole } from '#native/disk.ts';
import { pinFault } from '#native/genesis-file.ts';
import { readNamed } from '#native/named-read.ts';
import { hex } from '#proto/bytes.ts';
import { CHAIN_ID_CHARACTERS_MAX } from '#proto/consensus/header.ts';
import type { KeyPair } from '#proto/crypto.ts';
import {
  configHash,
  defaultNeverBlock,
  defaultParameters,
  encodeGenesis,
  type Genesis,
  type ProducerRole,
  parseGenesis,
  pinnedGenesis,
} from '#proto/genesis.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { misconfigured, type Preparation, type Prepared } from '#runtime/cli/command.ts';
import { invocation } from '#runtime/cli/invocation.ts';
import { quoted } from '#runtime/cli/shell-words.ts';
import { actorsOf, folderAt, type TopologyView } from '#runtime/topology/view.ts';
import type { ReplicaConfig } from './config.ts';

/** The messages a minute that validators accept from a producer. A detector limits itself to 100 a second. */
export const QUOTA_PER_MINUTE = 12_000;
const LOOPBACK = /^\/ip4\/127\.|^\/ip6\/::1\//;

/** Resolves a key name from the configuration to its file. */
export const keyFile = (dataDir: string, key: string): string =>
  isAbsolute(key) ? key : join(dataDir, 'keys', key);

/** The file that pins the hash of a locally created genesis file. */
export const pinFile = (genesisFile: string): string => `${genesisFile}.sha256`;

/** A lost pin can be made again from the genesis, so it needs no new chain. */
export const pinRemedy = (genesisFile: string): string =>
  `write into it the hash that "${invocation()} genesis ${quoted(genesisFile)}" prints, if nobody has changed that file`;

/** A damaged pin must not be reported as a genesis that somebody has changed. */
export const readPin = (genesisFile: string): Result<string, string> => {
  const file = pinFile(genesisFile);
  const pinned = readNamed(file).toString().trim();
  if (/^[\da-f]{64}$/i.test(pinned)) return ok(pinned);
  return err(`${file} holds no hash: restore it, or ${pinRemedy(genesisFile)}`);
};

/** Reads the key pair from its file under <dataDir>/keys, and creates it if it does not exist. */
export const keyOf = (dataDir: string, key: string): KeyPair => keyPairIn(keyFile(dataDir, key));

const CHAIN_SUFFIX_BYTES = 4;

/**
 * Signatures are bound to a chain only by its name. A random suffix therefore keeps the proofs of an earlier chain with the same keys
 * from holding on this one.
 */
export const newChainId = (name: string): string => {
  const suffix = `-${hex(randomBytes(CHAIN_SUFFIX_BYTES))}`;
  return `${name.slice(0, CHAIN_ID_CHARACTERS_MAX - suffix.length)}${suffix}`;
};

type Producer = { readonly name: string; readonly role: ProducerRole; readonly key: string };

const keyConfig = (view: TopologyView, actor: string, otherwise: string): string => {
  const [one] = actorsOf(view, actor);
  const { key } = (one?.config ?? {}) as { readonly key?: string };
  return key ?? otherwise;
};

const producersOf = (view: TopologyView): readonly Producer[] => [
  { name: 'detector', role: 'detector', key: keyConfig(view, 'signer', 'detector.pem') },
  { name: 'enforcer', role: 'enforcer', key: keyConfig(view, 'enforcer', 'enforcer.pem') },
  { name: 'operator', role: 'operator', key: 'operator.pem' },
];

const replicasOf = (view: TopologyView): readonly ReplicaConfig[] =>
  actorsOf(view, 'replica').map((one) => one.config as ReplicaConfig);

const makeGenesis = (view: TopologyView): Genesis => {
  const { dataDir } = view.node;
  const publicKey = (key: string): string => hex(keyOf(dataDir, key).publicKey);
  return {
    chainId: newChainId(view.node.name),
    timeMs: Date.now(),
    validators: replicasOf(view).map(({ name, key }) => ({
      name,
      publicKey: publicKey(key),
      weight: 1,
    })),
    producers: producersOf(view).map(({ name, role, key }) => ({
      name,
      role,
      publicKey: publicKey(key),
      quotaPerMinute: QUOTA_PER_MINUTE,
    })),
    parameters: defaultParameters,
    neverBlock: [...defaultNeverBlock],
  };
};

const pin = (file: string, genesis: Genesis): void =>
  writeWhole(pinFile(file), `${hex(configHash(genesis, crypto))}\n`);

/** Whether any replica has run here. A replica's folder is created before it does anything else. */
const hasBegun = (view: TopologyView): boolean =>
  actorsOf(view, 'replica').some(({ path }) => existsSync(folderAt(view.node.dataDir, path)));

const create = (view: TopologyView): Result<Prepared, string> => {
  const foreign = replicasOf(view).find(({ listen }) => !LOOPBACK.test(listen));
  if (foreign !== undefined) {
    const place = `validator ${foreign.name} listens on ${foreign.listen}`;
    return err(`genesis.create is for loopback only, and ${place}: give genesis.file and .sha256`);
  }
  const { file } = view.genesis;
  // Resume a first start that died between writing the genesis and its pin. No validator can have used another genesis yet.
  if (existsSync(file) && !existsSync(pinFile(file)) && !hasBegun(view)) {
    const genesis = parseGenesis(readNamed(file));
    if (genesis.ok) pin(file, genesis.value);
  }
  if (existsSync(file) !== existsSync(pinFile(file))) {
    const [missing, remedy] = existsSync(file)
      ? [pinFile(file), pinRemedy(file)]
      : [file, 'start a new chain (docs/recovery.md#a-new-chain)'];
    return err(
      `${missing} is missing, although the other file of its pair exists: restore it, or ${remedy}`,
    );
  }
  if (!existsSync(file)) {
    // The validators would refuse a new genesis, but only after the agent has ended every policy that is older than it.
    if (hasBegun(view)) {
      return err(
        `${file} and ${pinFile(file)} are missing, although validators have run here: restore both, or start a new chain (docs/recovery.md#a-new-chain)`,
      );
    }
    const genesis = makeGenesis(view);
    writeWhole(file, encodeGenesis(genesis));
    pin(file, genesis);
  }
  const pinned = readPin(file);
  return pinned.ok ? check(view, file, pinned.value) : pinned;
};

/** Every validator of this node must be in the genesis, by its name and with its key. */
const memberProblem = (view: TopologyView, genesis: Genesis): string | undefined => {
  for (const { name, key } of replicasOf(view)) {
    const member = genesis.validators.find((one) => one.name === name);
    if (member === undefined) return `it has no validator ${name}`;
    const file = keyFile(view.node.dataDir, key);
    if (hex(readPrivateKey(file).publicKey) !== member.publicKey) {
      return `${file} is not the key that it has for validator ${name}`;
    }
  }
  return undefined;
};

const check = (view: TopologyView, file: string, sha256: string): Result<Prepared, string> => {
  const genesis = pinnedGenesis(readNamed(file), sha256, crypto);
  if (!genesis.ok) return err(`genesis file ${file}: ${genesis.error}`);
  const problem = memberProblem(view, genesis.value);
  return problem === undefined
    ? ok({ genesis: { file, sha256 } })
    : err(`genesis file ${file}: ${problem}`);
};

/** The hook of `start`. Errors name the file and the remedy. */
export const prepareGenesis = (view: TopologyView): Preparation => {
  try {
    if (view.genesis.create) return create(view);
    const { file, sha256 } = view.genesis;
    if (!existsSync(file)) return err(`genesis file ${file} does not exist`);
    if (sha256 === '') return err('genesis.sha256 is not set: pin the configuration hash');
    const checked = check(view, file, sha256);
    const fault = checked.ok ? undefined : pinFault(view.genesis);
    return fault === undefined ? checked : misconfigured(fault);
  } catch (error) {
    return err(error instanceof Error ? error.message : String(error));
  }
};

/** Reads a genesis file without a pin, for commands that show or make one. */
export const readGenesisFile = (file: string): Result<Genesis, string> => {
  try {
    return parseGenesis(readNamed(file));
  } catch {
    return err(`genesis file ${file} cannot be read`);
  }
};
