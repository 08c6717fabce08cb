/**
 * The commands of feedback: `judge` records a verdict on an incident, and `detection` shows how verdicts have changed the
 * thresholds.
 */
import type { Command } from '#runtime/cli/command.ts';
import { summaries } from './summaries.ts';

const judge: Command = {
  summary: summaries.judge,
  usage: `judge <topology> <id> right|wrong|expected [--reason text] [-o json]

The id is that of an anomaly; its first characters are enough if they are unique. The node need not be running.
  right      it was the attack that was reported
  wrong      it was harmless
  expected   it was identified correctly, but is intended, such as your own scanner or a backup
A later verdict replaces an earlier one. explain and the API show the latest, and the audit log has all of them.
  --reason text      is stored with the verdict
  --set path=value   set anything in the tree, as at the start of the node`,
  changes: () => '',
  // The import is lazy, because every node loads this file at its start without running the command.
  run: async (args, io) => (await import('./judging/command.ts')).run(args, io, judge),
};

const detection: Command = {
  summary: summaries.detection,
  usage: `detection thresholds <topology> [-o json]
       node runtime detection calibration <topology> [-o json]
       node runtime detection accept <topology> <threat> [-o json]
       node runtime detection revert <topology> <change> [-o json]

thresholds shows those in force, the score that an engine needs alone, each change with its number and cause, and the
changes that the agents' figures suggest. accept applies a suggested change. revert undoes a change, and earlier verdicts
then stop counting for that threshold. A running node applies changes within a minute.
calibration shows how often the incidents of each threat and confidence were judged right.
  --set path=value   set anything in the tree, as at the start of the node`,
  changes: ([action]) => (action === 'accept' || action === 'revert' ? action : undefined),
  run: async (args, io) => (await import('./learning/command.ts')).run(args, io, detection),
};

export const commands = { judge, detection };
