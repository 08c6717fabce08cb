/** Reads Prometheus text format 0.0.4 as strictly as its specification allows, with the rules of `promtool check metrics`. */

export type Metric = {
  readonly type: string;
  readonly help: string;
  /** Keyed by name and labels, exactly as they appear in the text. */
  readonly samples: Map<string, number>;
};

const SAMPLE = /^([A-Za-z_:][\w:]*)(\{(?:[A-Za-z_]\w*="(?:[^"\\]|\\[\\"n])*",?)+\})? (\S+)$/;
const NUMBER = /^([+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?|[+-]?Inf|NaN)$/i;
const SUFFIXES: { readonly [type: string]: readonly string[] } = {
  counter: [''],
  gauge: [''],
  histogram: ['_bucket', '_sum', '_count'],
};

const fail = (line: string, why: string): never => {
  throw new Error(`${why}: ${line}`);
};

/** Checks that each actor's buckets are cumulative, and that the last one equals `_count`. */
const checkBuckets = (name: string, { samples }: Metric): void => {
  const last = new Map<string, number>();
  for (const [key, value] of samples) {
    if (!key.startsWith(`${name}_bucket`)) continue;
    const owner = key.replace(/,?le="[^"]*"/, '').replace('_bucket', '_count');
    if (value < (last.get(owner) ?? 0)) fail(key, 'a bucket holds less than the one before');
    last.set(owner, value);
  }
  for (const [owner, value] of last) {
    if (samples.get(owner) !== value) fail(owner, 'the last bucket does not hold all');
  }
};

export const parseExposition = (text: string): ReadonlyMap<string, Metric> => {
  const metrics = new Map<string, Metric>();
  if (!text.endsWith('\n')) fail(text.slice(-40), 'the last line has no end');
  let [name, help] = ['', ''];
  for (const line of text.slice(0, -1).split('\n')) {
    const [, word, of = '', rest = ''] = /^# (HELP|TYPE) (\S+) (.+)$/.exec(line) ?? [];
    if (word === 'HELP') {
      if (metrics.has(of)) fail(line, 'this metric was there before');
      [name, help] = [of, rest];
    } else if (word === 'TYPE') {
      if (of !== name || metrics.has(of)) fail(line, 'no HELP right before');
      if (!(rest in SUFFIXES)) fail(line, 'no such type');
      if (of.endsWith('_total') !== (rest === 'counter')) fail(line, 'counters end in _total');
      metrics.set(of, { type: rest, help, samples: new Map() });
    } else {
      const [, of = '', labels = '', value = ''] = SAMPLE.exec(line) ?? fail(line, 'no sample');
      const { type, samples } = metrics.get(name) ?? fail(line, 'no TYPE before');
      if (!SUFFIXES[type]!.some((end) => of === name + end)) fail(line, `not of ${name}`);
      if (!NUMBER.test(value)) fail(line, 'no number');
      if (samples.has(of + labels)) fail(line, 'twice');
      samples.set(of + labels, Number(value.replace('Inf', 'Infinity')));
    }
  }
  for (const [of, metric] of metrics) {
    if (metric.samples.size === 0) fail(of, 'no sample of');
    if (metric.type === 'histogram') checkBuckets(of, metric);
  }
  return metrics;
};
