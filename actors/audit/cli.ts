/** The command `audit`, which reads a node's log from its files, and the hook by which other commands are recorded. */
import { denialOf } from '#native/access.ts';
import {
  type CliIo,
  type CliModule,
  type Command,
  EXIT,
  failure,
  refuse,
} from '#runtime/cli/command.ts';
import { didYouMean } from '#runtime/topology/nearest.ts';
import { actorsOf, folderAt } from '#runtime/topology/view.ts';
import { post } from './inbox.ts';
import { exported, listed } from './list-command.ts';
import { summaries } from './summaries.ts';
import { verify } from './verify-command.ts';

const ACTIONS: { readonly [word: string]: Command } = { verify, list: listed, export: exported };
const WORDS = Object.keys(ACTIONS);

/** A log and its data folder are private, so other users meet a refusal of the system. Any other fault is thrown again. */
const unreadable = (io: CliIo, fault: NodeJS.ErrnoException): number => {
  if (fault.path === undefined) throw fault;
  return failure(io, denialOf(fault) ?? `${fault.path} cannot be read (${fault.code})`);
};

const audit: Command = {
  summary: summaries.audit,
  usage: `audit ${WORDS.join('|')} [folder] ...

${Object.values(ACTIONS)
  .map(({ usage }) => usage)
  .join('\n\n')}

The folder is a data folder (by default ./data), or a copy of the log's own. A topology file, with --set as at the
start of the node, stands for its data folder. The node need not be running.`,
  run: async ([word, ...args], io) => {
    if (word === undefined) return refuse(io, audit, `an action (${WORDS.join(', ')}) is missing`);
    if (Object.hasOwn(ACTIONS, word)) {
      return ACTIONS[word]!.run(args, io).catch((fault) => unreadable(io, fault));
    }
    io.err(`unknown action ${word}${didYouMean(word, WORDS)} (${WORDS.join(', ')})`);
    return EXIT.usage;
  },
};

export const commands: NonNullable<CliModule['commands']> = { audit };

export const record: NonNullable<CliModule['record']> = (topology, what) => {
  const { dataDir } = topology.node;
  for (const { path } of actorsOf(topology, 'audit')) {
    post(dataDir, folderAt(dataDir, path), what);
  }
};
