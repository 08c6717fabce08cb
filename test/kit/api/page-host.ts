/** Serves the dashboard with a fake API, so that pages with a lot of data can be tested without a node. */
import type { ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import fastify from 'fastify';
import { LOCAL } from '#actors/api/accounts/admission.ts';
import type { SessionView } from '#actors/api/accounts/session-routes.ts';
import { addPage } from '#actors/api/http/page.ts';
import type {
  AnomalyDetail,
  AnomalyList,
  AnomalyView,
  HourView,
  OverviewView,
  PolicyList,
  PolicyView,
} from '#actors/api/views.ts';
import { builtPage } from '#runtime/bundle/page.ts';

const PREFIX = '/api/v1';
const TTL_S = 3600;
const ADDRESS_10 = 10 << 24;

const addressOf = (k: number): string =>
  [24, 16, 8, 0].map((bits) => ((ADDRESS_10 + k) >> bits) & 255).join('.');

/** Makes policy number `k`, where 0 is the newest. */
export const policyAt = (k: number, atMs: number): PolicyView => {
  const id = `policy-${k}`;
  const [action, targets, anomaly] = ['drop', [addressOf(k)], `anomaly-${k}`];
  const committedMs = atMs - k * 1000;
  const expiresMs = committedMs + TTL_S * 1000;
  const times = { committedMs, expiresMs };
  const applied = { status: 'applied', reason: '', appliedAtMs: committedMs } as const;
  return {
    ...{ id, type: 'block', action, targets, anomaly, ...times },
    ...{ ttlS: TTL_S, active: true, status: 'active', offence: 1, height: 1 },
    ...{ direction: 'ingress', ports: [], protocols: [] },
    enforcement: {
      ...{ id, action, targets, anomaly, ...times, ...applied },
      ...{ anchorHeight: 1, knownPackets: 0 },
    },
  };
};

const REPORTS = 200;
export const reportAt = (k: number, atMs: number): AnomalyView => ({
  ...{ id: `anomaly-${k}`, type: 'dos', source: 'made-up', severity: 5, confidence: 0.9 },
  ...{ srcIp: addressOf(k), dstIp: '192.0.2.1', detectedAtMs: atMs - k * 1000 },
  ...{ state: 'COMMITTED', transitions: [], height: 1 },
  validators: { admitted: 4, rejected: 0, committed: 4 },
});

const STEP_MS = 10_000;
const hourAt = (atMs: number): HourView => {
  const steps = (value: number): number[] => Array.from({ length: 30 }, (_, k) => value * (k % 7));
  const fromMs = atMs - 30 * STEP_MS;
  return { stepMs: STEP_MS, fromMs, packets: steps(90), stopped: steps(40), detections: steps(1) };
};

const detailOf = (known: AnomalyView): AnomalyDetail => ({
  ...known,
  chain: {
    ...{ height: 1, committedMs: known.detectedAtMs + 500, evidence: null, policy: null },
    payload: { first_seen_ms: known.detectedAtMs - 2000, previous: '' },
    ...{ suppressed: '', missing: [] },
  },
});

const STAGES = { flows: 0, vectors: 0, detections: 0, published: 0, admitted: 0, rejected: 0 };

const overviewOf = (count: number, atMs: number): OverviewView => ({
  ...{ atMs, node: 'made-up', restarts: 0, height: 1, stateRoot: null },
  stages: { ...STAGES, committed: 0, policies: count, applied: count, acked: count },
  ...{ blocks: [], consensus: null, policies: [], feedback: null, projection: null },
  ...{ notices: [], missing: [] },
  enforcement: {
    ...{ backend: 'nftables', byStatus: { applied: count }, coverage: 1, acksWaiting: 0 },
    ...{ packets: {}, brake: null, fault: null, limitations: [] },
  },
});

const pageOf = (count: number, atMs: number, query: URLSearchParams): PolicyList => {
  const [from, limit] = [Number(query.get('before') ?? 0), Number(query.get('limit') ?? 100)];
  const end = Math.min(count, from + limit);
  const policies = Array.from({ length: end - from }, (_, k) => policyAt(from + k, atMs));
  const next = end < count ? `${PREFIX}/policies?limit=${limit}&before=${end}` : null;
  return { height: 1, policies, activeInState: count, next };
};

export type PageHost = {
  readonly url: string;
  /** The API paths that the page has requested, without query strings. The live stream and static files are left out. */
  readonly asked: string[];
  /** The total uncompressed size of the responses. */
  readonly sentBytes: () => number;
  /** Sends an updated overview to all live streams, dated `afterMs` (default one second) after the previous one. */
  readonly tell: (change: Partial<OverviewView['stages']>, afterMs?: number) => void;
  readonly close: () => Promise<void>;
};

/** A node that is enforcing `policies` policies. */
export const openPageHost = async (policies: number): Promise<PageHost> => {
  const atMs = Date.now();
  let overview = overviewOf(policies, atMs);
  const listeners = new Set<ServerResponse>();
  const asked: string[] = [];
  const app = fastify({ forceCloseConnections: true });
  app.decorateRequest('identity', undefined).addHook('onRequest', async (request) => {
    request.identity = LOCAL;
  });
  addPage(app, builtPage);
  const frame = (): string => `event: overview\ndata: ${JSON.stringify(overview)}\n\n`;
  let sent = 0;
  app.addHook('onSend', async (_, __, payload) => {
    if (typeof payload === 'string') sent += payload.length;
  });
  app.get(`${PREFIX}/live`, (_, reply) => {
    reply.hijack();
    reply.raw.writeHead(200, { 'content-type': 'text/event-stream' }).write(frame());
    listeners.add(reply.raw);
    reply.raw.once('close', () => listeners.delete(reply.raw));
  });
  const viewer: SessionView = {
    ...{ name: 'local', role: 'viewer', by: 'loopback', untilMs: null },
    logins: ['password', 'operator-token'],
  };
  const reports: AnomalyList = {
    anomalies: Array.from({ length: REPORTS }, (_, k) => reportAt(k, atMs)),
    ...{ total: REPORTS, next: null },
  };
  app.get(`${PREFIX}/*`, (request, reply) => {
    const { pathname, searchParams } = new URL(request.url, 'http://made-up');
    const path = pathname.slice(PREFIX.length);
    asked.push(path);
    if (path === '/policies') return reply.send(pageOf(policies, atMs, searchParams));
    if (path === '/anomalies') return reply.send(reports);
    if (path === '/session') return reply.send(viewer);
    if (path === '/dashboard/overview') return reply.send(overview);
    if (path === '/dashboard/hour') return reply.send(hourAt(atMs));
    if (/^\/anomalies\/[^/]+$/.test(path)) return reply.send(detailOf(reports.anomalies[0]!));
    return reply.code(404).send({ code: 'not-found', detail: 'nobody has made that up' });
  });
  await app.listen({ host: '127.0.0.1', port: 0 });
  return {
    url: `http://127.0.0.1:${(app.server.address() as AddressInfo).port}`,
    asked,
    sentBytes: () => sent,
    tell: (change, afterMs = 1000) => {
      const stages = { ...overview.stages, ...change };
      overview = { ...overview, stages, atMs: overview.atMs + afterMs };
      for (const listener of listeners) listener.write(frame());
    },
    close: () => app.close(),
  };
};
