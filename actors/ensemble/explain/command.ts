/** Runs `explain`: queries the node and prints the result. */

import { type CliIo, type Command, EXIT } from '#runtime/cli/command.ts';
import { runnable } from '#runtime/cli/invocation.ts';
import { explain } from './explanation.ts';
import { lookUpIncident } from './incident-lookup.ts';
import { explanationText } from './text.ts';

/** Resolves to the exit code. `command` provides the usage text for invalid arguments. */
export const run = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
): Promise<number> => {
  const incident = await lookUpIncident(args, io, command);
  if (!incident.ok) return incident.error;
  const told = explain(incident.value.known, incident.value.site);
  const actions = told.actions.map((one) => ({ ...one, command: runnable(one.command) }));
  const explanation = { ...told, actions };
  io.out(io.json ? JSON.stringify(explanation) : explanationText(explanation));
  return EXIT.ok;
};
