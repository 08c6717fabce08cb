/** An engine's verdict on one batch, encoded for the ensemble. */
import { EMPTY, utf8 } from './bytes.ts';
import { bytesOf } from './record-layout.ts';

/**
 * Scores and confidences are Float32 matrices of subjects x threats, where NaN = abstains. `reasons` is a UTF-8 JSON list of
 * findings. A model instead sends reference values (`Measure`, model-reasons.ts), from which any flow's reasons are computed.
 */
export type EncodedVerdict = {
  readonly abstained: boolean;
  readonly scores: Uint8Array;
  readonly confidences: Uint8Array;
  readonly reasons: Uint8Array;
  readonly measure?: Uint8Array;
};

/** Maximum number of findings that are sent for one batch. All scores are always sent. */
export const FINDINGS_MAX = 512;

/** The verdict of an engine that abstains for the whole batch. */
export const ABSTAINED: EncodedVerdict = {
  abstained: true,
  scores: EMPTY,
  confidences: EMPTY,
  reasons: utf8('[]'),
};

/** The caller bounds `findings`. */
export const encodeVerdict = (
  scores: Float32Array<ArrayBuffer>,
  confidences: Float32Array<ArrayBuffer>,
  findings: readonly unknown[],
): EncodedVerdict => ({
  abstained: false,
  scores: bytesOf(scores),
  confidences: bytesOf(confidences),
  reasons: utf8(JSON.stringify(findings)),
});
