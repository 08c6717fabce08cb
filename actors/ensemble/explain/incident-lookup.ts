/** Asks a node about the incident that is named on the command line. */
import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { utf8Bytes } from '#proto/bytes.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { nodeSettings } from '#runtime/cli/options.ts';
import { connectNode, dataDirOf, faultText } from '#runtime/cli/running-node.ts';
import { apiSocket, readApi } from '#runtime/control/api-socket.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import type { Problem } from '#runtime/topology/problem.ts';
import { isSpread, type TopologyView } from '#runtime/topology/view.ts';
import type { Site } from './actions.ts';
import { gather } from './asking.ts';
import type { Known } from './known.ts';
import { plain } from './text.ts';

const OPTIONS = {
  data: { type: 'string' },
  node: { type: 'string' },
  set: { type: 'string', multiple: true },
} as const;
const ID_BYTES_MAX = 128;
const ANSWER_MS = 20_000;
const TOPOLOGY = /\.(?:ya?ml|json)$/;
/** A node that reads a capture ends with it, so this is the usual state when somebody first asks for an explanation. */
const START_IT = ': start it first; with --source none it reads no traffic';

type Api = { readonly url: string; readonly socket: string };

/** Asks the node that uses this data folder where its API listens. */
const apiOf = async (dataDir: string): Promise<Result<Api, string>> => {
  const connected = await connectNode(dataDir, existsSync(dataDir) ? START_IT : '');
  if (!connected.ok) return connected;
  const node = connected.value;
  try {
    const apis = actorNodes(await node.tree()).filter(({ actor }) => actor === 'api');
    for (const { path, facts } of apis) {
      if (facts?.url !== undefined) return ok({ url: facts.url, socket: apiSocket(dataDir, path) });
    }
    return err(
      apis.length === 0
        ? 'the node does not run the actor api, which provides incidents; use a node that does'
        : 'the API of the node is not listening yet; try again in a moment',
    );
  } catch (fault) {
    return err(faultText(fault));
  } finally {
    node.close();
  }
};

const ask = async ({ url, socket }: Api, id: string): Promise<Result<Known, string>> => {
  try {
    return await gather((path) => readApi(socket, url + path, ANSWER_MS), id, Date.now());
  } catch (fault) {
    return err(`the API at ${url} does not answer: ${(fault as Error).message}`);
  }
};

type Options = { readonly data?: string; readonly node?: string; readonly set?: readonly string[] };

/** Only `replay` needs the topology of a node that `--data` names, so its problems are left to the caller. */
type Loaded = Result<TopologyView | undefined, readonly Problem[]>;

type NodeFolder = {
  readonly dataDir: string;
  /** The settings with which other commands reach the same node. */
  readonly sets: readonly string[];
  readonly topology: Loaded;
};

/** Combines the topology with the folder that `--data` has led to. */
const placeAt = async (
  dataDir: string,
  file: string,
  set: readonly string[],
): Promise<NodeFolder> => {
  const { loadTopology } = await import('#runtime/topology/load.ts');
  const loaded = await loadTopology(file, { set, env: process.env, everyNode: true });
  const topology = loaded.ok ? ok(loaded.value.view) : loaded;
  // Each of several nodes has a subfolder with its name, and node.dataDir is the folder above.
  const isOfSeveral = topology.ok && isSpread(topology.value);
  const own = isOfSeveral
    ? [...nodeSettings(basename(dataDir)), `node.dataDir=${dirname(dataDir)}`]
    : [`node.dataDir=${dataDir}`];
  return { dataDir, sets: [...set.filter((one) => !own.includes(one)), ...own], topology };
};

/** Returns the node's data folder, or prints the problem and returns an exit code. */
const placeOf = async (
  { data, node, set = [] }: Options,
  file: string | undefined,
  io: CliIo,
): Promise<Result<NodeFolder, number>> => {
  const sets = [...set, ...nodeSettings(node)];
  if (file === undefined || data !== undefined) {
    const dataDir = await dataDirOf(data, undefined, io, node);
    if (!dataDir.ok) return dataDir;
    if (file === undefined) return ok({ dataDir: dataDir.value, sets, topology: ok(undefined) });
    return ok(await placeAt(dataDir.value, file, sets));
  }
  const topology = await io.topology(file, sets);
  if (topology === undefined) return err(EXIT.configuration);
  return ok({ dataDir: topology.node.dataDir, sets, topology: ok(topology) });
};

/** Other commands take the topology first, so both orders are accepted. */
const inOrder = ([first = '', second]: readonly string[]): readonly [string, string?] => {
  if (second === undefined) return [first];
  return TOPOLOGY.test(first) && !TOPOLOGY.test(second) ? [second, first] : [first, second];
};

export type FoundIncident = {
  readonly known: Known;
  /** The node's topology file and overrides or its folder, if they were given. */
  readonly site: Site | undefined;
  readonly topology: Loaded;
};

/** `command` provides the usage text. On failure, the problem is printed and the error is the exit code. */
export const lookUpIncident = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
): Promise<Result<FoundIncident, number>> => {
  const parsed = readArguments(args, OPTIONS, ['the id'], 1);
  if (!parsed.ok) return err(refuse(io, command, parsed.error));
  const { options, positionals } = parsed.value;
  const [id, file] = inOrder(positionals);
  if (id === '' || utf8Bytes(id) > ID_BYTES_MAX) {
    return err(refuse(io, command, `an id must have 1 to ${ID_BYTES_MAX} bytes`));
  }
  if (options.set !== undefined && file === undefined) {
    return err(refuse(io, command, '--set changes a topology, so name the topology file too'));
  }
  const place = await placeOf(options, file, io);
  if (!place.ok) return place;
  const api = await apiOf(place.value.dataDir);
  if (!api.ok) return err(failure(io, api.error));
  const known = await ask(api.value, id);
  if (!known.ok) return err(failure(io, plain(known.error)));
  const { dataDir, sets, topology } = place.value;
  const folder = (options.data ?? options.node) === undefined ? undefined : { dataDir };
  return ok({ known: known.value, site: file === undefined ? folder : { file, sets }, topology });
};
