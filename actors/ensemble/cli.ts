/** The commands of the ensemble: `explain` describes a decision, and `replay` recomputes it. */
import type { CliModule, Command } from '#runtime/cli/command.ts';
import { NODE_USAGE } from '#runtime/cli/running-node.ts';
import { summaries } from './summaries.ts';

const explain: Command = {
  summary: summaries.explain,
  usage: `explain <id> [<topology>] [--data folder] [--set path=value] [-o json]

The id of an anomaly or of a policy, as decisions list, the log and the API show them; its first characters are enough if
they are unique. It shows what was seen, what each engine said, which limits were passed and what would have changed
the decision, what the committee and the agents did, and what you can do now. If you give the topology, the suggested
commands can be copied unchanged.
  --set path=value   as at the start of the node; is included in the suggested commands

${NODE_USAGE}`,
  // The command is imported on demand, because every node loads this file when it starts.
  run: async (args, io) => (await import('./explain/command.ts')).run(args, io, explain),
};

export const commands = { explain };

export const replay: CliModule['replay'] = async (args, io, command) =>
  (await import('./replay/command.ts')).run(args, io, command);
