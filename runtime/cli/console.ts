/** `console`: an interactive prompt that offers all verbs for a running node. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import type { ControlClient } from '#runtime/control/control.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { readArguments, takeOutput } from './arguments.ts';
import { type CliIo, type Command, EXIT, failure } from './command.ts';
import { completions, wordsOf } from './console-line.ts';
import { findVerb, helpText, unknownVerb } from './console-verbs.ts';
import { connectNode, faultText, isLost, NODE_USAGE, openNode } from './running-node.ts';
import { SUMMARIES } from './summaries.ts';
import type { Keyboard } from './verb.ts';

const PROMPT = 'cybermesh> ';
const HISTORY_LINES = 500;

const historyFile = (dataDir: string): string => path.join(dataDir, 'console.history');

/** Returns the newest line first, as node:readline expects. */
const readHistory = (dataDir: string): string[] => {
  try {
    const lines = readFileSync(historyFile(dataDir), 'utf8').split('\n');
    return lines.filter((line) => line !== '').reverse();
  } catch {
    return []; // There is no history file yet.
  }
};

type Session = {
  readonly dataDir: string;
  readonly io: CliIo;
  readonly keyboard: Keyboard | undefined;
  node: ControlClient | undefined;
  history: string[];
  /** Actor paths for Tab completion. */
  actors: readonly string[];
  /** Aborts the running verb. */
  running: AbortController | undefined;
  /** A line has failed. */
  failed: boolean;
};

/** Returns the connection to the node, and reconnects if it was lost. */
const nodeOf = async (session: Session, io: CliIo): Promise<ControlClient | undefined> => {
  if (session.node?.isOpen()) return session.node;
  const node = await connectNode(session.dataDir);
  if (!node.ok) {
    failure(io, node.error);
    return undefined;
  }
  session.node = node.value;
  return node.value;
};

/** True when the line was carried out. */
const runVerb = async (session: Session, line: string): Promise<boolean> => {
  const fail = (text: string): boolean => {
    session.io.err(text);
    return false;
  };
  const [name = '', ...args] = wordsOf(line);
  const verb = findVerb(name);
  if (verb === undefined) return fail(unknownVerb(name));
  // The format that the console was started with holds unless the line names another.
  const output = takeOutput(session.io.json ? ['-o', 'json', ...args] : args);
  if (!output.ok) return fail(output.error);
  const { json, rest } = output.value;
  const io: CliIo = { ...session.io, json };
  if (rest.includes('--help')) {
    io.out(helpText(name));
    return true;
  }
  const parsed = readArguments(rest, verb.options, verb.positionals, verb.optional);
  if (!parsed.ok) return fail(`${parsed.error}; see: help ${name}`);
  const node = await nodeOf(session, io);
  if (node === undefined) return false;
  const running = new AbortController();
  session.running = running;
  const keyboard = json ? undefined : session.keyboard;
  const asking = { node, nodes: [node], io, signal: running.signal, keyboard };
  try {
    return (await verb.run(asking, parsed.value)) === EXIT.ok;
  } catch (fault) {
    if (isLost(fault)) {
      node.close();
      session.node = undefined;
    }
    failure(io, faultText(fault));
    return false;
  } finally {
    session.running = undefined;
  }
};

/**
 * Handles Ctrl-Z, which a terminal in raw mode passes on as a key. Node's readline would stop only this process, while the shell waits
 * for its launcher, and would not read again after `fg`.
 */
const stopJob = ({ input }: Keyboard): void => {
  input.setRawMode(false);
  // The signal goes to the whole process group, as it would from the terminal. The call returns when the job continues.
  process.kill(0, 'SIGTSTP');
  input.setRawMode(true);
};

/** Lines as they are typed; undefined at the end of the input. */
const lineReader = (session: Session) => {
  const waiting: string[] = [];
  let wake: (() => void) | undefined;
  let ended = false;
  let reader: Interface | undefined;
  const { keyboard } = session;
  const open = (): void => {
    const own = createInterface({
      input: keyboard?.input ?? process.stdin,
      ...(keyboard === undefined ? { terminal: false } : { output: keyboard.output }),
      prompt: PROMPT,
      history: session.history,
      historySize: HISTORY_LINES,
      removeHistoryDuplicates: true,
      completer: (line: string) => completions(line, session.actors),
    });
    reader = own;
    own.on('line', (line) => {
      waiting.push(line);
      wake?.();
    });
    own.on('history', (lines: string[]) => {
      session.history = lines;
    });
    // Ctrl-C stops the running verb. At the prompt, it discards the line.
    own.on('SIGINT', () => {
      if (session.running !== undefined) return session.running.abort();
      keyboard?.output.write('\n');
      own.write(null, { ctrl: true, name: 'u' });
      own.prompt();
    });
    own.on('SIGTSTP', () => {
      stopJob(keyboard!);
      if (session.running === undefined) own.prompt(true);
    });
    own.on('close', () => {
      if (own !== reader) return;
      ended = true;
      // Ctrl-D means to leave now. The end of a pipe only means that no more lines follow.
      if (keyboard !== undefined) session.running?.abort();
      wake?.();
    });
  };
  open();
  return {
    next: async (): Promise<string | undefined> => {
      if (keyboard !== undefined && waiting.length === 0 && !ended) reader?.prompt();
      while (waiting.length === 0 && !ended) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      return waiting.shift();
    },
    /** Releases the keyboard while `work` runs. */
    without: async (work: () => Promise<void>): Promise<void> => {
      const own = reader;
      reader = undefined;
      own?.close();
      try {
        await work();
      } finally {
        open();
      }
    },
    close: () => reader?.close(),
  };
};

/** Verbs that read the keyboard themselves. */
const TAKES_KEYBOARD: ReadonlySet<string> = new Set(['top']);

const learnActors = async (session: Session): Promise<void> => {
  try {
    const tree = await session.node?.tree();
    if (tree !== undefined) session.actors = actorNodes(tree).map((one) => one.path);
  } catch {
    // The next verb says what is wrong with the node.
  }
};

const converse = async (session: Session): Promise<void> => {
  const reader = lineReader(session);
  await learnActors(session);
  for (;;) {
    const line = (await reader.next())?.trim();
    if (line === undefined || line === 'exit' || line === 'quit') break;
    const [name, topic] = wordsOf(line);
    if (name === undefined) continue;
    const run = async (): Promise<void> => {
      if (!(await runVerb(session, line))) session.failed = true;
    };
    if (name === 'help') session.io.out(helpText(topic));
    else if (session.keyboard !== undefined && TAKES_KEYBOARD.has(name)) await reader.without(run);
    else await run();
  }
  reader.close();
};

const greeting = async (node: ControlClient, dataDir: string): Promise<string> => {
  const { pid, uptimeS, state } = await node.status();
  return `node on ${dataDir}: process ${pid}, ${state}, up ${Math.round(uptimeS)} s. help lists the commands.`;
};

const saveHistory = ({ dataDir, history, keyboard, io }: Session): void => {
  if (keyboard === undefined) return;
  const lines = [...history].reverse().slice(-HISTORY_LINES);
  try {
    writeFileSync(historyFile(dataDir), `${lines.join('\n')}\n`, { mode: 0o600 });
  } catch (fault) {
    io.err(`the history could not be kept: ${(fault as Error).message}`);
  }
};

export const command: Command = {
  summary: SUMMARIES.console,
  usage: `console [<topology>] [--data folder]

The prompt has Tab completion, a history (console.history in the data folder) and help. Lines from a pipe are run
in order. Leaving the console does not stop the node.

${NODE_USAGE}`,
  run: async (args, io) => {
    const found = await openNode(args, io, command);
    if (!found.ok) return found.error;
    const { dataDir, node } = found.value;
    const { stdin: input, stdout: output } = process;
    const keyboard = input.isTTY && output.isTTY ? { input, output } : undefined;
    const session: Session = {
      dataDir,
      io,
      keyboard,
      node,
      history: readHistory(dataDir),
      actors: [],
      running: undefined,
      failed: false,
    };
    try {
      if (keyboard !== undefined) io.out(await greeting(node, dataDir));
    } catch (fault) {
      node.close();
      return failure(io, faultText(fault));
    }
    await converse(session);
    saveHistory(session);
    session.node?.close();
    // An interactive user has seen the errors, but a script needs the exit code.
    return session.failed && keyboard === undefined ? EXIT.failure : EXIT.ok;
  },
};
