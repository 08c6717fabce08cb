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

export type FileRun = { readonly file: string; readonly run: Run };

type Subject = {
  readonly class: string;
  readonly of: ClassFigures['of'];
  readonly hit: boolean;
  readonly wrong: boolean;
  readonly abstained: number | undefined;
};

const figure = (value: number): number => Number(value.toFixed(4));

export const isRight = (expected: Expected, { threat }: Incident): boolean =>
  expected?.includes(threat) === true;

const captureSubject = ({ file, run }: FileRun): Subject => {
  const name = classOf(file);
  const expected = expectedOf(name);
  return {
    ...{ class: name, of: 'captures', abstained: run.abstained },
    hit: run.incidents.some((one) => isRight(expected, one)),
    wrong: run.incidents.some((one) => !isRight(expected, one)),
  };
};

/** Gives each flow's class. Rows with no label, or a placeholder, take the class of their file. */
const classesOf = ({ file, run }: FileRun) => {
  const labelled = (name: string) => ({ name, expected: expectedOf(name) });
  const ofFile = labelled(classOf(file));
  const classes = run.labels.map((label) => (isPlaceholder(label) ? ofFile : labelled(label)));
  return (flow: FlowVote) => classes[flow.label] ?? ofFile;
};

const flowSubjects = (one: FileRun): Subject[] => {
  const classOfFlow = classesOf(one);
  return one.run.flows.map((flow) => {
    const { name, expected } = classOfFlow(flow);
    const accused = flow.accused || isNamed(flow, one.run.incidents);
    const isAttack = expected !== undefined && expected.length > 0;
    return {
      ...{ class: name, of: 'flows', abstained: flow.judged ? 0 : 1 },
      hit: accused && isAttack,
      wrong: accused && !isAttack,
    };
  });
};

const mean = (values: readonly number[]): number =>
  figure(values.reduce((sum, value) => sum + value, 0) / values.length);

const classFigures = (subjects: readonly Subject[]): ClassFigures[] =>
  [...Map.groupBy(subjects, (one) => `${one.of} ${one.class}`).values()].map((all) => {
    const { class: name, of } = all[0]!;
    const expected = expectedOf(name);
    const abstained = all.flatMap((one) => one.abstained ?? []);
    return {
      ...{ class: name, of, n: all.length },
      tpr: expected?.length ? mean(all.map(({ hit }) => Number(hit))) : null,
      fpr: expected === undefined ? null : mean(all.map(({ wrong }) => Number(wrong))),
      abstain: abstained.length === 0 ? null : mean(abstained),
    };
  });

/**
 * Decides whether an incident is correct, by the labels of its flows in a table or by the class of
 * a capture. Gives undefined if none of these has an expected result.
 */
const verdictsOn = (one: FileRun): ((incident: Sighted) => boolean | undefined) => {
  const { flows } = one.run;
  if (flows.length === 0) {
    const expected = expectedOf(classOf(one.file));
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

const shown = ({ fromMs: _, toMs: __, alertUs: ___, ...incident }: Sighted): Incident => incident;

export const reportOf = (runs: readonly FileRun[]): Report => ({
  captures: runs.map(({ file, run }) => ({
    ...{ file, class: classOf(file), hours: Number(run.hours.toFixed(6)) },
    incidents: run.incidents.map(shown),
  })),
  perClass: classFigures(
    runs.flatMap((one) => (one.run.flows.length > 0 ? flowSubjects(one) : [captureSubject(one)])),
  ).toSorted((a, b) => (a.class < b.class ? -1 : 1)),
  calibration: calibrationOf(runs.flatMap(outcomesOf)),
});
