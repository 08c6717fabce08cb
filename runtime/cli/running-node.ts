/** Helpers for commands that query a running node. They find it by its data folder and explain connection failures. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { err, ok, type Result } from '#proto/result.ts';
import { type ControlClient, connectControl, controlPath } from '#runtime/control/control.ts';
import { readArguments } from './arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from './command.ts';
import { nodeSettings } from './options.ts';

const DATA_DIR = './data';
const NODE_OPTIONS = { data: { type: 'string' }, node: { type: 'string' } } as const;

export const NODE_USAGE = `The running node is found by its data folder: --data <folder>, else that of the topology file, if one
is given, else CYBERMESH_NODE__DATADIR, else ./data. --node <name> says which of several nodes is meant.`;

/** A node that does not answer is left to the command itself, which says so. */
const warnOfOther = async (folder: string, name: string, io: CliIo): Promise<void> => {
  const client = await connectNode(folder);
  if (!client.ok) return;
  const status = await client.value.status().catch(() => undefined);
  client.value.close();
  if (status === undefined || status.node === name) return;
  io.err(`warning: the node on the data folder ${folder} is ${status.node}, not ${name}`);
};

/** Resolves the arguments to a data folder. On failure, it prints the error and returns an exit code. */
export const dataDirOf = async (
  data: string | undefined,
  file: string | undefined,
  io: CliIo,
  name?: string,
): Promise<Result<string, number>> => {
  if (file === undefined || data !== undefined) {
    const folder = path.resolve(data ?? (process.env.CYBERMESH_NODE__DATADIR || DATA_DIR));
    // Each of several nodes has a subfolder, which --data may name already.
    const own = path.join(folder, name ?? '');
    if (name === undefined || existsSync(controlPath(own))) return ok(own);
    if (!existsSync(controlPath(folder))) return ok(existsSync(own) ? own : folder);
    await warnOfOther(folder, name, io);
    return ok(folder);
  }
  const topology = await io.topology(file, nodeSettings(name));
  return topology === undefined ? err(EXIT.configuration) : ok(topology.node.dataDir);
};

/** Explanations of the error codes with which a connection to the control socket fails. */
const REASONS: { readonly [code: string]: string } = {
  ENOTDIR: 'it is not a folder; --data takes the data folder of the node',
  EINVAL: 'the path is too long for a Unix socket',
};

/** Connects to the node on a data folder; the error is a sentence. `remedy` ends it if no node runs there. */
export const connectNode = async (
  dataDir: string,
  remedy = '',
): Promise<Result<ControlClient, string>> => {
  try {
    return ok(await connectControl(dataDir));
  } catch (fault) {
    const { code, message } = fault as NodeJS.ErrnoException;
    const isAbsent = code === 'ENOENT' || code === 'ECONNREFUSED';
    const folder = path.dirname(controlPath(dataDir));
    const denied = code === 'EACCES' ? ': only the user who runs the node may ask it' : '';
    const why = REASONS[code ?? ''] ?? `${message}${denied}`;
    return err(
      isAbsent ? `no node runs on the data folder ${folder}${remedy}` : `${folder}: ${why}`,
    );
  }
};

const LOST = /closed the connection|EPIPE|ECONNRESET/;

/** True if the connection was lost, in which case reconnecting may succeed. */
export const isLost = (fault: unknown): boolean => LOST.test((fault as Error).message);

/** Describes a failed call: the node rejected it, closed the connection or did not answer. */
export const faultText = (fault: unknown): string => {
  const { name, message } = fault as Error;
  if (name === 'RangeError') return message;
  if (isLost(fault)) return 'the node has ended, or has closed the connection';
  return `the node does not answer: ${message}`;
};

export type RunningNode = { readonly dataDir: string; readonly node: ControlClient };

/** Connects to the node selected by `[<topology>] [--data folder]`. On failure, it prints the error and returns an exit code. */
export const openNode = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
): Promise<Result<RunningNode, number>> => {
  const parsed = readArguments(args, NODE_OPTIONS, [], 1);
  if (!parsed.ok) return err(refuse(io, command, parsed.error));
  const { options, positionals } = parsed.value;
  const dataDir = await dataDirOf(options.data, positionals[0], io, options.node);
  if (!dataDir.ok) return dataDir;
  const node = await connectNode(dataDir.value);
  return node.ok ? ok({ dataDir: dataDir.value, node: node.value }) : err(failure(io, node.error));
};

/** Connects, runs `ask` and disconnects. Prints an error and fails if the node is not running or does not answer. */
export const askNode = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
  ask: (node: ControlClient) => Promise<void>,
): Promise<number> => {
  const found = await openNode(args, io, command);
  if (!found.ok) return found.error;
  const { node } = found.value;
  try {
    await ask(node);
    return EXIT.ok;
  } catch (fault) {
    return failure(io, faultText(fault));
  } finally {
    node.close();
  }
};
