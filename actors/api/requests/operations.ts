/**
 * Everything that the API can do, with the schema of each answer: the source of openapi.json, of the types of the
 * client, and of the test that compares them with a running node. Only loaded when one of these is needed.
 */

import { anomalyDetail, anomalyList, judgedAnomaly } from '../schemas/anomalies.ts';
import { auditLog } from '../schemas/audit.ts';
import { block, blockPage, genesis, stateRoot, stateValue } from '../schemas/chain.ts';
import { consensus, validator, validatorList } from '../schemas/committee.ts';
import { evidenceDetail, evidenceList } from '../schemas/evidence.ts';
import { incident } from '../schemas/incidents.ts';
import { aiMetrics, network, traffic } from '../schemas/measured.ts';
import { orderOutcome } from '../schemas/orders.ts';
import { brake, policyAcks, policyDetail, policyList } from '../schemas/policies.ts';
import { actors, done, messages, settings, trace, traces } from '../schemas/runtime.ts';
import { redirection, session } from '../schemas/session.ts';
import {
  document,
  enforcement,
  health,
  hour,
  overview,
  prometheusText,
  ready,
  treeNode,
} from '../schemas/system.ts';
import type { Typed } from '../schemas/values.ts';
import { BODIES } from './bodies.ts';

export type Operation = {
  /** One sentence without its full stop. */
  readonly summary: string;
  readonly answer: Typed;
  readonly body?: Typed;
  /** The media type of the response, if it is not JSON. Each event of a stream is JSON. */
  readonly type?: 'text/plain' | 'text/event-stream';
};

export const OPERATIONS = {
  'GET /health': { summary: 'Whether the process runs', answer: health },
  'GET /ready': { summary: 'Whether the node is ready', answer: ready },
  'GET /metrics': {
    summary: 'All metrics as text for Prometheus',
    answer: prometheusText,
    type: 'text/plain',
  },
  'GET /blocks': { summary: 'Committed blocks, starting at a height', answer: blockPage },
  'GET /blocks/latest': { summary: 'The newest committed block', answer: block },
  'GET /blocks/:height': {
    summary: 'One block with its transactions, their results, and the proof that it is final',
    answer: block,
  },
  'GET /genesis': { summary: 'The genesis of the chain, to check proofs with', answer: genesis },
  'GET /state/root': { summary: 'The root of the newest state', answer: stateRoot },
  'GET /state/*': { summary: 'One value of the state with its proof', answer: stateValue },
  'GET /validators': { summary: 'The committee', answer: validatorList },
  'GET /validators/:id': { summary: 'One validator, by id or name', answer: validator },
  'GET /anomalies': { summary: 'Detections and their states', answer: anomalyList },
  'GET /anomalies/:id': {
    summary: 'One detection with its content, its evidence and the resulting policy',
    answer: anomalyDetail,
  },
  'GET /anomalies/:id/explanation': {
    summary: 'Why it was reported, in words, with a timeline from its first packet',
    answer: incident,
  },
  'GET /anomalies/:id/traffic': {
    summary: 'The traffic of source and target around the incident, and what firewalls stopped',
    answer: traffic,
  },
  'POST /anomalies/:id/judge/:word': {
    summary: 'Records a verdict on the incident, which replaces an earlier one',
    body: BODIES['POST /anomalies/:id/judge/:word'],
    answer: judgedAnomaly,
  },
  'GET /policies': { summary: 'Policies of the chain', answer: policyList },
  'GET /policies/:id': {
    summary: 'One policy with its rule, the acknowledgements of all agents, and its proof',
    answer: policyDetail,
  },
  'GET /policies/:id/trace': {
    summary: 'Why a policy was decided, in words, with the timeline of its enforcement',
    answer: incident,
  },
  'POST /policies/:id/remove': {
    summary: 'Removes a policy, as `decisions delete` does',
    body: BODIES['POST /policies/:id/remove'],
    answer: orderOutcome,
  },
  'POST /policies/:id/extend': {
    summary: 'Repeats the order, starting now',
    body: BODIES['POST /policies/:id/extend'],
    answer: orderOutcome,
  },
  'POST /policies/:id/approve': {
    summary: 'Approves a policy that an agent of this node holds',
    body: BODIES['POST /policies/:id/approve'],
    answer: done,
  },
  'POST /orders/block': {
    summary: 'Blocks addresses and networks, as `decisions add` does',
    body: BODIES['POST /orders/block'],
    answer: orderOutcome,
  },
  'POST /orders/allow': {
    summary: 'Lets addresses through, whatever blocks them',
    body: BODIES['POST /orders/allow'],
    answer: orderOutcome,
  },
  'GET /policies/acks': {
    summary: 'The acknowledgements of a policy from the agents of all nodes',
    answer: policyAcks,
  },
  'GET /evidence': { summary: 'Evidence that the chain keeps', answer: evidenceList },
  'GET /evidence/:id': {
    summary: 'One piece of evidence with its content, and the proof that it is on the chain',
    answer: evidenceDetail,
  },
  'GET /ai/metrics': { summary: 'The counters of each engine, and its model', answer: aiMetrics },
  'GET /network/overview': {
    summary: 'Throughput and backlog of the capture, the validators and the bus',
    answer: network,
  },
  'GET /enforcement': { summary: 'The agent of this node', answer: enforcement },
  'GET /consensus/overview': {
    summary: 'The consensus status of the validators',
    answer: consensus,
  },
  'GET /dashboard/overview': { summary: 'Everything that a status page needs', answer: overview },
  'GET /dashboard/hour': { summary: 'Traffic and detections of the last hour', answer: hour },
  'GET /live': {
    summary: 'The overview as a stream of events',
    answer: overview,
    type: 'text/event-stream',
  },
  'GET /runtime/tree': { summary: 'The supervision tree', answer: treeNode },
  'GET /runtime/actors': { summary: 'What each actor does and how long it takes', answer: actors },
  'POST /runtime/actors/:path/suspend': {
    summary: 'Pauses an actor; its messages wait in its mailbox',
    answer: done,
  },
  'POST /runtime/actors/:path/resume': {
    summary: 'Resumes a suspended actor',
    answer: done,
  },
  'POST /runtime/actors/:path/restart': {
    summary: 'Stops an actor cleanly and starts it again',
    answer: done,
  },
  'GET /runtime/settings': {
    summary: 'The configuration in force, and where each value came from',
    answer: settings,
  },
  'GET /runtime/traces': { summary: 'Recorded traces', answer: traces },
  'GET /runtime/traces/:id': { summary: 'All steps that one message caused', answer: trace },
  'PUT /runtime/recording': {
    summary: 'Records a share of all traces for a time',
    body: BODIES['PUT /runtime/recording'],
    answer: done,
  },
  'GET /runtime/trace': {
    summary: 'Messages between actors as they pass',
    answer: messages,
    type: 'text/event-stream',
  },
  'GET /session': {
    summary: 'The identity of the caller, and the available login methods',
    answer: session,
  },
  'POST /login': {
    summary: 'Begins a session and sets its cookie',
    body: BODIES['POST /login'],
    answer: session,
  },
  'GET /login/oidc': {
    summary: 'Redirects a browser to the login of the OpenID Connect provider',
    answer: redirection,
    type: 'text/plain',
  },
  'GET /login/oidc/callback': {
    summary: 'The redirect target for the provider; begins a session',
    answer: redirection,
    type: 'text/plain',
  },
  'POST /logout': { summary: 'Ends the session', answer: session },
  'GET /audit': { summary: 'The audit log of changes and refused calls', answer: auditLog },
  'GET /openapi.json': { summary: 'This description', answer: document },
  'GET /control/kill-switch': { summary: 'Whether agents of this node enforce', answer: brake },
  'PUT /control/kill-switch': {
    summary: 'Engages the emergency brake, which removes all rules for a time',
    body: BODIES['PUT /control/kill-switch'],
    answer: brake,
  },
  'DELETE /control/kill-switch': {
    summary: 'Lets the agents enforce again',
    answer: brake,
  },
} as const satisfies { readonly [operation: string]: Operation };

export type Operations = typeof OPERATIONS;
