/** Warns of settings with which nothing is ever detected or blocked, and of reports that come too seldom to replace an expired policy. */
import { expectedParameters } from '#native/genesis-file.ts';
import { exemptionWarnings } from '#runtime/topology/exemptions.ts';
import { actorsOf, type CheckMessage, type TopologyWarn } from '#runtime/topology/view.ts';
import type { EnsembleConfig } from './config.ts';

/** With the defaults, a report follows this long after the first policy has expired. */
const USUAL_GAP_S = 20;
/** A gap goes without a warning if it is at most this long, or at most this share of the policy's time. */
const GAP_MAX = { seconds: 60, share: 0.25 } as const;
/** For a longer policy, the advised interval is a fraction of its time. */
const HOUR_S = 3_600;

const ofWeights = (path: string, { weights }: EnsembleConfig): readonly CheckMessage[] => {
  if (Object.values(weights).some((weight) => weight > 0)) return [];
  const message = 'all weights are 0, so nothing is ever detected';
  return [{ path: `${path}.config.weights`, message }];
};

/** A report does not prolong a policy that is in force, so a shorter interval can leave a longer gap. */
const ofRepeats = (
  path: string,
  { repeatS }: EnsembleConfig,
  ttlS: number,
): readonly CheckMessage[] => {
  const gapS = repeatS - (ttlS % repeatS);
  if (gapS <= Math.max(GAP_MAX.seconds, GAP_MAX.share * ttlS)) return [];
  const betterS = Math.ceil((ttlS + USUAL_GAP_S) / Math.ceil(ttlS / HOUR_S));
  const message = `a first policy lasts ${ttlS} s (ttlLadderS of the genesis), and an ongoing attack may then have none for ${gapS} s: set it to ${betterS}`;
  return [{ path: `${path}.config.repeatS`, message }];
};

export const warn: TopologyWarn = (topology) => {
  const firstTtlS = expectedParameters(topology.genesis.file).ttlLadderS[0]!;
  const own = actorsOf(topology, 'ensemble').flatMap(({ path, config }) => [
    ...ofWeights(path, config as EnsembleConfig),
    ...ofRepeats(path, config as EnsembleConfig, firstTtlS),
  ]);
  return [...own, ...exemptionWarnings(topology, 'ensemble', 'protected')];
};
