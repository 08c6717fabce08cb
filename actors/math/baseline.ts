/**
 * What is normal for one address: exponentially weighted mean and covariance of the logarithms of its window
 * statistics (West 1979 for the recursion), learnt from winsorised values so that a burst moves them little.
 */

/** Statistics of a window, in this order: logarithms of counts, entropies in bits. */
export const DIMENSIONS = [
  'packets',
  'bytes',
  'flows',
  'distinctPeers',
  'distinctPorts',
  'unanswered',
  'refusedLogins',
  'entropyPeer',
  'entropyLength',
] as const;
export type Dimension = (typeof DIMENSIONS)[number];
export const D = DIMENSIONS.length;

export type Baseline = {
  samples: number;
  readonly mean: Float64Array;
  /** D x D, row-major. The matrix is symmetric, so only the lower triangle is filled. */
  readonly covariance: Float64Array;
  /** Page's cumulative sums (CUSUM), one per dimension, in standard deviations. */
  readonly sums: Float64Array;
  /** Capture time of the first window that was judged; -1 = none yet. */
  firstMs: number;
  lastMs: number;
  /** The capture time at which learning was suspended; -1 while the baseline is learning. */
  frozenSinceMs: number;
  /** The failed logins in the source's newest window of 60 s that had any. */
  refusedInMinute: number;
};

export const newBaseline = (): Baseline => ({
  samples: 0,
  mean: new Float64Array(D),
  covariance: new Float64Array(D * D),
  sums: new Float64Array(D),
  firstMs: -1,
  lastMs: 0,
  frozenSinceMs: -1,
  refusedInMinute: 0,
});

/** The minimum standard deviation: a factor of 1.35 for counts, and 0.3 bits for entropies. */
const DEVIATION_MIN = 0.3;
/** The length of the exponential memory, in samples. A busy host yields samples faster, so its past fades sooner. */
const MEMORY_SAMPLES = 128;
/** Values are clipped to this many standard deviations before they are learned. */
const WINSOR_DEVIATIONS = 3;
/** Slack of the cumulative sums and the largest step of one sample (Page 1954; k = 0.5). */
const SLACK_DEVIATIONS = 0.5;
const STEP_DEVIATIONS_MAX = 4;
/** Share of the diagonal in the covariance (Ledoit and Wolf shrink towards it for the same reason). */
const SHRINKAGE = 0.2;

export const deviationOf = (baseline: Baseline, i: number): number =>
  Math.max(DEVIATION_MIN, Math.sqrt(Math.max(0, baseline.covariance[i * D + i] ?? 0)));

/** Signed distance of each value from the mean in standard deviations, in `z`. */
export const deviations = (
  baseline: Baseline,
  values: Float64Array,
  z = new Float64Array(D),
): Float64Array => {
  for (let i = 0; i < D; i += 1) {
    z[i] = ((values[i] ?? 0) - (baseline.mean[i] ?? 0)) / deviationOf(baseline, i);
  }
  return z;
};

/** Updates the cumulative sums. They grow during a sustained rise, even a small one, and fall otherwise. */
export const accumulate = (baseline: Baseline, z: Float64Array, sumMax: number): void => {
  for (let i = 0; i < D; i += 1) {
    const step = Math.min(STEP_DEVIATIONS_MAX, z[i] ?? 0) - SLACK_DEVIATIONS;
    baseline.sums[i] = Math.min(sumMax, Math.max(0, (baseline.sums[i] ?? 0) + step));
  }
};

/** This array is reused. One of more than eight doubles is allocated off the heap, which takes longer than filling it. */
const delta = new Float64Array(D);

export const learn = (baseline: Baseline, values: Float64Array, warmUpSamples: number): void => {
  const { mean, covariance } = baseline;
  baseline.samples += 1;
  const weight = 1 / Math.min(baseline.samples, MEMORY_SAMPLES);
  for (let i = 0; i < D; i += 1) {
    const far = (values[i] ?? 0) - (mean[i] ?? 0);
    const bound =
      baseline.samples > warmUpSamples
        ? WINSOR_DEVIATIONS * deviationOf(baseline, i)
        : Number.POSITIVE_INFINITY;
    delta[i] = Math.min(bound, Math.max(-bound, far));
    mean[i] = (mean[i] ?? 0) + weight * (delta[i] ?? 0);
  }
  for (let i = 0; i < D; i += 1) {
    for (let j = 0; j <= i; j += 1) {
      const at = i * D + j;
      const product = (1 - weight) * (delta[i] ?? 0) * (delta[j] ?? 0);
      covariance[at] = (1 - weight) * (covariance[at] ?? 0) + weight * product;
    }
  }
};

/**
 * The dimensions that describe whom a host talks to. Volume is left out, because the first backup, download or call of a day would be
 * an outlier. Floods, scans and exfiltration are detected as separate threats.
 */
const CONDUCT = (
  ['flows', 'distinctPeers', 'distinctPorts', 'refusedLogins', 'entropyPeer'] as const
).map((name) => DIMENSIONS.indexOf(name));
const C = CONDUCT.length;
const lower = new Float64Array(C * C);
const solved = new Float64Array(C);

/**
 * The Mahalanobis distance of the CONDUCT dimensions, by Cholesky decomposition of the shrunk covariance. For n independent normal
 * values, it is about the square root of n.
 */
export const mahalanobis = (baseline: Baseline, values: Float64Array): number => {
  let squared = 0;
  for (let i = 0; i < C; i += 1) {
    const row = CONDUCT[i]!;
    for (let j = 0; j <= i; j += 1) {
      const raw = baseline.covariance[row * D + CONDUCT[j]!] ?? 0;
      let sum = i === j ? deviationOf(baseline, row) ** 2 : (1 - SHRINKAGE) * raw;
      for (let k = 0; k < j; k += 1) sum -= (lower[i * C + k] ?? 0) * (lower[j * C + k] ?? 0);
      lower[i * C + j] = i === j ? Math.sqrt(Math.max(sum, 1e-9)) : sum / (lower[j * C + j] ?? 1);
    }
    let y = (values[row] ?? 0) - (baseline.mean[row] ?? 0);
    for (let k = 0; k < i; k += 1) y -= (lower[i * C + k] ?? 0) * (solved[k] ?? 0);
    solved[i] = y / (lower[i * C + i] ?? 1);
    squared += (solved[i] ?? 0) ** 2;
  }
  return Math.sqrt(squared);
};
