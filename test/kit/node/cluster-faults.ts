/** Plans and injects faults in a cluster. They are drawn from a seed and timed by the number of committed anomalies. */
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../actors/system.ts';
import { type Random, random } from '../simulator/random.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';
import type { ClusterRun } from './cluster.ts';
import { VALIDATORS } from './validators.ts';

const PROCESSES = [...VALIDATORS, 'enforcer', 'detector'] as const;

export type Fault = {
  readonly victim: 'broker' | 'database' | (typeof PROCESSES)[number];
  /** The fault is injected once `at` anomalies are committed in total, and `more` since the previous fault. */
  readonly at: number;
  readonly more: number;
  /** How long the broker or database stays down. */
  readonly downMs: number;
};

/** The faults in one lane run in sequence. Lanes run independently of each other. */
export type FaultPlan = {
  readonly lanes: readonly (readonly Fault[])[];
  /** Once this many anomalies are committed, faults no longer wait for `more`. */
  readonly last: number;
};

/** Logs what happened and when, to help diagnose a failed test. */
export type Chronicle = (text: string) => void;

const FIRST_SHARE = 0.05;
const LAST_SHARE = 0.8;
const MORE_MAX_SHARE = 0.06;
const DOWN_MAX_MS = 2500;
/** The polling interval, which is shorter than the cluster's block interval. */
const LOOK_MS = 250;

const lane = (chance: Random, victims: readonly Fault['victim'][], total: number): Fault[] =>
  victims
    .map((victim) => ({
      victim,
      at: chance.int(Math.ceil(total * FIRST_SHARE), Math.ceil(total * LAST_SHARE)),
      // Occasionally 0, which injects two faults at once.
      more: chance.int(0, Math.ceil(total * MORE_MAX_SHARE)),
      downMs: chance.int(0, DOWN_MAX_MS),
    }))
    .toSorted((a, b) => a.at - b.at);

/** Plans to kill the broker, the database and each process once, while `total` anomalies are committed. */
export const faultPlan = (seed: number, total: number): FaultPlan => {
  const chance = random(seed);
  const victims = [['broker'], ['database'], PROCESSES] as const;
  const lanes = victims.map((some) => lane(chance, some, total));
  return { lanes, last: Math.ceil(total * LAST_SHARE) };
};

/** Kills the victim. The broker and the database are restarted here after `downMs`; `cluster` restarts its own processes. */
const strike = async (run: ClusterRun, { victim, downMs }: Fault): Promise<void> => {
  switch (victim) {
    case 'broker':
      await run.kafka.kill();
      await pause(downMs);
      return run.kafka.start();
    case 'database':
      await run.postgres.kill();
      await pause(downMs);
      return run.postgres.up();
    default: {
      const pid = await until(() => run.pidOf(victim), PATIENCE_MS, 50);
      process.kill(pid, 'SIGKILL');
    }
  }
};

const progress = (run: ClusterRun, least: number): number | undefined => {
  const committed = run.committed();
  return committed >= least ? committed : undefined;
};

/** Resolves when all faults have been injected and the broker and the database are up again. */
export const inflict = async (run: ClusterRun, plan: FaultPlan, tell: Chronicle): Promise<void> => {
  await Promise.all(
    plan.lanes.map(async (faults) => {
      let before = 0;
      for (const fault of faults) {
        const { victim, at, more } = fault;
        const moment = Math.max(at, Math.min(before + more, plan.last));
        before = await until(() => progress(run, moment), PATIENCE_MS, LOOK_MS);
        tell(`${victim} killed at ${before} committed (planned ${moment})`);
        await strike(run, fault);
        if (victim === 'broker' || victim === 'database') tell(`${victim} runs again`);
      }
    }),
  );
};
