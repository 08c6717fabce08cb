/** Computes the figures of a report from runs: rates per class, and confidence calibration. */
import { classOf, type Expected, expectedOf, isPlaceholder } from './classes.ts';
import { type FlowVote, isNamed } from './flow-votes.ts';
import type { Incident, Sighted } from './incidents.ts';
import type { Run } from './run.ts';

export type CaptureFigures = {
  readonly file: string;
  readonly class: string;
  /** The duration of the traffic, by its timestamps. */
  readonly hours: number;
  readonly incidents: readonly Incident[];
};

export type ClassFigures = {
  readonly class: string;
  /** What was counted: whole captures, or the labelled flows of tables. */
  readonly of: 'captures' | 'flows';
  readonly n: number;
  /**
   * Share of captures reported with an expected threat, or of flows accused of any threat. Null
   * unless the class is an attack.
   */
  readonly tpr: number | null;
  /**
   * Share of captures with an unexpected threat (for a benign class, any), or of benign flows that
   * were accused. Always 0 for attack flows, and null if the class has no expected result.
   */
  readonly fpr: number | null;
  /** Share of flows on which the model abstained (captures), or all engines did (tables). */
  readonly abstain: number | null;
};

/** One confidence bin. `right` is the share of its `n` incidents that were correct. */
export type Calibration = {
  readonly confidence: number;
  readonly right: number;
  readonly n: number;
};

export type Report = {
  readonly captures: readonly CaptureFigures[];
  readonly perClass: readonly ClassFigures[];
  readonly calibration: readonly Calibration[];
};

export type FileRun = {
  readonly file: string;
  /** The name of the evaluated folder, which may give the file its class. */
  readonly root?: string;
  readonly run: Run;
};

/** The counts of one class in one file. */
type Tally = {
  readonly class: string;
  readonly of: ClassFigures['of'];
  readonly n: number;
  readonly hit: number;
  readonly wrong: number;
  readonly abstained: number | undefined;
};

/** Rounds to `digits` decimals, or to more where a share would otherwise read as none or all. */
export const figure = (share: number, digits = 4): number => {
  const rounded = Number(share.toFixed(digits));
  return rounded !== share && Number.isInteger(rounded) ? figure(share, digits + 1) : rounded;
};

export const isRight = (expected: Expected, { threat }: Incident): boolean =>
  expected?.includes(threat) === true;

const captureTally = ({ file, root, run }: FileRun): Tally => {
  const name = classOf(file, root);
  const expected = expectedOf(name);
  return {
    ...{ class: name, of: 'captures', n: 1, abstained: run.abstained },
    hit: Number(run.incidents.some((one) => isRight(expected, one))),
    wrong: Number(run.incidents.some((one) => !isRight(expected, one))),
  };
};

/** Gives each flow's class. Rows with no label, or a placeholder, take the class of their file. */
const classesOf = ({ file, root, run }: FileRun) => {
  const labelled = (name: string) => ({ name, expected: expectedOf(name) });
  const ofFile = labelled(classOf(file, root));
  const classes = run.labels.map((label) => (isPlaceholder(label) ? ofFile : labelled(label)));
  return (flow: FlowVote) => classes[flow.label] ?? ofFile;
};

const flowTallies = (one: FileRun): Tally[] => {
  const { flows, incidents } = one.run;
  return [...Map.groupBy(flows, classesOf(one))].map(([{ name, expected }, all]) => {
    const isAttack = expected !== undefined && expected.length > 0;
    const accused = all.filter((flow) => flow.accused || isNamed(flow, incidents)).length;
    return {
      ...{ class: name, of: 'flows', n: all.length },
      abstained: all.filter(({ judged }) => !judged).length,
      hit: isAttack ? accused : 0,
      wrong: isAttack ? 0 : accused,
    };
  });
};

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);

const mean = (values: readonly number[]): number => figure(sum(values) / values.length);

const shareOf = (all: readonly Tally[], part: 'hit' | 'wrong' | 'abstained'): number | null => {
  const of = sum(all.map((one) => (one[part] === undefined ? 0 : one.n)));
  return of === 0 ? null : figure(sum(all.map((one) => one[part] ?? 0)) / of);
};

const classFigures = (tallies: readonly Tally[]): ClassFigures[] =>
  [...Map.groupBy(tallies, (one) => `${one.of} ${one.class}`).values()].map((all) => {
    const { class: name, of } = all[0]!;
    const expected = expectedOf(name);
    return {
      ...{ class: name, of, n: sum(all.map(({ n }) => n)) },
      tpr: expected?.length ? shareOf(all, 'hit') : null,
      fpr: expected === undefined ? null : shareOf(all, 'wrong'),
      abstain: shareOf(all, 'abstained'),
    };
  });

/**
 * Decides whether an incident is correct, by the labels of its flows in a table or by the class of
 * a capture. Gives undefined if none of these has an expected result.
 */
const verdictsOn = (one: FileRun): ((incident: Sighted) => boolean | undefined) => {
  const { flows } = one.run;
  if (flows.length === 0) {
    const expected = expectedOf(classOf(one.file, one.root));
    return (incident) => (expected === undefined ? undefined : isRight(expected, incident));
  }
  const classOfFlow = classesOf(one);
  return (incident) => {
    const { source, target, fromMs, toMs } = incident;
    const meant = flows.filter(
      (flow) =>
        (source === '' || source === flow.source) &&
        (target === '' || target === flow.target) &&
        flow.fromMs <= toMs &&
        flow.toMs >= fromMs,
    );
    const isUnknown = (flow: FlowVote): boolean => classOfFlow(flow).expected === undefined;
    if ((meant.length > 0 ? meant : flows).every(isUnknown)) return undefined;
    return meant.some((flow) => isRight(classOfFlow(flow).expected, incident));
  };
};

/** The lower bounds of the confidence bins. */
const STEPS = [0, 0.7, 0.75, 0.8, 0.85, 0.9, 0.95, 0.99];

/** An incident's confidence, and whether it was correct. */
export type Outcome = { readonly confidence: number; readonly right: boolean };

export const calibrationOf = (judged: readonly Outcome[]): Calibration[] =>
  STEPS.flatMap((from, k) => {
    const below = STEPS[k + 1] ?? Number.POSITIVE_INFINITY;
    const those = judged.filter(({ confidence }) => confidence >= from && confidence < below);
    if (those.length === 0) return [];
    return {
      confidence: mean(those.map(({ confidence }) => confidence)),
      right: mean(those.map(({ right }) => Number(right))),
      n: those.length,
    };
  });

const outcomesOf = (one: FileRun): Outcome[] => {
  const verdictOn = verdictsOn(one);
  return one.run.incidents.flatMap((incident) => {
    const right = verdictOn(incident);
    return right === undefined ? [] : [{ confidence: incident.confidence, right }];
  });
};

const shown = ({
  fromMs: _,
  toMs: __,
  alertUs: ___,
  later: ____,
  ...incident
}: Sighted): Incident => incident;

/** What a report needs of one file. It has no flows, because those of a whole data set do not fit into memory. */
export type Score = {
  readonly capture: CaptureFigures;
  readonly tallies: readonly Tally[];
  readonly outcomes: readonly Outcome[];
};

export const scoreOf = (one: FileRun): Score => {
  const { file, root, run } = one;
  return {
    capture: {
      ...{ file, class: classOf(file, root), hours: Number(run.hours.toFixed(6)) },
      incidents: run.incidents.map(shown),
    },
    tallies: run.flows.length > 0 ? flowTallies(one) : [captureTally(one)],
    outcomes: outcomesOf(one),
  };
};

export const summaryOf = (scores: readonly Score[]): Report => ({
  captures: scores.map(({ capture }) => capture),
  perClass: classFigures(scores.flatMap(({ tallies }) => tallies)).toSorted((a, b) =>
    a.class < b.class ? -1 : 1,
  ),
  calibration: calibrationOf(scores.flatMap(({ outcomes }) => outcomes)),
});

export const reportOf = (runs: readonly FileRun[]): Report => summaryOf(runs.map(scoreOf));
