/** The core of the ensemble by itself, and engines that say what a test wants. */
import { config } from '#actors/ensemble/config.ts';
import { ensembleCore, type Self, type State } from '#actors/ensemble/core.ts';
import type { Engine } from '#actors/ensemble/protocol.ts';
import { crypto } from '#native/crypto.ts';
import { parseAnomalyPayload } from '#proto/anomaly-payload.ts';
import { utf8 } from '#proto/bytes.ts';
import { bytesOf, WINDOW } from '#proto/flow-batch.ts';
import { newScores, setScore, type Threat } from '#proto/threats.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';
import { rowsOf, scan, windowsOf } from '#test/kit/traffic/traffic.ts';

export const A = '192.0.2.1';
export const B = '192.0.2.2';
export const NONE = new Uint8Array(0);

/** The one window of a scanner over 10 s: the subject of these tests. */
export const windowOf = (source: string, ports = 100): Uint8Array => {
  const all = windowsOf(scan(source, B, ports, 10));
  const row = rowsOf(all).findLast(
    (one) => one.address === source && one.of('spanMs') === 10_000,
  )!.row;
  return all.slice(row * WINDOW.size, (row + 1) * WINDOW.size);
};

export type Host = {
  readonly state: State;
  /** Steps and returns the tells and timers. */
  step(message: Self): Recorded[];
  batch(seq: number, aggregates: Uint8Array, end?: boolean, epoch?: number): Recorded[];
  says(engine: Engine, seq: number, score: number, threat?: Threat, epoch?: number): Recorded[];
  abstains(engine: Engine, seq: number): Recorded[];
};

/** `source`: what its batches say of their source. `all`: logs, counters and gauges are recorded too. */
export const host = (
  settings: object = {},
  source: { readonly isRecorded?: boolean; readonly capture?: string } = {},
  all = false,
): Host => {
  const core = ensembleCore(crypto);
  const state = core.init(config.parse(settings));
  const fx = recorder<Self>(all);
  core.start?.(state, fx, 0);
  fx.take();
  const step = (message: Self): Recorded[] => {
    core.step(state, message, fx, 0);
    return fx.take();
  };
  const verdict = (engine: Engine, seq: number, epoch: number) =>
    ({ kind: 'verdict', engine, epoch, seq }) as const;
  return {
    state,
    step,
    batch: (seq, aggregates, end = false, epoch = 1) =>
      step({
        kind: 'batch',
        epoch,
        seq,
        flows: 0,
        windows: aggregates.length / WINDOW.size,
        vectors: NONE,
        columns: NONE,
        aggregates,
        capture: 'pcap:x.pcap',
        end,
        ...(source.isRecorded === true && end && { fileEnd: true }),
        ...source,
      }),
    says: (engine, seq, score, threat = 'port_scan', epoch = 1) => {
      const scores = newScores(1);
      const confidences = newScores(1);
      setScore(scores, 0, threat, score);
      setScore(confidences, 0, threat, 0.9);
      const reasons = [{ feature: 'x.y', value: 9, limit: 3 }];
      const unreached = { feature: 'x.z', value: 2, limit: 3 };
      const said = { subject: 0, threat, ruleSet: 'f'.repeat(64), severity: 4 };
      const finding = { ...said, reasons, unreached };
      return step({
        ...verdict(engine, seq, epoch),
        abstained: false,
        scores: bytesOf(scores),
        confidences: bytesOf(confidences),
        reasons: utf8(JSON.stringify([finding])),
      });
    },
    abstains: (engine, seq) =>
      step({
        ...verdict(engine, seq, 1),
        abstained: true,
        scores: NONE,
        confidences: NONE,
        reasons: utf8('[]'),
      }),
  };
};

export const told = (effects: readonly Recorded[], to: string): Record<string, unknown>[] =>
  effects
    .filter((one) => one.effect === 'tell' && one.to === to)
    .map((one) => one.message as Record<string, unknown>);

export const payloadOf = (detection: Record<string, unknown>) => {
  const parsed = parseAnomalyPayload(detection.payload as Uint8Array);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
};

/** A batch with a scan of `source` that the rules are sure of; returns what it led to. */
export const alarm = (h: Host, seq: number, source = A): Recorded[] => {
  h.batch(seq, windowOf(source));
  h.abstains('math', seq);
  h.abstains('ml', seq);
  return h.says('rules', seq, 0.95);
};
