/** Carries out `detection`: reads and writes the store of feedback, beside a running node or without one. */

import { join } from 'node:path';
import { isThere } from '#native/access.ts';
import { openStore, type Store } from '#native/store.ts';
import type { Result } from '#proto/result.ts';
import { THREATS, type Threat } from '#proto/threats.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { invocation } from '#runtime/cli/invocation.ts';
import { siteWords } from '#runtime/cli/shell-words.ts';
import { operatorName } from '#runtime/control/operator-name.ts';
import { actorsOf, folderAt, type TopologyView } from '#runtime/topology/view.ts';
import { MIGRATIONS, STORE_FILE } from '../store.ts';
import { calibrationOf, VERDICTS_MIN } from './calibration.ts';
import {
  type Change,
  type Changes,
  inForceBy,
  openChanges,
  type Proposal,
  type Thresholds,
} from './changes.ts';
import { type Evidence, evidenceIn } from './evidence.ts';
import { raisedBy } from './raise.ts';

const OPTIONS = { set: { type: 'string', multiple: true } } as const;
export const ACTIONS = ['thresholds', 'calibration', 'accept', 'revert'] as const;
/** The argument that an action takes after the topology file. */
const OBJECTS = new Map([
  ['accept', 'the threat'],
  ['revert', 'the change'],
]);

type Site = {
  readonly changes: Changes;
  readonly configured: Thresholds;
  /** The minimum score that an engine needs if all others abstain. */
  readonly loneThreshold: number;
};

const moveOf = (move: Proposal & Partial<Change>, of: Thresholds): string => {
  const { threat, before, after, cause } = move;
  const configured = move.configured ?? of[threat];
  const [from, to] = [before, after].map((raise) => raisedBy(configured, raise));
  const note = configured === of[threat] ? '' : ` (configured then: ${configured})`;
  return `${threat} ${from} -> ${to}${note}: ${cause}`;
};

const lineOf = (change: Change, of: Thresholds): string =>
  `${change.id}  ${new Date(change.atMs).toISOString()}  ${moveOf(change, of)}`;

const show = (io: CliIo, { changes, configured, loneThreshold }: Site, place: string): number => {
  const list = changes.list();
  const proposals = changes.proposals(configured, Date.now());
  const inForce = inForceBy(list, configured);
  const alone = (threat: Threat): number => Math.max(inForce[threat], loneThreshold);
  if (io.json) {
    const thresholds = THREATS.map((threat) => ({
      ...{ threat, configured: configured[threat], inForce: inForce[threat], alone: alone(threat) },
    }));
    io.out(JSON.stringify({ thresholds, loneThreshold, changes: list, proposals }));
    return EXIT.ok;
  }
  const noteOf = (threat: Threat): string =>
    inForce[threat] === configured[threat] ? '' : ` (configured: ${configured[threat]})`;
  for (const threat of THREATS) io.out(`${threat.padEnd(12)} ${inForce[threat]}${noteOf(threat)}`);
  io.out(
    `an engine that judges alone needs at least ${loneThreshold} (loneThreshold); verdicts do not change that`,
  );
  io.out(list.length === 0 ? 'nothing has changed them' : 'changes, oldest first:');
  for (const change of list) io.out(lineOf(change, configured));
  for (const proposal of proposals) {
    io.out(`proposed: ${moveOf(proposal, configured)}`);
    io.out(`  accept it: ${invocation()} detection accept ${place} ${proposal.threat}`);
  }
  return EXIT.ok;
};

const showCalibration = (io: CliIo, evidence: Evidence): number => {
  const calibration = THREATS.flatMap((threat) =>
    calibrationOf(evidence.verdicts(threat)).map((band) => ({ threat, ...band })),
  );
  if (io.json) io.out(JSON.stringify({ calibration }));
  else if (calibration.length === 0) {
    io.out(
      `nothing is calibrated yet: use \`judge\` on incidents of ${VERDICTS_MIN} addresses, with the same threat and a similar confidence`,
    );
  } else {
    for (const { threat, from, to, judged, right, probability } of calibration) {
      const band = `confidence ${from.toFixed(2)} to ${to.toFixed(2)}`;
      const share = `${right} of ${judged} were right`;
      io.out(`${threat.padEnd(12)} ${band}: calibrated ${probability.toFixed(2)}, ${share}`);
    }
  }
  return EXIT.ok;
};

const tell = (io: CliIo, made: Result<Change, string>, configured: Thresholds): number => {
  if (!made.ok) return failure(io, `${made.error}; see \`detection thresholds\``);
  io.out(
    io.json ? JSON.stringify({ ok: true, change: made.value }) : lineOf(made.value, configured),
  );
  return EXIT.ok;
};

/** Opens the store of this node's feedback. */
const withStore = (io: CliIo, topology: TopologyView, act: (store: Store) => number): number => {
  const [keeper] = actorsOf(topology, 'feedback');
  if (keeper === undefined) {
    return failure(io, 'this node keeps no verdicts: name one that runs the actor feedback');
  }
  const file = join(folderAt(topology.node.dataDir, keeper.path), STORE_FILE);
  if (!isThere(file)) return failure(io, `there is no ${file}: this node has never run here`);
  try {
    const store = openStore(file, { migrations: MIGRATIONS, checked: false });
    try {
      return act(store);
    } finally {
      store.close();
    }
  } catch (fault) {
    return failure(io, (fault as Error).message);
  }
};

const NOT_LEARNING =
  'this node learns no thresholds: that needs the actors ensemble and feedback on one node; otherwise a detector uses the thresholds in its settings';

/** Opens the store that the detector of this node learns from. */
const withSite = (io: CliIo, topology: TopologyView, act: (site: Site) => number): number => {
  const [detector] = actorsOf(topology, 'ensemble');
  if (detector === undefined || actorsOf(topology, 'feedback').length === 0) {
    return failure(io, NOT_LEARNING);
  }
  const { thresholds: configured, loneThreshold } = detector.config as {
    readonly thresholds: Thresholds;
    readonly loneThreshold: number;
  };
  return withStore(io, topology, (store) =>
    act({ changes: openChanges(store), configured, loneThreshold }),
  );
};

/** Resolves to the exit code. `command` provides the usage text for invalid arguments. */
export const run = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
): Promise<number> => {
  const what = OBJECTS.get(args[0] ?? '');
  const words = [ACTIONS.join('|'), 'the topology file', ...(what === undefined ? [] : [what])];
  const parsed = readArguments(args, OPTIONS, words);
  if (!parsed.ok) return refuse(io, command, parsed.error);
  const [action, file = '', which = ''] = parsed.value.positionals;
  if (!ACTIONS.some((one) => one === action)) return refuse(io, command, `unknown: ${action}`);
  const threat = THREATS.find((one) => one === which);
  if (action === 'revert' && !/^\d{1,15}$/.test(which)) {
    return refuse(io, command, `a change is a number: ${which}`);
  }
  if (action === 'accept' && threat === undefined) {
    return refuse(io, command, `the threats are ${THREATS.join(', ')}, not ${which}`);
  }
  const { set = [] } = parsed.value.options;
  const topology = await io.topology(file, set);
  if (topology === undefined) return EXIT.configuration;
  if (action === 'calibration') {
    return withStore(io, topology, (store) => showCalibration(io, evidenceIn(store)));
  }
  return withSite(io, topology, (site) => {
    const { changes, configured } = site;
    const by = operatorName();
    if (action === 'revert') {
      return tell(io, changes.revert(Number(which), configured, by, Date.now()), configured);
    }
    if (threat === undefined) return show(io, site, siteWords(file, set));
    return tell(io, changes.accept(threat, configured, by, Date.now()), configured);
  });
};
