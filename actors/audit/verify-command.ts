/** `audit verify`: whether somebody has tampered with the log, without a node. */

import { existsSync } from 'node:fs';
import { denialOf } from '#native/access.ts';
import { crypto } from '#native/crypto.ts';
import { readNamed } from '#native/named-read.ts';
import { parseGenesis } from '#proto/genesis.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { roleBook } from '#proto/roles.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { noLog, placeOf, SET_OPTION } from './folder.ts';
import type { Head } from './heads.ts';
import { heldIn } from './held.ts';
import { piecesOf, segmentsIn, throwIfKept } from './log-file.ts';
import { type Checked, checking } from './verification.ts';

const OPTIONS = {
  ...SET_OPTION,
  genesis: { type: 'string' },
  against: { type: 'string', multiple: true },
} as const;

type Keys = ReadonlyMap<string, string>;

/** The keys that may sign, from the genesis file; undefined if there is no such file. */
const keysIn = (usual: string, given: string | undefined): Result<Keys | undefined, string> => {
  const file = given ?? usual;
  if (given === undefined && !existsSync(file)) return ok(undefined);
  try {
    const genesis = parseGenesis(readNamed(file));
    return genesis.ok ? ok(roleBook(genesis.value).roles) : err(`${file}: ${genesis.error}`);
  } catch (fault) {
    return err(denialOf(fault) ?? `${file} cannot be read: ${(fault as Error).message}`);
  }
};

type Read = Checked & {
  readonly tornBytes: number;
  /** How many heads held by other nodes were compared with the log. */
  readonly heads: number;
};

/** Describes the first conflict between the log and a head that another node holds; '' if there is none. */
const contradiction = (
  heads: readonly Head[],
  hashes: ReadonlyMap<number, string>,
  last: number,
) => {
  for (const { seq, hash, at } of heads) {
    const when = `another node has seen at ${at}`;
    if (seq > last) return `entry ${last + 1} is missing: ${when} that there were ${seq}`;
    const known = hashes.get(seq);
    if (known !== undefined && known !== hash) return `entry ${seq} is not the one that ${when}`;
  }
  return '';
};

const check = async (
  log: string,
  keys: Keys | undefined,
  others: readonly Head[],
): Promise<Read> => {
  const wanted = new Set(others.map(({ seq }) => seq));
  const hashes = new Map<number, string>();
  const segments = await segmentsIn(log);
  const { line, result } = checking(
    crypto,
    (key) => keys?.has(key) ?? true,
    (seq, hash) => {
      if (wanted.has(seq)) hashes.set(seq, hash);
    },
    segments[0]?.firstSeq,
  );
  let [tornBytes, inserted] = [0, ''];
  const checkFile = async (file: string): Promise<boolean> => {
    for await (const read of piecesOf(file)) {
      // A node removes a partial line before it appends, so this one was inserted. Other tools would read it as an entry.
      if (tornBytes > 0 && read.lines.length > 0) {
        inserted = `${tornBytes} bytes were inserted behind entry ${result().lastSeq}`;
        return false;
      }
      tornBytes += read.tornBytes;
      if (!read.lines.every(line)) return false;
    }
    return true;
  };
  for (const { file } of segments) {
    const isWhole = await checkFile(file).catch((fault) => throwIfKept(file, fault));
    // The entry that accounts for the deletion may be in a file that was not listed yet.
    if (isWhole === undefined) return check(log, keys, others);
    if (!isWhole) break;
  }
  const found = result();
  const heads = others.filter(({ key }) => found.keys.includes(key));
  const fault = inserted || found.fault || contradiction(heads, hashes, found.lastSeq);
  const compared = heads.filter(({ seq }) => hashes.has(seq));
  return { ...found, fault, tornBytes, heads: compared.length };
};

const tell = (io: CliIo, found: Read, keys: Keys | undefined): void => {
  const { count, firstSeq, lastSeq, head, tornBytes } = found;
  io.out(`${count} entries are whole, ${firstSeq} to ${lastSeq}; the last has the hash ${head}`);
  for (const key of found.keys) {
    const whose = keys?.get(key) ?? 'its signers were not checked: give --genesis';
    io.out(`signed by ${key} (${whose})`);
  }
  if (found.heads > 0) io.out(`other nodes have seen the same, ${found.heads} times`);
  if (tornBytes > 0) {
    io.out(
      `${tornBytes} bytes of an unfinished line stand at the end: a crash, or a node that writes now`,
    );
  }
};

export const verify: Command = {
  summary: 'prove that nobody has tampered with the log',
  usage: `audit verify [folder] [--genesis file] [--against folder] [-o json]

Names the first entry that is invalid, and then exits with 1.
  --genesis file    lists the keys that may sign; by default the topology's, or genesis.json in the folder
  --against folder  the log of another node, which holds heads of this one; may be given several times`,
  run: async (args, io) => {
    const parsed = readArguments(args, OPTIONS, [], 1);
    if (!parsed.ok) return refuse(io, verify, parsed.error);
    const { options, positionals } = parsed.value;
    const place = await placeOf(io, positionals[0], options.set);
    if (!place.ok) return place.error;
    const { genesis, log } = place.value;
    const keys = keysIn(genesis, options.genesis);
    if (!keys.ok) return failure(io, keys.error);
    const others: Head[] = [];
    for (const word of options.against ?? []) {
      const other = await placeOf(io, word);
      if (!other.ok) return other.error;
      for (const head of heldIn(other.value.log, crypto)) others.push(head);
    }
    const found = await check(log, keys.value, others);
    if (found.count === 0 && found.fault === '') return noLog(io, log);
    if (found.fault !== '') return failure(io, `${log}: ${found.fault}`);
    if (options.against !== undefined && found.heads === 0) {
      const why = 'it has not reached them, or was made anew with another key or other numbers';
      return failure(
        io,
        `${log}: the other logs hold no head of an entry that is in this one: ${why}`,
      );
    }
    if (io.json) io.out(JSON.stringify({ ok: true, ...found }));
    else tell(io, found, keys.value);
    return EXIT.ok;
  },
};
