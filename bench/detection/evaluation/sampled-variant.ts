/** Runs one variant of the lab's sampled traffic through the collector and the detection chain. */
import { formatIp } from '#proto/ip.ts';
import { ALWAYS, CHANGE_S, type Link, serve, WEB } from '#test/lab/sampled/link.ts';
import { type Split, seedOf } from '#test/lab/scenarios.ts';
import { newScene, recorded, spread } from '#test/lab/scene.ts';
import type { Told } from '../chain.ts';
import type { Sighted } from './incidents.ts';
import { judge } from './run.ts';
import { exportedSteps } from './variant.ts';

export type Variant = {
  readonly name: string;
  readonly split: Split;
  readonly variant: number;
  /** The router samples only what comes in. */
  readonly isInbound: boolean;
  /** It is drawn from the seed if it is left out. */
  readonly sampling?: number;
};

export type JudgedSamples = {
  readonly incidents: readonly Sighted[];
  readonly told: readonly Told[];
  /** Seconds from the change to the end of the flow with which the server was reported as flooded. */
  readonly floodedS: number | undefined;
};

/** The server always has some web visitors. Odd variants use sFlow, and even ones sampled NetFlow. */
export const judgeSamples = async (
  make: (link: Link) => void,
  { name, split, variant, isInbound, ...given }: Variant,
): Promise<JudgedSamples> => {
  const scene = newScene(seedOf(split, name, variant), { oneWay: false, v6: false });
  const { sampling = scene.rng.pick([512, 1_000, 2_048, 4_096]) } = given;
  const link = { ...scene, sampling, server: scene.inside(9), oneWay: isInbound };
  serve(link, ALWAYS, spread(scene.rng, 300, 3_000), WEB);
  make(link);
  const steps = exportedSteps(recorded(link), { sampling, isSflow: variant % 2 === 1 }, isInbound);
  const { incidents, told } = await judge(steps, { ml: false });
  const flood = incidents.find(
    ({ threat, target }) => threat === 'ddos' && target === formatIp(link.server),
  );
  return { incidents, told, floodedS: flood && (flood.alertUs - scene.beganUs) / 1e6 - CHANGE_S };
};
