import { RECORD_FORM } from '#proto/record-form.ts';
import { address, blob, bool, oneOf, optional, shared, str, u32 } from '#runtime/actor.ts';

/** The names of the engines. A batch is decided when all three have answered or its deadline has passed. */
export const ENGINES = ['rules', 'math', 'ml'] as const;
export type Engine = (typeof ENGINES)[number];

/** A field of every message with records. It only needs to be declared, and is never sent (record-form.ts). */
export const form = optional(oneOf(RECORD_FORM));

/** A batch as engines score it: `vectors` Float32 flows x 79, `columns` flows x FLOW, `aggregates` windows x WINDOW. */
export const scoredBatch = {
  epoch: u32,
  seq: u32,
  flows: u32,
  windows: u32,
  vectors: shared,
  columns: shared,
  aggregates: shared,
  form,
  end: bool,
  /** The batch comes from a recording, so the ensemble waits for a slow engine instead of deciding without it. */
  isRecorded: optional(bool),
  /** The named networks of the site, if it has any (proto/home-networks.ts). */
  home: optional(blob),
} as const;

/** The module that explains an incident in words. Other actors load it on demand. */
export const EXPLAIN_MODULE = new URL('./explain/explain-task.ts', import.meta.url).href;

/** Combines the engines' verdicts, aggregates them into incidents, and passes these to the signer. */
export const ensemble = address('ensemble', {
  /** From features. `capture` is what this epoch reads, `kind:base name` or the kind alone: `pcap:scan.pcap.gz`. */
  batch: {
    ...scoredBatch,
    capture: str,
    /** This is the last batch of a recorded file. The next file begins a new epoch. */
    fileEnd: optional(bool),
  },
  /**
   * From an engine: Float32 matrices (flows + windows) x threats, NaN = abstains; both empty when
   * `abstained`. `reasons` is UTF-8 JSON, [{subject, threat, reasons: [{feature, value, limit, technique?}]}],
   * for what it scored 0.5 or more. A model sends instead what it measures flows by, as JSON (`Measure`,
   * proto/model-reasons.ts).
   */
  verdict: {
    engine: oneOf('rules', 'math', 'ml'),
    epoch: u32,
    seq: u32,
    abstained: bool,
    scores: shared,
    confidences: shared,
    form,
    reasons: blob,
    measure: optional(blob),
  },
  /** From the signer: the outcome for one detection, with its anomaly id. */
  published: {
    id: str,
    outcome: oneOf('published', 'duplicate', 'dropped'),
    epoch: u32,
    seq: u32,
  },
});
