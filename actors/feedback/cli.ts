/** The commands of feedback: `judge`, by which people say what an incident was, and `detection`, what came of that. */
import type { Command } from '#runtime/cli/command.ts';
import { summaries } from './summaries.ts';

const judge: Command = {
  summary: summaries.judge,
  usage: `judge <topology> <id> right|wrong|expected [--reason text] [-o json]

The id is that of an anomaly; its first characters are enough if only one fits. The node may run or not.
  right      it was what it was reported as
  wrong      it was something harmless
  expected   it was that, and it is meant to be: a scanner of one's own, a backup
A second word replaces the first. explain and the API show it; the audit log has all of them.
  --reason text      is kept beside the word
  --set path=value   set anything in the tree, as at the start of the node`,
  changes: () => '',
  // Every start of a node loads this file, and judges nothing.
  run: async (args, io) => (await import('./judging/command.ts')).run(args, io, judge),
};

const detection: Command = {
  summary: summaries.detection,
  usage: `detection thresholds <topology> [-o json]
detection calibration <topology> [-o json]
detection accept <topology> <threat> [-o json]
detection revert <topology> <change> [-o json]

thresholds shows those in force, what an engine alone needs, each change with its number and its cause, and what
agents' figures propose. accept makes a proposed change. revert takes a change back; what was said by judge until then
moves that threshold no more. A running node obeys within a minute.
calibration shows how often the incidents of each threat and confidence were judged right.
  --set path=value   set anything in the tree, as at the start of the node`,
  changes: ([action]) => (action === 'accept' || action === 'revert' ? action : undefined),
  run: async (args, io) => (await import('./learning/command.ts')).run(args, io, detection),
};

export const commands = { judge, detection };
