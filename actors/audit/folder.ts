/** Locates the audit log from a command's argument. */
import { existsSync, globSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { err, ok, type Result } from '#proto/result.ts';
import { type CliIo, EXIT, failure } from '#runtime/cli/command.ts';
import { actorsOf, folderAt, lacks } from '#runtime/topology/view.ts';

const DATA_DIR = './data';
/** What `--data` stands for. By itself it needs no topology. */
const DATA_SETTING = 'node.dataDir=';
const TOPOLOGY = /\.(?:ya?ml|json)$/;

export const SET_OPTION = { set: { type: 'string', multiple: true } } as const;

export type AuditPaths = {
  /** The genesis file, which need not exist. */
  readonly genesis: string;
  readonly log: string;
};

const genesisIn = (folder: string): string => join(folder, 'genesis.json');

/** Throws if the path cannot be reached, because a log that this user may not read must not be reported as missing. */
const statOf = (path: string) => statSync(path, { throwIfNoEntry: false });

const isFolder = (path: string): boolean => statOf(path)?.isDirectory() === true;

export const noLog = (io: CliIo, log: string): number =>
  failure(io, `there is no audit log in ${log}`);

/** The folder of an actor follows its path in the tree, so a validator or a site keeps its log in the folder of its branch. */
const logsIn = (folder: string): readonly string[] => {
  const inside = join(folder, 'audit');
  if (isFolder(inside)) return [inside];
  const found = globSync(['*/audit', '*/*/audit'], { cwd: folder });
  return found
    .map((one) => join(folder, one))
    .filter(isFolder)
    .sort();
};

const ofTopology = async (
  io: CliIo,
  file: string,
  sets: readonly string[] | undefined,
): Promise<Result<AuditPaths, number>> => {
  const topology = await io.topology(file, sets);
  if (topology === undefined) return err(EXIT.configuration);
  const [keeper] = actorsOf(topology, 'audit');
  if (keeper === undefined) return err(failure(io, lacks(topology, 'actor audit, and so no log')));
  const folder = topology.node.dataDir;
  const log = folderAt(folder, keeper.path);
  const genesis = existsSync(topology.genesis.file) ? topology.genesis.file : genesisIn(folder);
  return isFolder(log) ? ok({ genesis, log }) : err(noLog(io, log));
};

/**
 * `word` is a data folder, a log folder, or a topology file to which `sets` apply. On failure, it prints the error and returns the
 * exit code.
 */
export const placeOf = async (
  io: CliIo,
  word: string | undefined,
  sets?: readonly string[],
): Promise<Result<AuditPaths, number>> => {
  if (word === undefined && sets?.length === 1 && sets[0]!.startsWith(DATA_SETTING)) {
    return placeOf(io, sets[0]!.slice(DATA_SETTING.length));
  }
  const folder = resolve(word ?? DATA_DIR);
  if (word !== undefined && TOPOLOGY.test(word) && !isFolder(folder)) {
    return ofTopology(io, word, sets);
  }
  if (sets !== undefined) return err(failure(io, '--set changes a topology: name it, too'));
  if (statOf(folder) === undefined) return err(noLog(io, folder));
  if (!isFolder(folder)) {
    return err(
      failure(io, `${folder} is a file: give a data folder, that of a log, or a topology`),
    );
  }
  const logs = logsIn(folder);
  if (logs.length > 1) {
    return err(failure(io, `${folder} has several audit logs: name one of ${logs.join(', ')}`));
  }
  return ok({ genesis: genesisIn(folder), log: logs[0] ?? folder });
};
