import { actorsOf, type TopologyWarn } from '#runtime/topology/view.ts';
import type { Config } from './config.ts';

export const warn: TopologyWarn = (topology) =>
  actorsOf(topology, 'ticker')
    .filter(({ config }) => (config as Config).completeAfter === 1)
    .map(({ path }) => ({ path: `${path}.config.completeAfter`, message: 'one tick is little' }));
