/** `check <topology>`: reports all errors in a topology file at once. */

import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { genesisWarnings, warningsOf } from '#runtime/topology/warnings.ts';
import { readArguments } from './arguments.ts';
import { type Command, EXIT, refuse } from './command.ts';
import { loadOptionsOf, TOPOLOGY_OPTIONS, TOPOLOGY_USAGE } from './options.ts';
import { SUMMARIES } from './summaries.ts';
import { printProblems, problemsJson } from './terminal.ts';

export const command: Command = {
  summary: SUMMARIES.check,
  usage: `check <topology> [options] [-o json]

Reads the file, applies CYBERMESH_* variables and --set, checks every setting against the schemas
of the actors, and prints each error as file:line:column path: message. It starts nothing. Settings that
are allowed but probably unintended, such as nested restart limits that multiply, give a warning.
A topology of several nodes is checked for each of them, or for the one that --node names.

${TOPOLOGY_USAGE}`,
  run: async (args, io) => {
    const parsed = readArguments(args, TOPOLOGY_OPTIONS, ['the topology file']);
    if (!parsed.ok) return refuse(io, command, parsed.error);
    const options = loadOptionsOf(parsed.value.options);
    if (!options.ok) return refuse(io, command, options.error);
    const file = parsed.value.positionals[0]!;
    const topology = await loadTopology(file, { ...options.value, everyNode: true });
    if (!topology.ok) {
      printProblems(io, topology.error);
      return EXIT.configuration;
    }
    const { view, root, notes } = topology.value;
    const warnings = [
      ...warningsOf(root),
      ...genesisWarnings(topology.value),
      ...topology.value.warnings(),
    ];
    const actors = view.actors.length;
    const threads = new Set(view.actors.map((one) => one.thread)).size;
    const nodes = new Set(view.actors.flatMap((one) => one.at ?? [])).size;
    const where = nodes > 1 ? ` of ${nodes} nodes` : '';
    if (io.json) {
      const told = { errors: [], warnings: problemsJson(warnings), notes };
      io.out(JSON.stringify({ ok: true, actors, threads, ...told }));
      return EXIT.ok;
    }
    for (const { message, ...warning } of warnings) {
      io.err(formatProblem({ ...warning, message: `warning: ${message}` }));
    }
    io.out([`${file}: ok, ${actors} actors on ${threads} threads${where}`, ...notes].join(', '));
    return EXIT.ok;
  },
};
