/**
 * Claim: distributed floods are found in a router's samples, and legitimate traffic at the same rates is not reported. Traffic and
 * labels are generated. Times leave out the delay of the export.
 *
 *   node bench/detection/sampled.ts [--split development|test] [--variants 20] [--first 1] [part of a name ...]
 */
import { SAMPLED_FLOODS } from '#test/lab/sampled/floods.ts';
import type { Link } from '#test/lab/sampled/link.ts';
import { SAMPLED_PEAKS } from '#test/lab/sampled/peaks.ts';
import { SPLITS, type Split } from '#test/lab/scenarios.ts';
import { argumentsOf } from '../kit/arguments.ts';
import { markdown } from '../kit/markdown.ts';
import { judgeSamples } from './evaluation/sampled-variant.ts';

const options = {
  split: { type: 'string', default: 'development' },
  variants: { type: 'string', default: '20' },
  first: { type: 'string', default: '1' },
} as const;
const { values, positionals } = argumentsOf({ options, allowPositionals: true });
const [first, variants] = [Number(values.first), Number(values.variants)];

type Scenario = {
  readonly kind: string;
  readonly name: string;
  readonly make: (link: Link) => void;
};

const cellOf = async ({ kind, name, make }: Scenario, isInbound: boolean): Promise<string> => {
  const timesS: number[] = [];
  let [reported, limited] = [0, 0];
  for (let variant = first; variant < first + variants; variant += 1) {
    const which = { name, split: values.split as Split, variant, isInbound };
    const { incidents, floodedS } = await judgeSamples(make, which);
    if (incidents.length > 0) reported += 1;
    if (incidents.some(({ action }) => action !== 'none')) limited += 1;
    if (floodedS !== undefined && floodedS >= 0) timesS.push(floodedS);
  }
  if (kind === 'benign')
    return `${reported} of ${variants} with a false incident, ${limited} with a policy`;
  const medianS = timesS.sort((a, b) => a - b)[timesS.length >> 1];
  return `${timesS.length} of ${variants} found${medianS ? `, median ${medianS.toFixed(0)} s` : ''}`;
};

const scenarios = Object.entries({ ddos: SAMPLED_FLOODS, benign: SAMPLED_PEAKS })
  .flatMap(([kind, all]) => Object.entries(all).map(([name, make]) => ({ kind, name, make })))
  .filter(
    ({ kind, name }) =>
      positionals.length === 0 || positionals.some((part) => `${kind} ${name}`.includes(part)),
  );
const areCounts = [first, variants].every((count) => Number.isInteger(count) && count > 0);
if (scenarios.length === 0 || !areCounts || !Object.hasOwn(SPLITS, values.split)) {
  console.error('name a scenario or a class, as in: --split test --first 1 --variants 20 ddos');
  process.exitCode = 1;
} else {
  console.log(markdown(['class', 'scenario', 'both directions', 'inbound only'], []));
  for (const one of scenarios) {
    const cells = [one.kind, one.name, await cellOf(one, false), await cellOf(one, true)];
    console.log(`| ${cells.join(' | ')} |`);
  }
}
