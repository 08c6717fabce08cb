import {
  defaultParameters,
  type Genesis,
  type GenesisParameters,
  parseGenesis,
  pinnedGenesis,
} from '#proto/genesis.ts';
import { crypto } from './crypto.ts';
import { readNamed } from './named-read.ts';

type Pinned = { readonly file: string; readonly sha256: string };

/** Reads a genesis file and compares it with its pinned hash (hex). Throws an error that names the file. */
export const readGenesis = (pinned: Pinned): Genesis => {
  let bytes: Uint8Array;
  try {
    bytes = readNamed(pinned.file);
  } catch (cause) {
    throw new Error(`genesis file ${pinned.file} cannot be read`, { cause });
  }
  const genesis = pinnedGenesis(bytes, pinned.sha256, crypto);
  if (!genesis.ok) throw new Error(`genesis file ${pinned.file}: ${genesis.error}`);
  return genesis.value;
};

/** Says why the pin of a topology does not fit its genesis. A file that is missing or damaged may yet be copied, so it gives undefined. */
export const pinFault = ({ file, sha256 }: Pinned): string | undefined => {
  let bytes: Uint8Array;
  try {
    bytes = readNamed(file);
  } catch {
    return undefined; // Whoever needs the genesis reports that.
  }
  const genesis = pinnedGenesis(bytes, sha256, crypto);
  if (genesis.ok || !parseGenesis(bytes).ok) return undefined;
  return `genesis file ${file}: ${genesis.error}; correct genesis.file or genesis.sha256`;
};

/** For checks of a topology: the parameters in the file, or those of the genesis that the first start will make. */
export const expectedParameters = (file: string): GenesisParameters => {
  try {
    const genesis = parseGenesis(readNamed(file));
    return genesis.ok ? genesis.value.parameters : defaultParameters;
  } catch {
    return defaultParameters; // There is no file yet. If one was named and is missing, `start` reports it.
  }
};
