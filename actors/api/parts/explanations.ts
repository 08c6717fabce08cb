/** Explains incidents with the code of `node runtime explain`, using the data that the API itself serves. */
import type { FastifyInstance } from 'fastify';
import type { Result } from '#proto/result.ts';
import type { IoPort } from '#runtime/actor.ts';
import { EXPLAIN_MODULE } from '../../ensemble/protocol.ts';
import type { ApiConfig } from '../config.ts';
import type { Answer, Self } from '../core.ts';
import { ProblemError } from '../http/conventions.ts';
import type { Problem } from '../http/problem.ts';
import { serve } from '../http/serving.ts';
import type { Request } from '../requests/request.ts';
import type { AnomalyDetail, IncidentView, PolicyDetail } from '../views.ts';
import { genesisView } from './genesis.ts';
import { timelineOf } from './timeline.ts';

type Got = { readonly status: number; readonly body: unknown };
type Explaining = {
  readonly explainIncident: (
    get: (path: string) => Promise<Got>,
    id: string,
    atMs: number,
  ) => Promise<Result<IncidentView['explanation'], string>>;
};
type Ask = (request: Request) => Promise<Answer>;

const OK = 200;
const NOT_FOUND: Got = { status: 404, body: {} };

/**
 * Maps the paths that an explanation needs to requests: single incidents, the policies of one target, and the agent. Ids must be
 * complete, because prefixes are not resolved here.
 */
const requestOf = (path: string): Request | undefined => {
  const [, kind, id] = /^\/(anomalies|policies)\/([^/?]+)$/.exec(path) ?? [];
  if (id !== undefined) {
    return { kind: kind === 'anomalies' ? 'anomaly' : 'policy', id: decodeURIComponent(id) };
  }
  const [, search, limit] = /^\/policies\?search=([^&]+)&limit=(\d+)$/.exec(path) ?? [];
  if (search !== undefined) {
    const page = { limit: Number(limit), before: { height: 0, id: '' } };
    return { kind: 'policies', active: undefined, search: decodeURIComponent(search), ...page };
  }
  return path === '/dashboard/overview' ? { kind: 'enforcement' } : undefined;
};

type Port = Pick<IoPort<Self>, 'now' | 'node'>;

/** Without the genesis, an explanation lacks only the networks that must never be blocked. */
const genesisOf = ({ node }: Port): Promise<Got> =>
  genesisView(node.genesis).then(
    (body) => ({ status: OK, body }),
    () => NOT_FOUND,
  );

const incidentOf = async (
  port: Port,
  ask: Ask,
  id: string,
  mayBePolicy: boolean,
): Promise<IncidentView> => {
  const atMs = port.now();
  let anomaly: AnomalyDetail | undefined;
  let policy: PolicyDetail | undefined;
  let silence: Problem | undefined;
  const get = async (path: string): Promise<Got> => {
    if (path === '/genesis') return genesisOf(port);
    const request = requestOf(path);
    if (request === undefined) return NOT_FOUND;
    const answer = await ask(request);
    if (answer.kind === 'problem') {
      const { status } = answer.problem;
      const matters = mayBePolicy || request.kind !== 'policy';
      if (matters && status !== NOT_FOUND.status) silence = answer.problem;
      return { status, body: answer.problem };
    }
    const { view } = answer;
    if (request.kind === 'enforcement') return { status: OK, body: { enforcement: view } };
    if (request.kind === 'anomaly') anomaly = view as AnomalyDetail;
    // The policy that covers a repeated report belongs to the timeline of an earlier report.
    else if (request.kind === 'policy' && anomaly?.chain?.suppressed !== 'active') {
      policy = view as PolicyDetail;
    }
    return { status: OK, body: view };
  };
  const { explainIncident } = (await import(EXPLAIN_MODULE)) as Explaining;
  const explained = await explainIncident(get, id, atMs);
  // If an actor did not respond, the incident may exist all the same.
  if (!explained.ok && silence !== undefined) {
    throw new ProblemError('unavailable', silence.detail);
  }
  if (!explained.ok) throw new ProblemError('not-found', explained.error);
  return { explanation: explained.value, timeline: timelineOf(anomaly, policy, atMs) };
};

export const addExplanations = (
  app: FastifyInstance,
  { shows }: ApiConfig,
  port: Port,
  ask: Ask,
): void => {
  for (const path of ['/anomalies/:id/explanation', '/policies/:id/trace'] as const) {
    // A node without a chain never answers about policies, which must not make an unknown anomaly look like a passing fault.
    const mayBePolicy = shows.includes('chain') || path === '/policies/:id/trace';
    serve(app, path, {
      GET: {
        role: 'viewer',
        answer: ({ params }) => incidentOf(port, ask, params.id, mayBePolicy),
      },
    });
  }
};
