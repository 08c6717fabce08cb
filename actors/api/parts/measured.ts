/** What detectors, network and agents have measured, out of the figures that /metrics shows. */
import type { FastifyInstance } from 'fastify';
import type { IoPort, TreeNode } from '#runtime/actor.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import type { Self } from '../core.ts';
import { ProblemError } from '../http/conventions.ts';
import { serve } from '../http/serving.ts';
import type { MeasuredView } from '../views.ts';
import { type Figures, figuresIn } from './figures.ts';

const DETECTING = ['rules', 'math', 'ml', 'ensemble', 'signer'];
const CAPTURING = ['telemetry', 'features'];
const AGREEING = ['replica', 'ingest', 'dispatch'];

/** The actors with these names, each with its state, facts and metrics. */
export const measuredOf = (
  tree: TreeNode,
  figures: Figures,
  names: readonly string[],
): MeasuredView[] =>
  actorNodes(tree)
    .filter(({ actor = '' }) => names.includes(actor))
    .map(({ path, actor = '', state, facts = {} }) => ({
      ...{ path, actor, state, facts },
      figures: Object.fromEntries(figures.get(path)?.values ?? []),
    }));

export const addMeasured = (app: FastifyInstance, port: Pick<IoPort<Self>, 'system'>): void => {
  const look = async (): Promise<readonly [TreeNode, Figures]> => {
    try {
      const [tree, text] = await Promise.all([port.system.tree(), port.system.metrics()]);
      return [tree, figuresIn(text)];
    } catch (fault) {
      throw new ProblemError('unavailable', (fault as Error).message);
    }
  };
  serve(app, '/ai/metrics', {
    GET: {
      role: 'viewer',
      answer: async () => {
        const [tree, figures] = await look();
        const actors = measuredOf(tree, figures, DETECTING);
        if (actors.length > 0) return { actors };
        const detail = 'no detector runs on this node: ask the API of one that has';
        throw new ProblemError('not-found', detail);
      },
    },
  });
  serve(app, '/network/overview', {
    GET: {
      role: 'viewer',
      answer: async () => {
        const [tree, figures] = await look();
        const [bus] = measuredOf(tree, figures, ['bus']);
        const lag = Object.entries(bus?.figures ?? {})
          .filter(([name]) => name.startsWith('lag_records_'))
          .map(([name, records]) => [name.slice('lag_records_'.length), records]);
        return {
          capture: measuredOf(tree, figures, CAPTURING),
          validators: measuredOf(tree, figures, AGREEING),
          busLagRecords: Object.fromEntries(lag),
        };
      },
    },
  });
};
