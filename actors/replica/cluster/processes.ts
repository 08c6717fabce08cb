/**
 * Starts the processes of a cluster, shows their output, restarts them and stops them in order. Each child dies with
 * this process. It has its own process group, so Ctrl-C reaches only this process, which keeps the shutdown order.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { pause } from '#native/pause.ts';
import { SOURCE_ENDED } from '#runtime/cli/session.ts';
import type { Member } from './plan.ts';

/** The root of this package. */
const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

const AGAIN_FIRST_MS = 1000;
const AGAIN_LAST_MS = 10_000;
/** The restart delay is reset for a process that has run this long. */
const STEADY_MS = 60_000;
const STOP_MS = 30_000;
const LAST_LINES_MS = 5000;

export const FINISHED = 'has ended with its source';

export type Say = (name: string, text: string) => void;

export type Processes = {
  /** Resolves with the reason when a process cannot be started at all. */
  readonly failed: Promise<string>;
  /** Stops the detector first and then all others at once. A process gets SIGKILL after 30 s. */
  readonly stop: () => Promise<void>;
  readonly kill: () => void;
};

/** Formats a node's JSON log line for people. Other lines are returned unchanged. */
export const readable = (line: string): string => {
  try {
    const {
      level,
      actor,
      msg,
      time: _,
      node: __,
      ...fields
    } = JSON.parse(line) as {
      readonly [key: string]: unknown;
    };
    const more = Object.keys(fields).length === 0 ? '' : ` ${JSON.stringify(fields)}`;
    return `${level} ${actor}: ${msg}${more}`;
  } catch {
    return line;
  }
};

const follow = (stream: Readable | null, hear: (line: string) => void): void => {
  if (stream === null) return;
  createInterface({ input: stream }).on('line', (line) => hear(readable(line)));
};

export const topologyFile = ({ topology }: Member): string =>
  path.join(ROOT, 'config', `${topology}.yaml`);

const startOne = (member: Member, hear: (line: string) => void): ChildProcess => {
  const child = spawn(
    process.execPath,
    [path.join(ROOT, 'runtime', 'index.js'), 'start', topologyFile(member), ...member.args],
    {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
      // As with the launcher, the child notices through the IPC channel when this process dies (runtime/main.ts).
      env: { ...process.env, PINNED_NODE: process.execPath },
    },
  );
  follow(child.stdout, hear);
  follow(child.stderr, hear);
  return child;
};

const hasEnded = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode !== null || signalCode !== null;

const ended = (child: ChildProcess): Promise<void> =>
  new Promise((resolve) => {
    if (hasEnded(child)) resolve();
    else child.once('exit', () => resolve());
  });

/** Waits for the child's exit and its last output. The second wait is bounded, because another process may hold the pipes. */
const heardOut = async (child: ChildProcess): Promise<void> => {
  const heard = new AbortController();
  child.once('close', () => heard.abort());
  await ended(child);
  await pause(LAST_LINES_MS, heard.signal);
};

const end = async (child: ChildProcess): Promise<void> => {
  if (hasEnded(child)) return;
  child.kill('SIGTERM');
  const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
  await ended(child);
  clearTimeout(timer);
};

/**
 * `isReady` is called when a process fails. One that never became ready is not restarted, because it would fail again. Neither is one
 * that has ended with its source, which `onFinished` is told.
 */
export const startProcesses = (
  members: readonly Member[],
  say: Say,
  isReady: (name: string) => boolean,
  onFinished: (name: string) => void,
): Processes => {
  let isStopping = false;
  const wake = new AbortController();
  const running = new Map<string, ChildProcess>();
  let fail: (reason: string) => void = () => undefined;
  const failed = new Promise<string>((resolve) => {
    fail = resolve;
  });

  /** Keeps one process alive until the stop. */
  const keep = async (member: Member): Promise<void> => {
    const { name } = member;
    let pauseMs = AGAIN_FIRST_MS;
    while (!isStopping) {
      const startedMs = performance.now();
      let isFinished = false;
      const child = startOne(member, (line) => {
        isFinished ||= line.includes(SOURCE_ENDED);
        say(name, line);
      });
      running.set(name, child);
      await heardOut(child);
      if (isStopping) return;
      if (isFinished && child.exitCode === 0) {
        onFinished(name);
        return say(name, FINISHED);
      }
      const how = child.signalCode ?? `code ${child.exitCode}`;
      // Code 0 means that it was told to stop, as `cluster restart` does, and not that it cannot start.
      const cannotStart = child.exitCode !== 0 && !isReady(name);
      if (cannotStart) return fail(`${name} ended with ${how} before it was ready`);
      if (performance.now() - startedMs > STEADY_MS) pauseMs = AGAIN_FIRST_MS;
      say(name, `ended with ${how}; it is started again in ${pauseMs / 1000} s`);
      await pause(pauseMs, wake.signal);
      pauseMs = Math.min(2 * pauseMs, AGAIN_LAST_MS);
    }
  };
  for (const member of members) void keep(member);

  const children = (wanted: (name: string) => boolean): ChildProcess[] =>
    [...running].filter(([name]) => wanted(name)).map(([, child]) => child);
  return {
    failed,
    stop: async () => {
      isStopping = true;
      wake.abort();
      await Promise.all(children((name) => name === 'detector').map(end));
      await Promise.all(children(() => true).map(end));
    },
    kill: () => {
      isStopping = true;
      for (const child of children(() => true)) child.kill('SIGKILL');
    },
  };
};
