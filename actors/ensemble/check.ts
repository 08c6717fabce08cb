/** Warns of weights with which no vote is ever held. */
import { actorsOf, type TopologyWarn } from '#runtime/topology/view.ts';
import type { EnsembleConfig } from './config.ts';

export const warn: TopologyWarn = (topology) =>
  actorsOf(topology, 'ensemble').flatMap(({ path, config }) => {
    const weights = Object.values((config as EnsembleConfig).weights);
    if (weights.some((weight) => weight > 0)) return [];
    const message = 'all weights are 0, so nothing is ever detected';
    return [{ path: `${path}.config.weights`, message }];
  });
