/**
 * Writes a snapshot in Prometheus text format 0.0.4. Metrics are named `cybermesh_<actor>_<name>`,
 * counters end in `_total`, and the label `actor` is the path in the tree.
 */
import { crypto } from '#native/crypto.ts';
import { boundsOf } from './bounds.ts';
import { familiesOf } from './families.ts';
import type { Family, Kind, Point } from './family.ts';
import type { MetricsSnapshot } from './numbers.ts';

const legal = (name: string): string => name.replace(/[^A-Za-z0-9_]/g, '_');
const escaped = (text: string): string => text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
const labelled = (pairs: { readonly [name: string]: string }): string => {
  const shown = Object.entries(pairs).map(
    ([name, value]) => `${name}="${escaped(value).replace(/"/g, '\\"')}"`,
  );
  return shown.length === 0 ? '' : `{${shown.join(',')}}`;
};

const linesOf = (name: string, bounds: readonly number[], { labels, value }: Point): string[] => {
  if (typeof value === 'number') return [`${name}${labelled(labels)} ${value}`];
  const bucket = (le: string, n: number): string =>
    `${name}_bucket${labelled({ ...labels, le })} ${n}`;
  return [
    ...bounds.map((bound) => bucket(String(bound), value.atMost(bound))),
    bucket('+Inf', value.count),
    `${name}_sum${labelled(labels)} ${value.sum}`,
    `${name}_count${labelled(labels)} ${value.count}`,
  ];
};

/** The endings of the names that a metric occupies. */
const ENDINGS: { readonly [kind in Kind]: readonly string[] } = {
  counter: ['_total'],
  gauge: [''],
  histogram: ['', '_bucket', '_sum', '_count'],
};

/**
 * Different metrics can come to the same name, such as `a-b` and `a.b`, or the counter `jobs` and the gauge `jobs_total`. A scrape must
 * not have a name twice, so the later one gets a hash, which unlike a serial number does not depend on the other metrics.
 */
const claimName = ({ name: parts, kind }: Family, taken: Set<string>): string => {
  const endings = ENDINGS[kind];
  let stem = parts.map(legal).join('_');
  if (endings.some((ending) => taken.has(stem + ending))) {
    const hash = crypto.sha256(Buffer.from(JSON.stringify([kind, parts])));
    stem += `_${Buffer.from(hash).toString('hex', 0, 4)}`;
  }
  for (const ending of endings) taken.add(stem + ending);
  return stem + endings[0];
};

const textOf = (name: string, { name: parts, kind, help, points }: Family): string => {
  const bounds = boundsOf(parts.join('_'));
  const lines = points.flatMap((point) => linesOf(name, bounds, point));
  return `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${kind}\n${lines.join('\n')}\n`;
};

export const prometheusText = (snapshot: MetricsSnapshot): string => {
  const taken = new Set<string>();
  return familiesOf(snapshot)
    .map((family) => textOf(claimName(family, taken), family))
    .join('');
};
