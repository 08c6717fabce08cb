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

/** Undefined where no actor of the topology writes such things down. */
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

/** The arguments as one line; what follows an option with a secret name is masked. */
const typed = (args: readonly string[]): string => {
  const isHidden = (k: number): boolean => /^--[^=]+$/.test(args[k] ?? '') && isSecret(args[k]!);
  return args.map((word, k) => (isHidden(k - 1) ? MASK : word)).join(' ');
};

/** Tells of a command when it knows its node, and again at its end. */
const telling = (begun: Intervention, io: CliIo, actorsRoot: URL) => {
  let record: RecordIntervention | undefined;
  const tell = (what: Intervention): void => {
    try {
      record?.(what);
    } catch (fault) {
      // An emergency brake has to work where nothing can be written any more.
      io.err(`this is not in the audit log: ${(fault as Error).message}`);
    }
  };
  const topology: CliIo['topology'] = async (file, set) => {
    const view = await io.topology(file, set);
    // A node that has never run has no log, and gets none by this.
    if (view === undefined || record !== undefined || !existsSync(view.node.dataDir)) return view;
    record = await recordOf(view, actorsRoot);
    tell(begun);
    return view;
  };
  return { tell, topology };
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
  let code: number = EXIT.failure;
  try {
    code = await command.run(args, { ...io, topology });
    return code;
  } finally {
    const isDone = code === EXIT.ok;
    const reason = isDone ? '' : `it ended with exit code ${code}`;
    tell({ ...begun, outcome: isDone ? 'done' : 'failed', reason });
  }
};
