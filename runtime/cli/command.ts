/** The interface of commands, both the runtime's own and those that actors provide (`actors/<actor>/cli.ts`). */

import type { Result } from '#proto/result.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import type { Intervention } from '#runtime/intervention.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { runnable } from './invocation.ts';

/** Exit codes of every command. */
export const EXIT = { ok: 0, failure: 1, usage: 2, configuration: 78 } as const;

export type CliIo = {
  /** Writes one or more lines to standard output, and adds a final newline if it is missing. */
  readonly out: (text: string) => void;
  /** Like `out`, but writes to standard error. */
  readonly err: (text: string) => void;
  /** True after `-o json`, which is taken off the arguments before `run`: print one JSON document. */
  readonly json: boolean;
  /**
   * Reads and checks a topology file, `CYBERMESH_*` included. Its errors are printed; then the value is
   * undefined and the command returns `EXIT.configuration`. `set` holds `path=value` lines.
   */
  readonly topology: (file: string, set?: readonly string[]) => Promise<TopologyView | undefined>;
  /** Opens the bus of a topology: Kafka directly, or an embedded bus through the node that runs it. Close it after use. */
  readonly bus: OpenBus;
  /**
   * Says what the command has begun that can take effect even if it fails or is interrupted; '' if there is no longer any such thing.
   * The text is printed on Ctrl-C, and goes into the audit log with a failure. Only commands that define `changes` have this.
   */
  readonly underWay?: (text: string) => void;
  /** Tells the audit log why the command fails, where it prints no error that says so. Only commands that define `changes` have this. */
  readonly failing?: (why: string) => void;
};

/** The error message says how to fix the problem. */
type OpenBus = (topology: TopologyView) => Promise<Result<Bus, string>>;

export type Command = {
  /** One line for the list of commands, e.g. `make a key pair`. */
  readonly summary: string;
  /** What follows `node runtime `, then any further lines of explanation. */
  readonly usage: string;
  /** Resolves to the exit code. */
  readonly run: (args: string[], io: CliIo) => Promise<number>;
  /**
   * Commands that can change a node define this for the audit log. It returns the subcommand (`add` in `decisions add`), '' if the
   * command's name is enough, or undefined if these arguments change nothing.
   */
  readonly changes?: (args: readonly string[]) => string | undefined;
};

/** What `prepare` made or found. */
export type Prepared = {
  /** The genesis file (absolute path) and its pinned SHA-256 (hex), for every actor of the node. */
  readonly genesis?: { readonly file: string; readonly sha256: string };
};

/** With `isMisconfigured`, a setting is wrong. The start then exits with `EXIT.configuration`, which systemd does not retry. */
export type Preparation<T = Prepared> = Result<T, string> & { readonly isMisconfigured?: true };

export const misconfigured = (error: string): Preparation<never> => ({
  ok: false,
  error,
  isMisconfigured: true,
});

/** The exports of `actors/<actor>/cli.ts`. */
export type CliModule = {
  readonly commands?: { readonly [name: string]: Command };
  /**
   * Called by `start` before the system starts, once for each module whose actor occurs in the topology;
   * must be idempotent. An error ends the start with its text.
   */
  readonly prepare?: (topology: TopologyView) => Promise<Preparation>;
  /** Records an operator's action on a node of that topology; see runtime/intervention.ts. */
  readonly record?: (topology: TopologyView, what: Intervention) => void;
  /** Implements `replay` for a decision id. `command` supplies the usage text for argument errors. */
  readonly replay?: (args: readonly string[], io: CliIo, command: Command) => Promise<number>;
  /** A bus actor implements `CliIo.bus` with this. `say` writes a line to standard error. */
  readonly bus?: (
    topology: TopologyView,
    say: (text: string) => void,
  ) => Promise<Result<Bus, string>>;
};

/** The exports of `actors/<actor>/summaries.ts`: each command's `summary`, available without loading the command. */
export type SummariesModule = { readonly summaries: { readonly [name: string]: string } };

export const usageOf = ({ usage }: Command): string =>
  `Usage: ${runnable(`node runtime ${usage}`)}`;

/** Prints an argument error followed by the command's usage. */
export const refuse = (io: CliIo, command: Command, fault: string): number => {
  io.err(`${fault}\n${usageOf(command)}`);
  return EXIT.usage;
};

/** Prints why a command has failed, as text or as JSON. Only the JSON has the fields of `more`. */
export const failure = (io: CliIo, error: string, more: object = {}): number => {
  if (io.json) io.out(JSON.stringify({ ok: false, error, ...more }));
  else io.err(`error: ${error}`);
  return EXIT.failure;
};

/** For a command that tells of its progress in lines. With `-o json` they go to standard error, and its document stands alone. */
export const narrating = (io: CliIo): CliIo => (io.json ? { ...io, out: io.err } : io);
