/** Warns of a malformed URL of Redis. */
import { redisFault, urlWarnings } from '#runtime/topology/urls.ts';
import type { TopologyWarn } from '#runtime/topology/view.ts';

export const warn: TopologyWarn = (topology) =>
  urlWarnings(topology, 'feedback', { 'redis.url': redisFault });
