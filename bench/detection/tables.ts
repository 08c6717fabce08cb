/**
 * Claim: in tables of a simulated original CICFlowMeter, at most 0.5 % of benign flows are accused, whatever the order of the rows.
 * Also shows how many of the lab's attacks are found in such tables. `ml` abstains on them, and is left out.
 *
 *   node bench/detection/tables.ts [--split development|test] [--variants 5] [--first 1] [--pipe] [--seconds] part of a name ...
 *
 * `--pipe` reads the tables as from a pipe, whose rows the sensor does not sort.
 * `--seconds` keeps the seconds of the timestamps, which most published tables of CIC-IDS2017 lack.
 */
import { foreignTable, ROW_ORDERS, stepsOfText, textOf } from '#test/lab/foreign-table.ts';
import { make, SCENARIOS, type Scenario, SPLITS, type Split } from '#test/lab/scenarios.ts';
import { argumentsOf } from '../kit/arguments.ts';
import { markdown } from '../kit/markdown.ts';
import { isOfAttack } from './evaluation/attribution.ts';
import { expectedOf } from './evaluation/classes.ts';
import { isNamed } from './evaluation/flow-votes.ts';
import { judge } from './evaluation/run.ts';

const options = {
  split: { type: 'string', default: 'development' },
  variants: { type: 'string', default: '5' },
  first: { type: 'string', default: '1' },
  pipe: { type: 'boolean', default: false },
  seconds: { type: 'boolean', default: false },
} as const;
const { values, positionals } = argumentsOf({ options, allowPositionals: true });
const [first, variants] = [Number(values.first), Number(values.variants)];
const tickUs = values.seconds ? 1e6 : 60e6;

const cellsOf = async (scenario: Scenario): Promise<string[]> => {
  const expected = expectedOf(scenario.class) ?? [];
  const sums = ROW_ORDERS.map((order) => ({ order, flows: 0, accused: 0, found: 0 }));
  for (let variant = first; variant < first + variants; variant += 1) {
    const { packets, attack, attackUs } = make(scenario, values.split as Split, variant);
    const table = foreignTable(packets, tickUs);
    const fromUs = attackUs - (attackUs % tickUs);
    for (const sum of sums) {
      const steps = stepsOfText(textOf(table, sum.order), values.pipe);
      const { flows, incidents } = await judge(steps, { ml: false }, []);
      sum.flows += flows.length;
      sum.accused += flows.filter((flow) => flow.accused || isNamed(flow, incidents)).length;
      sum.found += Number(
        incidents.some((one) => expected.includes(one.threat) && isOfAttack(attack, fromUs, one)),
      );
    }
  }
  return sums.map(({ flows, accused, found }) =>
    scenario.class === 'benign'
      ? `${accused} of ${flows} flows accused`
      : `${found} of ${variants} attacks found`,
  );
};

const scenarios = SCENARIOS.filter((one) =>
  positionals.some((part) => `${one.class} ${one.name}`.includes(part)),
);
const areCounts = [first, variants].every((count) => Number.isInteger(count) && count > 0);
if (scenarios.length === 0 || !areCounts || !Object.hasOwn(SPLITS, values.split)) {
  console.error(
    'name a scenario or a class, as in: --split test --first 1 --variants 5 lookalikes',
  );
  process.exitCode = 1;
} else {
  console.log(markdown(['class', 'scenario', ...ROW_ORDERS.map((one) => `rows as ${one}`)], []));
  for (const one of scenarios) {
    console.log(`| ${[one.class, one.name, ...(await cellsOf(one))].join(' | ')} |`);
  }
}
