/** Finds a command by its name and runs it. */

import { denialOf } from '#native/access.ts';
import { isDiskRefusal } from '#native/disk.ts';
import { pause } from '#native/pause.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import { closest } from '#runtime/topology/nearest.ts';
import { takeOutput } from './arguments.ts';
import { type Command, EXIT, failure, usageOf } from './command.ts';
import { domainModules, eachSummaries } from './domain-modules.ts';
import { invocation } from './invocation.ts';
import { runRecorded } from './recording.ts';
import { SUMMARIES } from './summaries.ts';
import { delivered, despiteOutput, type Streams, terminal } from './terminal.ts';

/** Commands of the runtime; their modules are loaded when they are called. */
const BUILT_IN: {
  readonly [name in keyof typeof SUMMARIES]: () => Promise<{ readonly command: Command }>;
} = {
  start: () => import('./start.ts'),
  check: () => import('./check.ts'),
  config: () => import('./config-show.ts'),
  status: () => import('./status.ts'),
  tree: () => import('./tree.ts'),
  bench: () => import('./bench.ts'),
  top: () => import('./top.ts'),
  trace: () => import('./trace.ts'),
  inspect: () => import('./inspect.ts'),
  suspend: async () => ({ command: (await import('./sys.ts')).suspend }),
  resume: async () => ({ command: (await import('./sys.ts')).resume }),
  restart: async () => ({ command: (await import('./sys.ts')).restart }),
  kill: async () => ({ command: (await import('./sys.ts')).kill }),
  console: () => import('./console.ts'),
  replay: () => import('./replay.ts'),
  schema: () => import('./schema.ts'),
  version: () => import('./version.ts'),
};

/** The summary of each command by name, and the errors of modules that failed to load. */
type Listing = { readonly summaries: Map<string, string>; readonly faults: string[] };

const everyCommand = async (actorsRoot: URL): Promise<Listing> => {
  const summaries = new Map<string, string>(Object.entries(SUMMARIES));
  const faults: string[] = [];
  for await (const [, own] of eachSummaries(actorsRoot)) {
    if (!own.ok) faults.push(own.error);
    else {
      for (const [name, summary] of Object.entries(own.value)) {
        if (!summaries.has(name)) summaries.set(name, summary);
      }
    }
  }
  return { summaries, faults };
};

const overview = ({ summaries, faults }: Listing): string => {
  const width = Math.max(...[...summaries.keys()].map((name) => name.length));
  const lines = [...summaries].map(([name, summary]) => `  ${name.padEnd(width)}  ${summary}`);
  const program = invocation();
  return `CyberMesh: network telemetry in, firewall policies that a committee agreed on out.

Usage: ${program} <command> [arguments] [-o json]

Commands:
${lines.join('\n')}

Try:  ${program} start
Help: ${program} <command> --help
Exit: 0 ok, 1 failure, 2 wrong usage, 78 bad configuration
${faults.map((fault) => `\n${fault}`).join('')}`;
};

/** The names of all commands. */
export const commandNames = async (actorsRoot: URL = ACTORS_ROOT): Promise<string[]> => [
  ...(await everyCommand(actorsRoot)).summaries.keys(),
  'help',
];

const isBuiltIn = (name: string): name is keyof typeof BUILT_IN => Object.hasOwn(BUILT_IN, name);

const find = async (name: string, actorsRoot: URL): Promise<Command | undefined> => {
  if (isBuiltIn(name)) return (await BUILT_IN[name]()).command;
  for await (const [actor, summaries] of eachSummaries(actorsRoot)) {
    if (!summaries.ok || !Object.hasOwn(summaries.value, name)) continue;
    for (const [, module] of await domainModules(actorsRoot, (one) => one === actor)) {
      if (!module.ok) throw new Error(module.error);
      return module.value.commands?.[name];
    }
  }
  return undefined;
};

export type MainOptions = { readonly actorsRoot?: URL };

const dispatch = async (
  argv: readonly string[],
  streams: Streams,
  options: MainOptions,
): Promise<number> => {
  const actorsRoot = options.actorsRoot ?? ACTORS_ROOT;
  const output = takeOutput(argv);
  if (!output.ok) {
    terminal(streams, false).err(output.error);
    return EXIT.usage;
  }
  const { json, rest } = output.value;
  const io = terminal(streams, json, actorsRoot);
  const [first, ...args] = rest;
  const name = first === '--version' ? 'version' : first;
  if (name === undefined || name === 'help' || name === '--help' || name === '-h') {
    const wanted = name === 'help' && args[0] !== undefined ? args[0] : undefined;
    if (wanted !== undefined) return dispatch([wanted, '--help'], streams, options);
    (name === undefined ? io.err : io.out)(overview(await everyCommand(actorsRoot)));
    return name === undefined ? EXIT.usage : EXIT.ok;
  }
  const command = await find(name, actorsRoot);
  if (command === undefined) {
    const { summaries, faults } = await everyCommand(actorsRoot);
    const near = closest(name, [...summaries.keys()]);
    const hint = near === undefined ? `see: ${invocation()} help` : `did you mean ${near}?`;
    for (const fault of faults) io.err(fault);
    io.err(`unknown command ${name}; ${hint}`);
    return EXIT.usage;
  }
  if (args.includes('--help') || args.includes('-h')) {
    io.out(`${command.summary}\n\n${usageOf(command)}`);
    return EXIT.ok;
  }
  try {
    const run = (): Promise<number> => runRecorded(name, command, args, io, actorsRoot);
    return await (command.changes?.(args) === undefined ? run() : despiteOutput(streams, run));
  } catch (fault) {
    if ((fault as NodeJS.ErrnoException | undefined)?.syscall === 'uv_cwd') {
      return failure(io, 'the working folder has been removed; change to one that exists');
    }
    const denial = denialOf(fault);
    if (denial !== undefined) return failure(io, denial);
    // The name is compared because importing the class would load SQLite for every command.
    if (!isDiskRefusal(fault) && (fault as Error | undefined)?.name !== 'StoreError') throw fault;
    return failure(io, (fault as Error).message);
  }
};

/** Commands that run nodes must exit even if their log is not being read, so that they can be restarted. */
const SERVICES: readonly string[] = ['start', 'cluster'];
const SERVICE_OUTPUT_MS = 2000;

/** Runs one command line; resolves to the exit code when its output has been delivered. */
export const main = async (
  argv: readonly string[],
  streams: Streams,
  options: MainOptions = {},
): Promise<number> => {
  const own = await dispatch(argv, streams, options);
  // The command's last writes may have failed without being reported yet.
  const code = await despiteOutput(streams, async () => own);
  const over = new AbortController();
  const output = Promise.all([streams.out, streams.err].map(delivered)).then(() => over.abort());
  await (SERVICES.includes(argv[0] ?? '') ? pause(SERVICE_OUTPUT_MS, over.signal) : output);
  return code;
};
