/** Runs CyberMesh as users do, in a process of its own, and never leaves one behind. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the repository. */
export const ROOT = fileURLToPath(new URL('../../../', import.meta.url)).replace(/\/$/, '');
/** Node 24 as `npm ci` installs it. */
export const NODE = path.join(ROOT, 'node_modules', '.bin', 'node');
export const LAUNCHER = path.join(ROOT, 'runtime', 'index.js');

/** Only guards against a hang, and is not a performance target. After this long a process is killed and `saw` gives up. */
const PATIENCE_MS = 1_800_000;

export type RunOptions = {
  /** The process is killed after this long, 30 minutes by default. */
  readonly limitMs?: number;
  /** The Node executable. Defaults to the pinned one. */
  readonly node?: string;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** A process group of its own, so that a signal can reach all of it, as Ctrl-C does. */
  readonly group?: boolean;
  /** Keeps standard input open for `type`. */
  readonly input?: boolean;
};

export type Finished = {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
};

export type Running = {
  readonly child: ChildProcess;
  /** What it wrote so far, both streams. */
  readonly output: () => string;
  readonly stdout: () => string;
  readonly stderr: () => string;
  readonly done: Promise<Finished>;
  /** Resolves when `pattern` has appeared in the output; rejects at the end of the process. */
  readonly saw: (pattern: RegExp) => Promise<void>;
  /** Signals the whole process group if it has its own, otherwise just the process. */
  readonly signal: (signal: NodeJS.Signals) => void;
  /** Writes to its standard input. */
  readonly type: (text: string) => void;
};

const LAST_WORDS = 8000;

/** Returns the end of a process's output. Older progress lines are dropped, so that they do not crowd out the rest. */
export const lastWords = (text: string): string => {
  const lines = text.split('\n');
  const isProgress = (line: string): boolean => line.includes('"msg":"progress"');
  const newest = lines.findLastIndex(isProgress);
  const words = lines.filter((line, at) => at === newest || !isProgress(line));
  return words.join('\n').slice(-LAST_WORDS);
};

const running = new Set<Running>();
// Kill any process that a test left running.
process.on('exit', () => {
  for (const one of running) one.signal('SIGKILL');
});

const isCybermesh = ({ child }: Running): boolean => child.spawnargs.includes(LAUNCHER);
let endedLast: Running | undefined;

/** Returns a function that gives the end of the log of each running CyberMesh process, and of the last one to exit since this call. */
export const watchNodes = (): (() => readonly string[]) => {
  endedLast = undefined;
  return () =>
    [...(endedLast === undefined ? [] : [endedLast]), ...running]
      .filter(isCybermesh)
      .map(({ child, output }) => {
        const line = child.spawnargs.slice(child.spawnargs.indexOf(LAUNCHER) + 1);
        const end = child.signalCode ?? child.exitCode ?? 'still runs';
        return `The log of "${line.slice(0, 2).join(' ')}" (${end}) ends with:\n${lastWords(output())}`;
      });
};

/** Kills every launched process that still runs, and waits for its end. */
export const killLaunched = async (): Promise<void> => {
  const left = [...running];
  for (const one of left) one.signal('SIGKILL');
  await Promise.allSettled(left.map(({ done }) => done));
};

/** Builds `saw`, which waits for a pattern in the output. `watchers` are called whenever the output grows. */
const seer =
  (output: () => string, hasEnded: () => boolean, watchers: Set<() => void>): Running['saw'] =>
  (pattern) =>
    new Promise((resolve, reject) => {
      const finish = (fault?: string): void => {
        clearTimeout(timer);
        watchers.delete(look);
        if (fault === undefined) resolve();
        else reject(new Error(`${fault}:\n${lastWords(output())}`));
      };
      const look = (): void => {
        if (pattern.test(output())) finish();
        else if (hasEnded()) finish(`it ended before ${pattern}`);
      };
      const timer = setTimeout(() => finish(`no ${pattern}`), PATIENCE_MS);
      watchers.add(look);
      look();
    });

/** Starts `command` with `args`. */
export const launch = (
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Running => {
  const detached = options.group ?? true;
  const child = spawn(command, args, {
    cwd: options.cwd ?? ROOT,
    env: options.env ?? process.env,
    stdio: [options.input ? 'pipe' : 'ignore', 'pipe', 'pipe'],
    detached,
  });
  let stdout = '';
  let stderr = '';
  const watchers = new Set<() => void>();
  const heard = (): void => {
    for (const watcher of watchers) watcher();
  };
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    heard();
  });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
    heard();
  });
  // A process may end before it has read what a test types. Its result then shows whether that is a fault.
  child.stdin?.on('error', (fault: NodeJS.ErrnoException) => {
    if (fault.code !== 'EPIPE') throw fault;
  });
  const signal = (name: NodeJS.Signals): void => {
    if (child.pid === undefined) return;
    try {
      process.kill(detached ? -child.pid : child.pid, name);
    } catch (fault) {
      if ((fault as NodeJS.ErrnoException).code !== 'ESRCH') throw fault;
    }
  };
  const done = new Promise<Finished>((resolve, reject) => {
    const timer = setTimeout(() => signal('SIGKILL'), options.limitMs ?? PATIENCE_MS);
    child.on('error', reject);
    child.on('close', (code, name) => {
      clearTimeout(timer);
      running.delete(one);
      if (isCybermesh(one)) endedLast = one;
      resolve({ code, signal: name, stdout, stderr });
      heard();
    });
  });
  const output = (): string => stdout + stderr;
  // The exit code is known while the pipes may still hold output.
  const hasEnded = (): boolean => !running.has(one);
  const one: Running = {
    child,
    output,
    stdout: () => stdout,
    stderr: () => stderr,
    done,
    saw: seer(output, hasEnded, watchers),
    signal,
    type: (text) => void child.stdin?.write(text),
  };
  running.add(one);
  return one;
};

/** Runs `node runtime <args>` and waits for it to exit. */
export const cybermesh = (args: readonly string[], options: RunOptions = {}): Promise<Finished> =>
  launchCybermesh(args, options).done;

/** Starts `node runtime <args>` without waiting for it. */
export const launchCybermesh = (args: readonly string[], options: RunOptions = {}): Running =>
  launch(options.node ?? NODE, [LAUNCHER, ...args], options);

/** A fresh folder under the system's temporary one; `remove` deletes it. */
export const temporaryFolder = (
  name = 'cybermesh-',
): { readonly path: string; readonly remove: () => void } => {
  const folder = mkdtempSync(path.join(tmpdir(), name));
  return { path: folder, remove: () => rmSync(folder, { recursive: true, force: true }) };
};
