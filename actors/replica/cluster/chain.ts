/** Creates a cluster's keys and genesis in one folder at its first start. This is meant for trials on one machine. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { crypto } from '#native/crypto.ts';
import { writeWhole } from '#native/disk.ts';
import { makeFolder } from '#native/folders.ts';
import { readNamed } from '#native/named-read.ts';
import { hex } from '#proto/bytes.ts';
import {
  configHash,
  defaultNeverBlock,
  defaultParameters,
  encodeGenesis,
  type Genesis,
  type ProducerRole,
  pinnedGenesis,
} from '#proto/genesis.ts';
import { err, ok, type Result } from '#proto/result.ts';
import {
  keyOf,
  newChainId,
  pinFile,
  pinRemedy,
  QUOTA_PER_MINUTE,
  readPin,
} from '../genesis-create.ts';
import type { MemberPlace } from './places.ts';
import { genesisFileIn, VALIDATORS } from './plan.ts';

type FolderOf = (member: string) => string;

/** The folder of each process holds only that process's key. */
const publicKey = (folderOf: FolderOf, member: string, key: string): string =>
  hex(keyOf(folderOf(member), key).publicKey);

const genesisOf = (folderOf: FolderOf): Genesis => {
  const producer = (role: ProducerRole, member: string) => ({
    name: role,
    role,
    publicKey: publicKey(folderOf, member, `${role}.pem`),
    quotaPerMinute: QUOTA_PER_MINUTE,
  });
  return {
    chainId: newChainId('cluster'),
    timeMs: Date.now(),
    validators: VALIDATORS.map((name) => ({
      name,
      publicKey: publicKey(folderOf, name, 'validator.pem'),
      weight: 1,
    })),
    producers: [
      producer('detector', 'detector'),
      producer('enforcer', 'enforcer'),
      producer('operator', 'operator'),
    ],
    parameters: defaultParameters,
    neverBlock: [...defaultNeverBlock],
  };
};

/** A validator makes the folder of its branch before it does anything else. */
const hasBegun = (folderOf: FolderOf): boolean =>
  VALIDATORS.some((name) => existsSync(path.join(folderOf(name), 'validator')));

/** Returns the genesis file and its hash. Until a validator has run, a missing file is created together with all keys. */
export const prepareChain = (
  folder: string,
  places: ReadonlyMap<string, MemberPlace> = new Map(),
): Result<{ readonly file: string; readonly sha256: string }, string> => {
  const file = genesisFileIn(folder);
  const folderOf: FolderOf = (member) => places.get(member)?.dataDir ?? path.join(folder, member);
  try {
    makeFolder(folder);
    const lost = [file, pinFile(file)].find((one) => !existsSync(one));
    if (lost !== undefined && hasBegun(folderOf)) {
      const remedy =
        lost === file
          ? 'move the whole data folder away to start a new chain, which needs empty Kafka topics and, with --database, an empty database'
          : pinRemedy(file);
      return err(
        `${lost} is missing, although validators have run on it: restore it, or ${remedy}`,
      );
    }
    if (!existsSync(file)) {
      const genesis = genesisOf(folderOf);
      writeWhole(pinFile(file), `${hex(configHash(genesis, crypto))}\n`);
      writeWhole(file, encodeGenesis(genesis));
    }
    const pin = readPin(file);
    if (!pin.ok) return pin;
    const sha256 = pin.value;
    const pinned = pinnedGenesis(readNamed(file), sha256, crypto);
    return pinned.ok ? ok({ file, sha256 }) : err(`genesis file ${file}: ${pinned.error}`);
  } catch (error) {
    return err(error instanceof Error ? error.message : String(error));
  }
};
