/** Checks that a whole block fits into the mempool that it is built from, which depends on both the settings and the genesis. */
import { expectedParameters } from '#native/genesis-file.ts';
import { redisFault, urlWarnings } from '#runtime/topology/urls.ts';
import {
  actorsOf,
  type CheckMessage,
  type TopologyCheck,
  type TopologyWarn,
} from '#runtime/topology/view.ts';
import { config } from './config.ts';

export const check: TopologyCheck = (topology) => {
  const { blockTxMax, blockBytesMax } = expectedParameters(topology.genesis.file);
  return actorsOf(topology, 'ingest').flatMap((actor) => {
    const settings = config.safeParse(actor.config);
    if (!settings.success) return [];
    const { poolTransactionsMax, poolBytesMax } = settings.data;
    const problems: CheckMessage[] = [];
    if (blockTxMax > poolTransactionsMax) {
      problems.push({
        path: `${actor.path}.config.poolTransactionsMax`,
        message: `a block holds up to ${blockTxMax} transactions, this mempool only ${poolTransactionsMax}`,
      });
    }
    if (blockBytesMax > poolBytesMax) {
      problems.push({
        path: `${actor.path}.config.poolBytesMax`,
        message: `a block holds up to ${blockBytesMax} bytes, this mempool only ${poolBytesMax}`,
      });
    }
    return problems;
  });
};

export const warn: TopologyWarn = (topology) =>
  urlWarnings(topology, 'ingest', { 'redis.url': redisFault });
