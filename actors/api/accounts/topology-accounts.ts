/** What the commands for accounts share: which file they act on, and how they report. */
import { denialOf } from '#native/access.ts';
import { type CliIo, EXIT, failure } from '#runtime/cli/command.ts';
import { actorsOf } from '#runtime/topology/view.ts';
import { config } from '../config.ts';
import { accountsFile } from './file.ts';

export const TOPOLOGY = 'config/local.yaml';
export const SET = { set: { type: 'string', multiple: true } } as const;

/** Reports a change to the user or token of that name. */
export const done = (io: CliIo, name: string, what: string): number => {
  io.out(io.json ? JSON.stringify({ ok: true, name }) : `${name} ${what}`);
  return EXIT.ok;
};

/** Calls `act` with the path of the node's accounts file, and prints any error that it throws. */
export const withAccounts = async (
  io: CliIo,
  topologyFile: string,
  set: readonly string[] | undefined,
  act: (file: string) => Promise<number> | number,
): Promise<number> => {
  const topology = await io.topology(topologyFile, set);
  if (topology === undefined) return EXIT.configuration;
  const [actor] = actorsOf(topology, 'api');
  if (actor === undefined) return failure(io, `${topologyFile} has no api actor`);
  const { accounts } = config.parse(actor.config);
  try {
    const code = await act(accountsFile(topology.node.dataDir, accounts?.file));
    if (code === EXIT.ok && accounts === undefined) {
      io.err(`note: ${topologyFile} does not use accounts yet: give its api \`accounts: {}\``);
    }
    return code;
  } catch (fault) {
    const { cause, message } = fault as Error;
    return failure(io, denialOf(cause ?? fault) ?? message);
  }
};
