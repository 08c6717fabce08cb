/**
 * A verb is an operation on a running node that works the same on the command line and in the console. The command line adds options
 * that select the node.
 */
import type { ControlClient } from '#runtime/control/control.ts';
import { type OptionKinds, type Parsed, readArguments } from './arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from './command.ts';
import { connectNode, dataDirOf, faultText, NODE_USAGE } from './running-node.ts';
import { onStopSignals } from './stop-signals.ts';

/** The terminal of an interactive user. */
export type Keyboard = {
  readonly input: NodeJS.ReadStream;
  readonly output: NodeJS.WriteStream;
};

export type Asking = {
  readonly node: ControlClient;
  /** Every node that was named, the first one included. */
  readonly nodes: readonly ControlClient[];
  readonly io: CliIo;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** Undefined if the input or the output is not a terminal. */
  readonly keyboard: Keyboard | undefined;
};

export type Verb<O extends OptionKinds = OptionKinds> = {
  readonly name: string;
  readonly summary: string;
  /** Arguments, then further lines of explanation. */
  readonly usage: string;
  readonly options: O;
  /** The names of the required arguments. `optional` is the number of further arguments allowed. */
  readonly positionals: readonly string[];
  readonly optional: number;
  /** The first positional is an actor: the console completes it. */
  readonly isOfActor?: boolean;
  /** The verb accepts several nodes. Other verbs accept only one. */
  readonly isOfNodes?: boolean;
  /** Resolves to the exit code. An exception is printed as an error. */
  readonly run: (asking: Asking, parsed: Parsed<O>) => Promise<number>;
};

/** Type-checks a verb against its options, then erases their type so that different verbs fit in one list. */
export const verb = <const O extends OptionKinds>(given: Verb<O>): Verb => given as unknown as Verb;

const TOPOLOGY = /\.(?:ya?ml|json)$/;
const WHERE = { data: { type: 'string', multiple: true }, node: { type: 'string' } } as const;

const isTerminal = (): boolean => process.stdout.isTTY === true && process.stdin.isTTY === true;

/** The exit code that shells report for SIGINT. */
const INTERRUPTED = 130;

/** Turns Ctrl-C into an abort signal, so that the process does not die in the middle of its output. A second press ends it. */
const interruption = (): { readonly signal: AbortSignal; readonly end: () => void } => {
  const abort = new AbortController();
  const end = onStopSignals({ drain: () => abort.abort(), force: () => process.exit(INTERRUPTED) });
  return { signal: abort.signal, end };
};

const ask = async (
  asked: Verb,
  folders: readonly string[],
  io: CliIo,
  parsed: Parsed<OptionKinds>,
) => {
  const nodes: ControlClient[] = [];
  const interrupted = interruption();
  try {
    for (const folder of folders) {
      const node = await connectNode(folder);
      if (!node.ok) return failure(io, node.error);
      nodes.push(node.value);
    }
    const { signal } = interrupted;
    const { stdin: input, stdout: output } = process;
    const keyboard = isTerminal() && !io.json ? { input, output } : undefined;
    return await asked.run({ node: nodes[0]!, nodes, io, signal, keyboard }, parsed);
  } catch (fault) {
    return failure(io, faultText(fault));
  } finally {
    interrupted.end();
    for (const node of nodes) node.close();
  }
};

/** Wraps a verb as a standalone command. An argument that ends in .yaml, .yml or .json is taken as the topology file. */
export const commandOf = (given: Verb): Command => {
  const command: Command = {
    summary: given.summary,
    usage: `${given.name} ${given.usage}\n\n${NODE_USAGE}`,
    run: async (args, io) => {
      const { options: kinds, positionals: named, optional } = given;
      const parsed = readArguments(args, { ...kinds, ...WHERE }, [], named.length + optional + 1);
      if (!parsed.ok) return refuse(io, command, parsed.error);
      const { options } = parsed.value;
      const file = parsed.value.positionals.find((word) => TOPOLOGY.test(word));
      const positionals = parsed.value.positionals.filter((word) => word !== file);
      const missing = named[positionals.length];
      if (missing !== undefined) return refuse(io, command, `${missing} is missing`);
      const extra = positionals[named.length + optional];
      if (extra !== undefined) return refuse(io, command, `unexpected argument ${extra}`);
      const { data, node } = options as Parsed<typeof WHERE>['options'];
      if ((data?.length ?? 0) > 1 && given.isOfNodes !== true) {
        return refuse(io, command, `${given.name} asks one node: one --data`);
      }
      const folders: string[] = [];
      for (const one of data ?? [undefined]) {
        const folder = await dataDirOf(one, file, io, node);
        if (!folder.ok) return folder.error;
        folders.push(folder.value);
      }
      const own = options as Parsed<OptionKinds>['options'];
      return ask(given, folders, io, { options: own, positionals });
    },
  };
  return command;
};

/**
 * Resolves with the node's answer, or with undefined `graceMs` after Ctrl-C. Without this, a hung node would block the user until the
 * call's deadline.
 */
export const unlessLeft = async <T>(
  answer: Promise<T>,
  signal: AbortSignal,
  graceMs: number,
): Promise<T | undefined> => {
  let timer: NodeJS.Timeout | undefined;
  let leave = (): void => {};
  const left = new Promise<undefined>((resolve) => {
    leave = () => {
      timer = setTimeout(() => resolve(undefined), graceMs);
    };
  });
  if (signal.aborted) leave();
  else signal.addEventListener('abort', leave, { once: true });
  answer.catch(() => {}); // A rejection after the caller has left is ignored.
  try {
    return await Promise.race([answer, left]);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', leave);
  }
};

/** Prints an argument error and returns the usage exit code. */
export const wrong = ({ io }: Asking, name: string, fault: string): number => {
  io.err(`${fault}; see: ${name} --help`);
  return EXIT.usage;
};
