/** Commands that change a node are recorded by the actor of its topology that keeps the audit log. */
import { existsSync } from 'node:fs';
import { operatorName } from '#runtime/control/operator-name.ts';
import {
  type Intervention,
  newIntervention,
  type RecordIntervention,
} from '#runtime/intervention.ts';
import { isSecret, MASK } from '#runtime/topology/secrets.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { type CliIo, type Command, EXIT } from './command.ts';
import { domainModules } from './domain-modules.ts';

/** Returns undefined if no actor of the topology records interventions. */
export const recordOf = async (
  view: TopologyView,
  actorsRoot: URL,
): Promise<RecordIntervention | undefined> => {
  const named = new Set(view.actors.map((one) => one.actor));
  for (const [, module] of await domainModules(actorsRoot, (actor) => named.has(actor))) {
    const record = module.ok ? module.value.record : undefined;
    if (record !== undefined) return (what) => record(view, what);
  }
  return undefined;
};

/** Joins the arguments into one line, and masks the argument after an option whose name marks it as secret. */
const typed = (args: readonly string[]): string => {
  const isHidden = (k: number): boolean => /^--[^=]+$/.test(args[k] ?? '') && isSecret(args[k]!);
  return args.map((word, k) => (isHidden(k - 1) ? MASK : word)).join(' ');
};

/** Records a command as soon as it has loaded its topology. The caller records the outcome with `tell`. */
const telling = (begun: Intervention, io: CliIo, actorsRoot: URL) => {
  let record: RecordIntervention | undefined;
  let hasWarned = false;
  const tell = (what: Intervention): void => {
    try {
      record?.(what);
    } catch (fault) {
      // The emergency brake must work even when the disk cannot be written.
      if (!hasWarned) io.err(`this is not in the audit log: ${(fault as Error).message}`);
      hasWarned = true;
    }
  };
  const topology: CliIo['topology'] = async (file, set) => {
    const view = await io.topology(file, set);
    // A node that has never run has no audit log, and a command must not create one.
    if (view === undefined || record !== undefined || !existsSync(view.node.dataDir)) return view;
    record = await recordOf(view, actorsRoot);
    tell(begun);
    return view;
  };
  return { tell, topology };
};

const INTERRUPTIONS = ['SIGINT', 'SIGTERM'] as const;

/** Keeps the text of `CliIo.underWay`. Signals are caught only while there is one, and they still end the process. */
const following = (io: CliIo) => {
  let left = '';
  const interrupted = (signal: NodeJS.Signals): void => {
    io.err(`interrupted, but nothing is taken back; ${left}`);
    stop();
    process.kill(process.pid, signal);
  };
  const stop = (): void => {
    for (const signal of INTERRUPTIONS) process.off(signal, interrupted);
  };
  const underWay = (text: string): void => {
    left = text;
    stop();
    if (text !== '') for (const signal of INTERRUPTIONS) process.on(signal, interrupted);
  };
  return { underWay, stop, left: (): string => left };
};

export const runRecorded = async (
  name: string,
  command: Command,
  args: string[],
  io: CliIo,
  actorsRoot: URL,
): Promise<number> => {
  const word = command.changes?.(args);
  if (word === undefined) return command.run(args, io);
  const target = typed(word === '' ? args : args.slice(1));
  const about = { who: operatorName(), action: `${name} ${word}`.trim(), target };
  const begun = newIntervention(about, Date.now());
  const { tell, topology } = telling(begun, io, actorsRoot);
  const { underWay, stop, left } = following(io);
  let code: number = EXIT.failure;
  try {
    code = await command.run(args, { ...io, topology, underWay });
    return code;
  } finally {
    stop();
    const isDone = code === EXIT.ok;
    const rest = left() === '' ? '' : `; ${left()}`;
    const reason = isDone ? '' : `it ended with exit code ${code}${rest}`;
    tell({ ...begun, outcome: isDone ? 'done' : 'failed', reason });
  }
};
