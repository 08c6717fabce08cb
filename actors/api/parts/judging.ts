/** Records verdicts on incidents over HTTP, as `node runtime judge` does on the machine itself. */
import type { FastifyInstance } from 'fastify';
import { allowanceFor, NO_TOPOLOGY } from '#proto/expected.ts';
import type { Answer } from '../core.ts';
import { ProblemError } from '../http/conventions.ts';
import { serve } from '../http/serving.ts';
import type { Request } from '../requests/request.ts';
import type { AnomalyDetail } from '../views.ts';

/** Adds the command that allows the address. It has a placeholder for the topology file, whose path the API does not know. */
const withAllowance = (anomaly: AnomalyDetail): AnomalyDetail & { readonly allow?: string } => {
  const allow = allowanceFor(anomaly, NO_TOPOLOGY)?.command;
  return allow === undefined ? anomaly : { ...anomaly, allow };
};

export const addJudging = (
  app: FastifyInstance,
  ask: (request: Request) => Promise<Answer>,
): void =>
  // The verdict is part of the path, so that it appears in the audit log.
  serve(app, '/anomalies/:id/judge/:word', {
    POST: {
      role: 'operator',
      answer: async ({ params: { id, word }, body: { reason = '' }, identity: { name: by } }) => {
        const answer = await ask({ kind: 'judge', id, word, by, reason });
        if (answer.kind === 'view') {
          const anomaly = answer.view as AnomalyDetail;
          return word === 'expected' ? withAllowance(anomaly) : anomaly;
        }
        const { status, detail } = answer.problem;
        throw new ProblemError(status === 404 ? 'not-found' : 'unavailable', detail);
      },
    },
  });
