/** Standard output and error as a command sees them. */

import { Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { err, type Result } from '#proto/result.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import { formatProblem, type Problem } from '#runtime/topology/problem.ts';
import { lacks, type TopologyView } from '#runtime/topology/view.ts';
import { type CliIo, EXIT } from './command.ts';
import { domainModules } from './domain-modules.ts';
import { escaped } from './escaped.ts';

const line = (text: string): string => escaped(text.endsWith('\n') ? text : `${text}\n`);

export type Streams = {
  readonly out: { write(text: string): unknown };
  readonly err: { write(text: string): unknown };
};

/**
 * Resolves when the output has been flushed or the reader has closed the pipe. A pipe buffers only 64 KiB, and `process.exit` would
 * discard the rest.
 */
export const delivered = (stream: Streams['out']): Promise<unknown> =>
  new Promise((resolve) => {
    if (!(stream instanceof Writable) || stream.writableLength === 0) return resolve(undefined);
    // The exit code is already decided, and a broken pipe must not change it.
    stream.removeAllListeners('error').on('error', resolve);
    stream.write('', resolve);
  });

/**
 * Runs a command to its end even if its output cannot be written, where main.ts would exit halfway. A reader that has left does not
 * change the exit code. Output that is lost in another way, as on a full disk, is a failure.
 */
export const despiteOutput = async (
  streams: Streams,
  run: () => Promise<number>,
): Promise<number> => {
  let lost: string | undefined;
  for (const stream of [streams.err, streams.out]) {
    if (!(stream instanceof Writable)) continue;
    stream.removeAllListeners('error').on('error', ({ code }: NodeJS.ErrnoException) => {
      const hasLeft = code === 'EPIPE' || (code === 'EIO' && 'isTTY' in stream);
      if (stream === streams.out && !hasLeft) lost ??= code;
    });
  }
  const code = await run();
  // A stream reports a failed write only after the current turn.
  await nextTurn();
  if (lost === undefined) return code;
  streams.err.write(`error: standard output cannot be written (${lost})\n`);
  return code === EXIT.ok ? EXIT.failure : code;
};

/** Problems as `-o json` shows them. */
export const problemsJson = (problems: readonly Problem[]): readonly object[] =>
  problems.map(({ at, path, message }) => ({
    file: at.source,
    line: at.line,
    column: at.column,
    path,
    message,
  }));

/** Prints one problem per line, or one JSON document with all of them. */
export const printProblems = (io: CliIo, problems: readonly Problem[]): void => {
  if (!io.json) {
    for (const problem of problems) io.err(formatProblem(problem));
    const count = problems.length;
    io.err(`${count} error${count === 1 ? '' : 's'} in the configuration; nothing was started`);
    return;
  }
  io.out(JSON.stringify({ ok: false, errors: problemsJson(problems) }));
};

/** Opens the topology's bus through the bus actor's CLI module, which is loaded on demand. */
const busOf = async (
  view: TopologyView,
  actorsRoot: URL,
  say: (text: string) => void,
): Promise<Result<Bus, string>> => {
  const named = new Set(view.actors.map((one) => one.actor));
  for (const [, module] of await domainModules(actorsRoot, (actor) => named.has(actor))) {
    if (!module.ok) return module;
    if (module.value.bus !== undefined) return module.value.bus(view, say);
  }
  return err(lacks(view, 'bus'));
};

/** Creates the `CliIo` that commands use. */
export const terminal = (streams: Streams, json: boolean, actorsRoot: URL = ACTORS_ROOT): CliIo => {
  const io: CliIo = {
    out: (text) => void streams.out.write(line(text)),
    err: (text) => void streams.err.write(line(text)),
    json,
    topology: async (file, set = []) => {
      const { loadTopology } = await import('#runtime/topology/load.ts');
      const result = await loadTopology(file, { set, env: process.env });
      if (result.ok) return result.value.view;
      printProblems(io, result.error);
      return undefined;
    },
    bus: (view) => busOf(view, actorsRoot, io.err),
  };
  return io;
};
