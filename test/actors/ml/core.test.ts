import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { findingAt, findingsIn } from '#actors/ensemble/findings.ts';
import { config as featuresConfig } from '#actors/features/config.ts';
import { config } from '#actors/ml/config.ts';
import { type Commands, core, type Self } from '#actors/ml/core.ts';
import { parseManifest } from '#actors/ml/manifest.ts';
import { OWN_MODELS } from '#actors/ml/session.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import {
  BATCH_MAX,
  bytesOf,
  F,
  FEATURE_COUNT,
  type FeatureName,
  FLOW,
  floatsOf,
  recordsOf,
} from '#proto/flow-batch.ts';
import { scoreAt, THREAT_COUNT, THREATS } from '#proto/threats.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';

const manifest = parseManifest(readFileSync(path.join(OWN_MODELS, 'manifest.json'), 'utf8'));
if (!manifest.ok) throw new Error(manifest.error);
const model = manifest.value.models[0]!;

type Flow = {
  protocol?: number;
  packets?: number;
  payload?: number;
  broken?: boolean;
  /** If set, the flow goes to this port and begins in an unknown protocol. */
  unheardAt?: number;
  context?: number;
  /** Overrides for features, which otherwise have the values that our own meter would give. */
  odd?: { readonly [N in FeatureName]?: number };
};
const batch = (seq: number, flows: readonly Flow[], windows = 0, epoch = 1): Self => {
  const vectors = new Float32Array(flows.length * FEATURE_COUNT);
  const columns = new Uint8Array(flows.length * FLOW.size);
  const view = recordsOf(columns);
  flows.forEach((flow, row) => {
    const { protocol = 6, packets = 8, payload = 300, broken = false, odd = {}, unheardAt } = flow;
    FLOW.set.clues(view, row, unheardAt === undefined ? 0 : CLUE.unheard);
    FLOW.set.context(view, row, flow.context ?? 0);
    FLOW.set.destinationPort(view, row, unheardAt ?? 0);
    FLOW.set.protocol(view, row, protocol);
    FLOW.set.packets(view, row, packets);
    const backward = packets >> 1;
    const features = {
      ...{ tot_fwd_pkts: packets - backward, tot_bwd_pkts: backward, syn_flag_cnt: 2 },
      ...{ fwd_act_data_pkts: 1, totlen_fwd_pkts: payload, pkt_len_mean: payload / packets },
      ...odd,
    };
    for (const [name, value] of Object.entries(features)) {
      vectors[row * FEATURE_COUNT + F[name as FeatureName]] = value;
    }
    if (broken) vectors[row * FEATURE_COUNT + F.flow_byts_s] = Number.POSITIVE_INFINITY;
  });
  const aggregates = new Uint8Array(0);
  const count = flows.length;
  const slabs = { vectors: bytesOf(vectors), columns, aggregates };
  return { kind: 'batch', epoch, seq, flows: count, windows, ...slabs, end: false };
};

const opened = (settings: object = {}, withLog = false) => {
  const state = core.init(config.parse(settings));
  const fx = recorder<Self, Commands>(withLog);
  core.start!(state, fx, 0);
  core.step(state, { kind: 'opened', manifest: manifest.value, model }, fx, 0);
  fx.take();
  return { state, fx, step: (message: Self) => core.step(state, message, fx, 0) };
};

const scored = (ticket: number, scores: readonly number[]): Self => ({
  kind: 'scored',
  ticket,
  scores: Float32Array.from(scores),
  tookMs: 1,
});

type Verdict = {
  readonly seq: number;
  readonly epoch: number;
  readonly abstained: boolean;
  readonly scores: Uint8Array;
  readonly reasons: Uint8Array;
  readonly measure: Uint8Array;
};
const verdicts = (log: readonly Recorded[]): Verdict[] =>
  log.filter(({ effect }) => effect === 'tell').map(({ message }) => message as Verdict);
const runs = (log: readonly Recorded[]) =>
  log.filter(({ effect }) => effect === 'io').map(({ argument }) => argument as Commands['score']);
const matrixOf = (verdict: Verdict): Float32Array => floatsOf(verdict.scores);

test('a scored flow gets the score in the column of ddos and abstains on every other threat', () => {
  const one = opened();
  one.step(batch(1, [{}, {}], 1));
  one.step(scored(1, [0.25, 0.75]));
  const [verdict] = verdicts(one.fx.take());
  const matrix = matrixOf(verdict!);
  expect(matrix.length).toBe(3 * THREAT_COUNT);
  expect([scoreAt(matrix, 0, 'ddos'), scoreAt(matrix, 1, 'ddos')]).toEqual([0.25, 0.75]);
  for (const threat of THREATS.filter((name) => name !== 'ddos')) {
    expect(scoreAt(matrix, 1, threat)).toBeNaN();
  }
  expect(scoreAt(matrix, 2, 'ddos')).toBeNaN();
});

test('only flows of a kind that it learned about reach the model', () => {
  const one = opened();
  const flows = [{ protocol: 17 }, {}, { packets: 1 }, { payload: 0 }, { broken: true }, {}];
  one.step(batch(1, flows));
  const [run] = runs(one.fx.take());
  expect([...run!.rows]).toEqual([1, 5]);
  one.step(scored(1, [0.1, 0.9]));
  const matrix = matrixOf(verdicts(one.fx.take())[0]!);
  expect([0, 2, 3, 4].every((row) => Number.isNaN(scoreAt(matrix, row, 'ddos')))).toBe(true);
  expect(scoreAt(matrix, 5, 'ddos')).toBeCloseTo(0.9);
});

const asked = (flows: readonly Flow[]): number[] => {
  const one = opened();
  one.step(batch(1, flows));
  return [...(runs(one.fx.take())[0]?.rows ?? [])];
};

test('flows that were seen in part are unlike the training data, and not judged', () => {
  const oneSided = { odd: { tot_fwd_pkts: 8, tot_bwd_pkts: 0 } };
  const withoutAcks = { odd: { fwd_act_data_pkts: 3 } };
  expect(asked([{}, oneSided, withoutAcks, { odd: { pkt_len_min: 20 } }, {}])).toEqual([0, 4]);
  expect(asked([{ odd: { pkt_len_max: 11_632 } }, { odd: { pkt_len_max: 64_240 } }])).toEqual([0]);
});

test('another protocol than that of the web is not judged, unless it goes to a web server', () => {
  expect(asked([{}, { unheardAt: 1883 }, { unheardAt: 80 }])).toEqual([0, 2]);
});

test('a flow that a proxy has passed on is not judged', () => {
  expect(asked([{ context: CONTEXT.proxy }, {}])).toEqual([1]);
});

test('of later parts of a connection only those are judged in which the server is silent, or hangs up with a refusal', () => {
  const later = (odd: NonNullable<Flow['odd']>): Flow => ({ odd: { syn_flag_cnt: 0, ...odd } });
  const answered = { totlen_fwd_pkts: 200, totlen_bwd_pkts: 100, bwd_psh_flags: 1 };
  const [silent, goesOn] = [later({}), later(answered)];
  const refused = later({ ...answered, fin_flag_cnt: 2 });
  const served = later({ ...answered, bwd_psh_flags: 2, rst_flag_cnt: 1 });
  const pinged = later({ totlen_fwd_pkts: 296, totlen_bwd_pkts: 4, fin_flag_cnt: 2 });
  expect(asked([silent, goesOn, refused, served, pinged])).toEqual([0, 2]);
});

test('of a table that another program measured no flow is judged, and the log says so once', () => {
  // CICFlowMeter counts the first packet twice, so its mean is divided by one packet too many.
  const foreign = { odd: { pkt_len_mean: 300 / 9 } };
  // In a long flow, the extra packet changes the mean too little to be noticed.
  const long = { packets: 20_000, odd: { pkt_len_mean: 300 / 20_001 } };
  expect(asked([...Array.from({ length: 9 }, () => foreign), long])).toEqual([]);
  const one = opened({}, true);
  for (const seq of [1, 2]) one.step(batch(seq, [foreign, foreign]));
  const log = one.fx.take();
  expect(log.filter(({ effect }) => effect === 'log')).toHaveLength(1);
  expect(log.filter(({ name }) => name === 'flows_unlike').map(({ value }) => value)).toEqual([
    2, 2,
  ]);
  expect(verdicts(log).map(({ abstained }) => abstained)).toEqual([true, true]);
});

test('a batch without a flow that it knows is answered at once, abstaining', () => {
  const one = opened();
  one.step(batch(4, [{ protocol: 17 }], 2));
  expect(verdicts(one.fx.take())).toMatchObject([{ seq: 4, abstained: true }]);
});

test('reasons name the model, its cut and the three features furthest from benign flows', () => {
  const one = opened();
  // No benign flow pauses for so long.
  const odd = { fwd_iat_max: 1e15 };
  const flows = batch(1, [{}, { odd }]) as Extract<Self, { readonly kind: 'batch' }>;
  one.step(flows);
  one.step(scored(1, [0.1, 0.95]));
  const [verdict] = verdicts(one.fx.take());
  const { measure, reasons } = verdict!;
  const vectors = floatsOf(flows.vectors);
  const findings = findingsIn(reasons, { measure, vectors, scores: matrixOf(verdict!) });
  expect(findingAt(findings, 0, 'ddos')).toBeUndefined();
  expect(findingAt(findings, 1, 'dos')).toBeUndefined();
  const found = findingAt(findings, 1, 'ddos')!;
  expect(found.reasons).toHaveLength(4);
  expect(found.reasons[0]).toEqual({
    feature: `ml.${model.version}`,
    value: 0.95,
    limit: 0.7,
    technique: 'T1499',
  });
  expect(found.reasons).toContainEqual(
    expect.objectContaining({ feature: 'fwd_iat_max', value: 1e15 }),
  );
});

test('verdicts go out in the order of the batches, however the runs end', () => {
  const one = opened();
  for (const seq of [1, 2, 3]) one.step(batch(seq, [{}]));
  one.step(scored(3, [0.1]));
  one.step(scored(2, [0.1]));
  expect(verdicts(one.fx.take())).toEqual([]);
  one.step(scored(1, [0.1]));
  expect(verdicts(one.fx.take()).map(({ seq }) => seq)).toEqual([1, 2, 3]);
});

test('a run for a recording has all the time that it needs', () => {
  const one = opened();
  const timers = () => one.fx.take().filter(({ effect }) => effect === 'after').length;
  one.step(batch(1, [{}]));
  expect(timers()).toBe(1);
  one.step({ ...batch(2, [{}]), isRecorded: true } as Self);
  expect(timers()).toBe(0);
});

test('a late run and a failed run are abstentions, and the answer that comes later is nothing', () => {
  const one = opened();
  one.step(batch(1, [{}]));
  one.step({ kind: 'late', ticket: 1 });
  one.step(batch(2, [{}]));
  one.step({ kind: 'failed', ticket: 2, reason: 'out of memory' });
  one.step(scored(1, [0.9]));
  expect(verdicts(one.fx.take())).toMatchObject([
    { seq: 1, abstained: true },
    { seq: 2, abstained: true },
  ]);
});

test('an answer that is no probability is an abstention', () => {
  const one = opened();
  one.step(batch(1, [{}]));
  one.step(scored(1, [Number.NaN]));
  expect(verdicts(one.fx.take())).toMatchObject([{ abstained: true }]);
});

test('more batches than may wait are answered with abstentions, the model is not asked', () => {
  const one = opened({ inFlightMax: 2 });
  for (const seq of [1, 2, 3]) one.step(batch(seq, [{}]));
  const log = one.fx.take();
  expect(runs(log)).toHaveLength(2);
  one.step(scored(1, [0.1]));
  one.step(scored(2, [0.1]));
  expect(verdicts(one.fx.take())).toMatchObject([
    { seq: 1, abstained: false },
    { seq: 2, abstained: false },
    { seq: 3, abstained: true },
  ]);
});

test('a whole flow table at once, as at the end of a capture, is scored to the last batch', () => {
  const { flowsMax } = featuresConfig.parse({});
  const batches = Math.ceil(flowsMax / BATCH_MAX);
  const one = opened();
  for (let seq = 1; seq <= batches; seq += 1) one.step(batch(seq, [{}]));
  expect(runs(one.fx.take())).toHaveLength(batches);
});

test('a new epoch forgets what waits, and batches of an older one are not looked at', () => {
  const one = opened();
  one.step(batch(5, [{}], 0, 1));
  one.step(batch(1, [{}], 0, 2));
  one.step(batch(6, [{}], 0, 1));
  expect(runs(one.fx.take())).toHaveLength(2);
  one.step(scored(1, [0.9]));
  one.step(scored(2, [0.1]));
  expect(verdicts(one.fx.take())).toMatchObject([{ epoch: 2, seq: 1 }]);
});

test('every batch of a recording is scored, however many wait', () => {
  const one = opened({ inFlightMax: 2 });
  for (const seq of [1, 2, 3]) one.step({ ...batch(seq, [{}]), isRecorded: true } as Self);
  expect(runs(one.fx.take())).toHaveLength(3);
});
