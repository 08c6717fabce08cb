/**
 * Claim: how often each of the lab's attacks is detected, how soon after its first packet, and how
 * often an incident is correct.
 *
 *   node bench/detection/lab.ts [--split development|test] [--variants 20] [--first 1] [--ml] [--all] [--coverage] [--busy visits] [--hosts count] [--mirror fault] [--router] [--sampling 1] [--quirk kind] [--timeouts kind] [--zeek | --eve | --suricata] [part of a name ...]
 *
 * `--first` sets the number of the first variant, to get unseen seeds.
 * `--all` lists each variant that was missed or had a false incident.
 * `--coverage` adds long and changing floods, and shows how much of each flood the policies cover.
 * `--busy` makes the target a web server with this many visits a second, of about 30 packets each.
 * `--hosts` adds this many active clients. Only the first 30 seconds of the scene are judged.
 * `--mirror` simulates a faulty mirror port: in, out, loses-5, loses-25, resends-1, resends-3,
 * behind-nat, twice or four-times.
 * `--router` uses a router's flow export. Times are then those of the flows' first packets, without
 * the export delay.
 * `--sampling` makes the router sample 1 in N packets.
 * `--quirk` changes the export: twice (duplicate records), no-flags, zero-flags, first-flags, nat
 * (undeclared NAT), two-routers (on one path) or two-ways (asymmetric routing).
 * `--timeouts` exports idle flows late: idle-30, idle-60, or the defaults of fprobe or softflowd.
 * `--zeek` and `--eve` use simulated Zeek and Suricata logs.
 * `--suricata` uses the log of the real Suricata, which must be installed.
 */
import { parseArgs } from 'node:util';
import { atBusyServer } from '#test/lab/busy-server.ts';
import { CAMPAIGNS } from '#test/lab/campaigns.ts';
import { inLargeNetwork } from '#test/lab/large-network.ts';
import { isMirrorFault, MIRROR_FAULTS, mirrored } from '#test/lab/mirror-port.ts';
import { TIMEOUTS, type Timeouts } from '#test/lab/router.ts';
import { isRouterQuirk, ROUTER_QUIRKS } from '#test/lab/router-quirks.ts';
import { SCENARIOS, type Scenario, SPLITS, type Split } from '#test/lab/scenarios.ts';
import { markdown } from '../kit/markdown.ts';
import { type Course, courseOf } from './evaluation/allowance.ts';
import { expectedOf } from './evaluation/classes.ts';
import { type Coverage, coverageOf } from './evaluation/coverage.ts';
import type { Sighted } from './evaluation/incidents.ts';
import { calibrationTable } from './evaluation/page.ts';
import { calibrationOf, type Outcome } from './evaluation/score.ts';
import { type Judged, judgeVariant } from './evaluation/variant.ts';

const percent = (part: number, of: number): string => `${Math.round((100 * part) / of)} %`;

const quantile = (values: readonly number[], q: number): string => {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(q * sorted.length))]?.toFixed(2) ?? '-';
};

const words = ({ incidents }: Judged): string =>
  incidents
    .map(({ threat, source, target, action }) => `${threat} ${source}>${target} ${action}`)
    .join('; ') || 'nothing';

const isRight = (scenario: Scenario, { unrelated }: Judged, incident: Sighted): boolean =>
  !unrelated.includes(incident) &&
  [scenario.class, scenario.alsoClass ?? scenario.class].some((one) =>
    expectedOf(one)?.includes(incident.threat),
  );

const rowOf = (scenario: Scenario, judged: readonly Judged[]): string[] => {
  const isAttack = expectedOf(scenario.class)?.length !== 0;
  const right = judged.filter(({ rightS }) => rightS !== undefined);
  const wrong = judged.flatMap((variant) =>
    variant.incidents.filter((one) => !isRight(scenario, variant, one)),
  );
  const drops = wrong.filter(({ action }) => action === 'drop');
  const dropped = right.filter((variant) =>
    variant.incidents.some((one) => isRight(scenario, variant, one) && one.action === 'drop'),
  );
  const times = right.flatMap(({ rightS }) => rightS ?? []);
  // For benign traffic, the table shows its duration instead of a detection rate.
  const hours = judged.reduce((sum, one) => sum + one.hours, 0);
  const found = isAttack ? percent(right.length, judged.length) : `${hours.toFixed(1)} hours`;
  const cells = [scenario.class, scenario.name, String(judged.length), found];
  return [
    ...cells,
    quantile(times, 0.5),
    quantile(times, 0.95),
    `${wrong.length}, ${drops.length}`,
    isAttack ? String(dropped.length) : '-',
  ];
};

const coverageCells = (covered: readonly Coverage[]): string[] => {
  if (covered.length === 0) return ['-', '-', '-'];
  const shares = covered.map(({ share }) => share);
  const sum = shares.reduce((all, one) => all + one);
  const gapS = Math.max(...covered.map((one) => one.gapS));
  return [percent(sum, shares.length), percent(Math.min(...shares), 1), String(gapS)];
};

/** Summarises the effect of a scenario's allowance over all variants. Empty if it has none. */
const allowanceLines = async ({ name }: Scenario, judged: readonly Judged[]): Promise<string[]> => {
  const courses: Course[] = [];
  for (const { told, allowed } of judged) {
    if (allowed !== undefined) courses.push(await courseOf(told, allowed));
  }
  if (courses.length === 0) return [];
  const sum = (of: (one: Course) => number): number =>
    courses.reduce((all, one) => all + of(one), 0);
  const counts = (when: 'before' | 'after'): string =>
    `${sum((one) => one[when].reported)} reported and ${sum((one) => one[when].blocked)} blocked ${when}`;
  const lifted = `${sum((one) => Number(one.isLifted))} of ${courses.length}`;
  return [
    `${name}: ${counts('before')} the allowance, ${counts('after')} it; it lifted a block in ${lifted} variants`,
  ];
};

const OPTIONS = {
  split: { type: 'string', default: 'development' },
  variants: { type: 'string', default: '20' },
  first: { type: 'string', default: '1' },
  ml: { type: 'boolean', default: false },
  all: { type: 'boolean', default: false },
  coverage: { type: 'boolean', default: false },
  router: { type: 'boolean', default: false },
  zeek: { type: 'boolean', default: false },
  eve: { type: 'boolean', default: false },
  suricata: { type: 'boolean', default: false },
  sampling: { type: 'string', default: '1' },
  busy: { type: 'string', default: '' },
  hosts: { type: 'string', default: '' },
  mirror: { type: 'string' },
  quirk: { type: 'string' },
  timeouts: { type: 'string' },
} as const;

type Values = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'];

const countOf = (
  values: Values,
  name: 'variants' | 'first' | 'sampling' | 'busy' | 'hosts',
): number => {
  if (/^[1-9]\d{0,8}$/.test(values[name])) return Number(values[name]);
  throw new Error(`--${name} takes a whole number from 1 on`);
};

const splitOf = ({ split }: Values): Split => {
  if (Object.hasOwn(SPLITS, split)) return split as Split;
  throw new Error(`--split takes one of ${Object.keys(SPLITS).join(', ')}`);
};

const timeoutsOf = ({ timeouts }: Values): Timeouts | undefined => {
  if (timeouts === undefined) return undefined;
  if (Object.hasOwn(TIMEOUTS, timeouts)) return TIMEOUTS[timeouts as keyof typeof TIMEOUTS];
  throw new Error(`--timeouts takes one of ${Object.keys(TIMEOUTS).join(', ')}`);
};

/** Applies the command line's sensor options to the scenario. */
const sensed = (values: Values, scenario: Scenario): Scenario => {
  const { mirror, router, zeek, eve, suricata, quirk } = values;
  if (mirror !== undefined && !isMirrorFault(mirror)) {
    throw new Error(`--mirror takes one of ${Object.keys(MIRROR_FAULTS).join(', ')}`);
  }
  if (quirk !== undefined && !isRouterQuirk(quirk)) {
    throw new Error(`--quirk takes one of ${Object.keys(ROUTER_QUIRKS).join(', ')}`);
  }
  const sampling = countOf(values, 'sampling');
  const timeouts = timeoutsOf(values);
  const isRouter = router || sampling > 1 || quirk !== undefined || timeouts !== undefined;
  const tellers = { router: isRouter, zeek, eve, suricata };
  const [toldBy, another] = (['router', 'zeek', 'eve', 'suricata'] as const).filter(
    (one) => tellers[one],
  );
  if (another !== undefined) {
    throw new Error(
      'give one of --zeek, --eve, --suricata, and --router with its --sampling, --quirk and --timeouts',
    );
  }
  return {
    ...(mirror === undefined ? scenario : mirrored(scenario, mirror)),
    toldBy,
    sampling,
    quirk,
    timeouts,
  };
};

const main = async (): Promise<void> => {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
  const wanted = ({ name, class: of }: Scenario): boolean =>
    positionals.length === 0 || positionals.some((part) => `${of} ${name}`.includes(part));
  const scenarios = [...SCENARIOS, ...(values.coverage ? CAMPAIGNS : [])]
    .filter(wanted)
    .map((one) => (values.busy === '' ? one : atBusyServer(one, countOf(values, 'busy'))))
    .map((one) => (values.hosts === '' ? one : inLargeNetwork(one, countOf(values, 'hosts'))))
    .map((one) => sensed(values, one));
  if (scenarios.length === 0) throw new Error(`no scenario is called ${positionals.join(' or ')}`);
  const [first, variants] = [countOf(values, 'first'), countOf(values, 'variants')];
  const split = splitOf(values);
  const head = [
    'class',
    'scenario',
    'variants',
    'found',
    'median s',
    '95 % s',
    'false, drops',
    'attacker dropped',
    ...(values.coverage ? ['packets covered: mean', 'worst', 'longest gap s'] : []),
  ];
  console.log(markdown(head, []));
  const outcomes: Outcome[] = [];
  const allowances: string[] = [];
  for (const scenario of scenarios) {
    const judged: Judged[] = [];
    const covered: Coverage[] = [];
    for (let variant = first; variant < first + variants; variant += 1) {
      const { inbound, ...one } = await judgeVariant(scenario, split, variant, values.ml);
      judged.push(one);
      const flood = values.coverage && scenario.class === 'ddos' ? inbound() : [];
      if (flood.length > 0) covered.push(coverageOf(flood, one.told));
      for (const incident of one.incidents) {
        const { confidence } = incident;
        outcomes.push({ confidence, right: isRight(scenario, one, incident) });
      }
      const isMissed = scenario.class !== 'benign' && one.rightS === undefined;
      const isOdd = isMissed || one.incidents.some((incident) => !isRight(scenario, one, incident));
      if (values.all && isOdd) console.error(`${scenario.name} ${variant}: ${words(one)}`);
    }
    // Print each row as soon as it is ready, because a full run takes minutes.
    const cells = [...rowOf(scenario, judged), ...(values.coverage ? coverageCells(covered) : [])];
    console.log(`| ${cells.join(' | ')} |`);
    allowances.push(...(await allowanceLines(scenario, judged)));
  }
  for (const line of allowances) console.log(`\n${line}`);
  console.log(`\n${calibrationTable(calibrationOf(outcomes))}`);
};

try {
  await main();
} catch (fault) {
  console.error(fault instanceof Error ? fault.message : fault);
  process.exitCode = 1;
}
