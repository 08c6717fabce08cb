/** Reads the audit log for the API. */
import type { FastifyInstance } from 'fastify';
import type { IoPort, TreeNode } from '#runtime/actor.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { folderAt } from '#runtime/topology/view.ts';
import { LIST_TASK } from '../../audit/protocol.ts';
import type { AnswerOf } from '../client.ts';
import { ProblemError } from '../http/conventions.ts';
import { serve } from '../http/serving.ts';

type Entries = AnswerOf<'GET /audit'>['entries'];

/** The audit actor to which the API at `path` records: the first one in the nearest branch, as its service lists them. */
const keeperFor = (path: string, tree: TreeNode): TreeNode | undefined => {
  const keepers = actorNodes(tree).filter(({ actor }) => actor === 'audit');
  const names = path.split('.');
  for (let depth = names.length - 1; depth > 0; depth--) {
    const near = keepers.find((one) => one.path.startsWith(`${names.slice(0, depth).join('.')}.`));
    if (near !== undefined) return near;
  }
  return keepers[0];
};

export const addAuditLog = (
  app: FastifyInstance,
  { node, path, pool, system }: Pick<IoPort<never>, 'node' | 'path' | 'pool' | 'system'>,
): void =>
  serve(app, '/audit', {
    GET: {
      role: 'operator',
      answer: async ({ query }) => {
        const keeper = keeperFor(path, await system.tree());
        if (keeper === undefined) {
          throw new ProblemError('not-found', 'this node has no actor audit, and so no log');
        }
        const task = { folder: folderAt(node.dataDir, keeper.path), ...query };
        try {
          return { entries: await pool<Entries>(LIST_TASK, 'default', task) };
        } catch (fault) {
          const { message } = fault as Error;
          throw new ProblemError('unavailable', `the audit log cannot be read: ${message}`);
        }
      },
    },
  });
