/**
 * The brake over HTTP, which clients know as the kill switch: GET shows whether it is engaged, PUT engages it for all
 * agents of this node, DELETE releases it.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Identity } from '../accounts/identity.ts';
import type { Answer } from '../core.ts';
import { sendProblem } from '../http/conventions.ts';
import { addRoute, type Handler } from '../http/routes.ts';
import { bodyOf } from '../http/serving.ts';
import { noParameters } from '../requests/decode.ts';
import type { Request } from '../requests/request.ts';

const PATH = '/control/kill-switch';
const WHO_CHARACTERS_MAX = 128;

/** Describes the caller for the audit log, by name, address and request id. */
const whoIs = ({ ip, id }: FastifyRequest, { name, by }: Identity): string =>
  `${by === 'operator-token' ? 'API token' : name} from ${ip}, request ${id}`.slice(
    0,
    WHO_CHARACTERS_MAX,
  );

type Ask = (request: Request) => Promise<Answer>;

const answering =
  (ask: Ask, requestOf: (request: FastifyRequest, identity: Identity) => Request): Handler =>
  async (request, reply, identity) => {
    const query = noParameters(request.query);
    if (!query.ok) return sendProblem(request, reply, query.error);
    const answer = await ask(requestOf(request, identity));
    return answer.kind === 'problem' ? sendProblem(request, reply, answer.problem) : answer.view;
  };

export const addBrake = (app: FastifyInstance, ask: Ask): void => {
  const show = answering(ask, () => ({ kind: 'brakeState' }));
  const pull = answering(ask, (request, identity) => {
    const { forS: lastsS, reason } = bodyOf(request, 'PUT /control/kill-switch');
    return { kind: 'brake', lastsS, by: whoIs(request, identity), reason };
  });
  const release = answering(ask, (request, identity) => ({
    kind: 'release',
    by: whoIs(request, identity),
  }));
  const handlers = { GET: show, PUT: pull, DELETE: release };
  addRoute(app, PATH, handlers, { role: { GET: 'viewer', PUT: 'admin', DELETE: 'admin' } });
};
