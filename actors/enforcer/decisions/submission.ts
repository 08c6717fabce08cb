/** Signs and publishes an operator's orders, waits for their outcome, and reports it. */
import type { PolicyRule } from '#proto/policy.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { type CliIo, EXIT, failure } from '#runtime/cli/command.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import {
  type LeftInForce,
  leftFields,
  leftLine,
  outcomeOf,
  reportOutcomes,
  unfinishedOf,
} from './report.ts';
import { type Operator, signOrders } from './signing.ts';
import { publishAndTrack, type Untracked, wentAway } from './tracking.ts';

/** Opens the bus, runs `work` and closes the bus. A failure of the bus or of `work` is printed as an error message. */
export const withBus = async (
  io: CliIo,
  topology: TopologyView,
  work: (bus: Bus) => Promise<number>,
): Promise<number> => {
  const opened = await io.bus(topology);
  if (!opened.ok) return failure(io, opened.error);
  try {
    return await work(opened.value);
  } catch (fault) {
    return failure(io, `${wentAway(fault)}; nothing was published`);
  } finally {
    await opened.value.close();
  }
};

/** Prints the rules for a dry run, which does not publish them. */
export const showRules = (
  io: CliIo,
  rules: readonly PolicyRule[],
  warnings: readonly string[],
  left: readonly LeftInForce[] = [],
): number => {
  for (const warning of warnings) io.err(`warning: ${warning}`);
  if (io.json) {
    io.out(JSON.stringify({ ok: true, dryRun: true, rules, warnings, ...leftFields(left) }));
  } else {
    for (const rule of rules) io.out(JSON.stringify(rule));
    for (const one of left) io.out(leftLine(one));
    io.out(`${rules.length} would be signed and published`);
  }
  return EXIT.ok;
};

const onItsWay = (ids: readonly string[]): string =>
  `the order may yet be committed: ${ids.join(', ')}`;

const untracked = (io: CliIo, { why, open }: Untracked): number => {
  io.underWay?.(open.length === 0 ? '' : onItsWay(open));
  if (open.length === 0) return failure(io, why);
  const remedy = 'look with `decisions list` when the bus is back, before you repeat it';
  return failure(io, `${why}; ${onItsWay(open)}; ${remedy}`);
};

export const submitOrders = async (
  io: CliIo,
  bus: Bus,
  operator: Operator,
  rules: readonly PolicyRule[],
  waitMs: number,
  left: readonly LeftInForce[] = [],
): Promise<number> => {
  const { genesis, chainTrust, key } = operator;
  const enforcers = new Map(
    genesis.producers
      .filter((one) => one.role === 'enforcer')
      .map((one) => [one.publicKey, one.name]),
  );
  const validators = genesis.validators.length;
  const patience = { waitMs, enforcers: enforcers.size };
  const signed = signOrders(rules, key, Date.now());
  const ids = signed.map(({ policyId }) => policyId);
  const publishing = (): void => io.underWay?.(onItsWay(ids));
  const followed = await publishAndTrack(bus, signed, chainTrust, patience, publishing);
  if (!followed.ok) return untracked(io, followed.error);
  const outcomes = followed.value.map((one) => outcomeOf(one, enforcers));
  io.underWay?.(unfinishedOf(outcomes));
  return reportOutcomes(io, outcomes, validators, left);
};
