/** `rebuild-sql` rebuilds the SQL projection from the chain while the node is stopped. */
import { existsSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { CHAIN_FILE, DamagedChainError } from '#native/chain-file.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { handOverAll, otherOwnerOf } from '#native/ownership.ts';
import { explainFault } from '#native/postgres.ts';
import { StoreError } from '#native/store.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import {
  type CliIo,
  type CliModule,
  type Command,
  EXIT,
  failure,
  refuse,
} from '#runtime/cli/command.ts';
import { prepareActors } from '#runtime/cli/launch.ts';
import { takeLockOfStopped } from '#runtime/cli/lock.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import { actorsOf, folderAt, lacks, type TopologyView } from '#runtime/topology/view.ts';
import { config } from './config.ts';
import { EMBEDDED_FOLDER } from './database.ts';
import { holderOf } from './holder.ts';
import { ForeignChainError, LeaseHeldError, type Rebuilt, rebuild } from './rebuild.ts';
import { summaries } from './summaries.ts';

const OPTIONS = {
  set: { type: 'string', multiple: true },
  force: { type: 'boolean' },
} as const;

type ProjectionFiles = {
  readonly settings: ReturnType<typeof config.parse>;
  /** The folder of the embedded database. */
  readonly folder: string;
  readonly chainFile: string;
};

/** Locates the projection and its chain. The error says what is missing from the topology or the disk. */
const placeOf = (topology: TopologyView): Result<ProjectionFiles, string> => {
  const [projector] = actorsOf(topology, 'persistence');
  if (projector === undefined) return err(lacks(topology, 'persistence actor'));
  const settings = config.parse(projector.config);
  const source = actorsOf(topology, 'executor').find((one) => one.branch.at(-1) === settings.from);
  if (source === undefined) {
    return err(`${projector.path}.config.from is ${settings.from}, and no such branch has a chain`);
  }
  const chainFile = join(folderAt(topology.node.dataDir, source.path), CHAIN_FILE);
  if (!existsSync(chainFile)) {
    return err(`there is no chain yet at ${chainFile}: start the node first`);
  }
  const folder = join(folderAt(topology.node.dataDir, projector.path), EMBEDDED_FOLDER);
  return ok({ settings, folder, chainFile });
};

/** Whether the error comes from the rebuild's own checks rather than from the database server. */
const isOurs = (fault: unknown): fault is Error =>
  fault instanceof ForeignChainError ||
  fault instanceof LeaseHeldError ||
  fault instanceof DamagedChainError ||
  fault instanceof StoreError;

const run = async (topology: TopologyView, force: boolean): Promise<Result<Rebuilt, string>> => {
  const place = placeOf(topology);
  if (!place.ok) return place;
  const { settings, folder, chainFile } = place.value;
  const pinned = await prepareActors(topology, ACTORS_ROOT);
  if (!pinned.ok) return pinned;
  const { url } = topology.database;
  const { passwordFile, connectionsMax, statementTimeoutMs, retriesMax, leaseMs } = settings;
  try {
    return ok(
      await rebuild({
        database: {
          ...{ url, passwordFile, folder, connectionsMax, statementTimeoutMs, retriesMax },
          onError: () => undefined, // The running query rejects with the same error.
        },
        chainFile,
        genesis: readGenesis(pinned.value),
        force,
        holder: holderOf(dirname(folder), topology.node.name),
        leaseMs,
      }),
    );
  } catch (fault) {
    return err(isOurs(fault) ? fault.message : explainFault(fault, url));
  } finally {
    const { dataDir } = topology.node;
    // Ownership is restored from the first folder below the data folder, so that no symbolic link in the path is followed.
    handOverAll(join(dataDir, relative(dataDir, folder).split(sep)[0]!), otherOwnerOf(dataDir));
  }
};

const show = (io: CliIo, { warnings, ...rebuilt }: Rebuilt): void => {
  for (const warning of warnings) io.err(`warning: ${warning}`);
  if (io.json) return io.out(JSON.stringify({ ok: true, ...rebuilt }));
  const rows = Object.entries(rebuilt.tables).map(([name, n]) => `  ${name.padEnd(16)} ${n}`);
  io.out(
    [`${rebuilt.blocks} blocks projected, up to height ${rebuilt.height}`, ...rows].join('\n'),
  );
};

const rebuildSql: Command = {
  summary: summaries['rebuild-sql'],
  usage: `rebuild-sql <topology> [--set path=value] [--force] [-o json]

Empties the tables that derive from the chain, and fills them again from the validator in persistence.config.from.
The node must be stopped. A database with another chain is changed only with --force, and one that another node
writes to is never changed. Acknowledgements come from the bus: a server keeps them, and an embedded database
reads them again at the next start.`,
  changes: () => '',
  run: async (args, io) => {
    const parsed = readArguments(args, OPTIONS, ['the topology file']);
    if (!parsed.ok) return refuse(io, rebuildSql, parsed.error);
    const { options, positionals } = parsed.value;
    const topology = await io.topology(positionals[0]!, options.set);
    if (topology === undefined) return EXIT.configuration;
    const lock = takeLockOfStopped(topology.node.dataDir);
    if (!lock.ok) return failure(io, lock.error);
    try {
      const rebuilt = await run(topology, options.force ?? false);
      if (!rebuilt.ok) return failure(io, rebuilt.error);
      show(io, rebuilt.value);
      return EXIT.ok;
    } finally {
      lock.value.release();
    }
  },
};

export const commands: NonNullable<CliModule['commands']> = { 'rebuild-sql': rebuildSql };
