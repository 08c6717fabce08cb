/** Reads the audit log for the API. */
import { join } from 'node:path';
import type { FastifyInstance } from 'fastify';
import type { IoPort } from '#runtime/actor.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { LIST_TASK } from '../../audit/protocol.ts';
import type { AnswerOf } from '../client.ts';
import { ProblemError } from '../http/conventions.ts';
import { serve } from '../http/serving.ts';

type Entries = AnswerOf<'GET /audit'>['entries'];

export const addAuditLog = (
  app: FastifyInstance,
  { node, pool, system }: Pick<IoPort<never>, 'node' | 'pool' | 'system'>,
): void =>
  serve(app, '/audit', {
    GET: {
      role: 'operator',
      answer: async ({ query }) => {
        const keeper = actorNodes(await system.tree()).find(({ actor }) => actor === 'audit');
        if (keeper === undefined) {
          throw new ProblemError('not-found', 'this node has no actor audit, and so no log');
        }
        const task = { folder: join(node.dataDir, ...keeper.path.split('.')), ...query };
        try {
          return { entries: await pool<Entries>(LIST_TASK, 'default', task) };
        } catch (fault) {
          const { message } = fault as Error;
          throw new ProblemError('unavailable', `the audit log cannot be read: ${message}`);
        }
      },
    },
  });
