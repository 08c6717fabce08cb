/** Commands that change a node are recorded by the actor of its topology that keeps the audit log. */
import { existsSync } from 'node:fs';
import { operatorName } from '#runtime/control/operator-name.ts';
import {
  type Intervention,
  newIntervention,
  type RecordIntervention,
} from '#runtime/intervention.ts';
import { isSecret, MASK, redact } from '#runtime/topology/secrets.ts';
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

/** Masks the value of a `--set` as `config show` does. A map or a list is masked whole, because it is not parsed here. */
const settingShown = (word: string): string => {
  const [, before, path = '', value = ''] = /^((?:--set=)?([^=]*)=)(.*)/s.exec(word) ?? [];
  if (before === undefined) return word;
  if (/^\s*[{[]|:\s/.test(value)) return `${before}${MASK}`;
  const [name = '', above] = path.split('.').reverse();
  return `${before}${Object.values(redact({ [name]: value }, above) as object)[0]}`;
};

/** Joins the arguments other than the action, and masks settings and the argument after an option whose name marks it as secret. */
const typed = (args: readonly string[], action: string): string => {
  const isHidden = (k: number): boolean => /^--[^=]+$/.test(args[k] ?? '') && isSecret(args[k]!);
  const shown = (word: string, k: number): string =>
    args[k - 1] === '--set' || word.startsWith('--set=') ? settingShown(word) : word;
  const actionAt = action === '' ? -1 : args.indexOf(action);
  const words = args.map((word, k) => (isHidden(k - 1) ? MASK : shown(word, k)));
  return words.filter((_, k) => k !== actionAt).join(' ');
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

const ERROR = 'error: ';
const ASIDE = /^(?:warn|warning|note): /;

const errorIn = (document: string): string | undefined => {
  try {
    const { error } = JSON.parse(document);
    return typeof error === 'string' ? error : undefined;
  } catch {
    return undefined;
  }
};

/** Keeps why a command fails: its last error, or else the first thing on standard error that is no warning or note. */
const listening = (io: CliIo) => {
  let why = '';
  const failing = (text: string): void => {
    why = text.split('\n')[0]!;
  };
  const err = (text: string): void => {
    if (text.startsWith(ERROR)) failing(text.slice(ERROR.length));
    else if (why === '' && !ASIDE.test(text)) failing(text);
    io.err(text);
  };
  const out = (text: string): void => {
    if (io.json) failing(errorIn(text) ?? why);
    io.out(text);
  };
  return { heard: { err, out, failing }, why: (): string => why };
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
  const target = typed(args, word);
  const about = { who: operatorName(), action: `${name} ${word}`.trim(), target };
  const begun = newIntervention(about, Date.now());
  const { tell, topology } = telling(begun, io, actorsRoot);
  const { underWay, stop, left } = following(io);
  const { heard, why } = listening(io);
  let code: number = EXIT.failure;
  try {
    code = await command.run(args, { ...io, ...heard, topology, underWay });
    return code;
  } catch (fault) {
    if (fault instanceof Error) heard.failing(fault.message);
    throw fault;
  } finally {
    stop();
    const isDone = code === EXIT.ok;
    // The log cuts a long reason short, so what may still take effect comes before the error.
    const parts = [`it ended with exit code ${code}`, left(), why()];
    const reason = isDone ? '' : parts.filter((part) => part !== '').join('; ');
    tell({ ...begun, outcome: isDone ? 'done' : 'failed', reason });
  }
};
