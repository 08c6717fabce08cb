/** Reads the audit log for the API. */
import type { FastifyInstance } from 'fastify';
import type { IoPort } from '#runtime/actor.ts';
import { LIST_TASK } from '../../audit/protocol.ts';
import type { AnswerOf } from '../client.ts';
import { ProblemError } from '../http/conventions.ts';
import { serve } from '../http/serving.ts';

type Entries = AnswerOf<'GET /audit'>['entries'];

export const addAuditLog = (
  app: FastifyInstance,
  { node, pool }: Pick<IoPort<never>, 'node' | 'pool'>,
): void =>
  serve(app, '/audit', {
    GET: {
      role: 'operator',
      answer: async ({ query }) => {
        const task = { dataDir: node.dataDir, ...query };
        try {
          return { entries: await pool<Entries>(LIST_TASK, 'default', task) };
        } catch (fault) {
          const { message } = fault as Error;
          throw new ProblemError('unavailable', `the audit log cannot be read: ${message}`);
        }
      },
    },
  });
