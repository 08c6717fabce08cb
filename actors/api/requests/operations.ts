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
  /** Of the answer, where it is not JSON; events are JSON each. */
  readonly type?: 'text/plain' | 'text/event-stream';
};

export const OPERATIONS = {
  'GET /health': { summary: 'Whether the process runs', answer: health },
  'GET /ready': { summary: 'Whether the node can do its work', answer: ready },
  'GET /metrics': {
    summary: 'All metrics as text for Prometheus',
    answer: prometheusText,
    type: 'text/plain',
  },
  'GET /blocks': { summary: 'Committed blocks from a height on', answer: blockPage },
  'GET /blocks/latest': { summary: 'The newest committed block', answer: block },
  'GET /blocks/:height': {
    summary: 'One block with its transactions, what became of each, and why it is final',
    answer: block,
  },
  'GET /genesis': { summary: 'The genesis of the chain, to check proofs with', answer: genesis },
  'GET /state/root': { summary: 'The root of the newest state', answer: stateRoot },
  'GET /state/*': { summary: 'One value of the state with its proof', answer: stateValue },
  'GET /validators': { summary: 'The committee', answer: validatorList },
  'GET /validators/:id': { summary: 'One validator, by id or name', answer: validator },
  'GET /anomalies': { summary: 'Detections and what became of them', answer: anomalyList },
  'GET /anomalies/:id': {
    summary: 'One detection with its content, its evidence and the policy that came of it',
    answer: anomalyDetail,
  },
  'GET /anomalies/:id/explanation': {
    summary: 'Why it was reported, in words, and its way from the first packet on',
    answer: incident,
  },
  'GET /anomalies/:id/traffic': {
    summary: 'What source and target sent and got around it, and what firewalls stopped',
    answer: traffic,
  },
  'POST /anomalies/:id/judge/:word': {
    summary: 'Says whether it was reported rightly; replaces what was said before',
    body: BODIES['POST /anomalies/:id/judge/:word'],
    answer: judgedAnomaly,
  },
  'GET /policies': { summary: 'Policies of the chain', answer: policyList },
  'GET /policies/:id': {
    summary: 'One policy with its rule, the answers of all agents, and its proof',
    answer: policyDetail,
  },
  'GET /policies/:id/trace': {
    summary: 'Why a policy was decided, in words, and its way into the firewalls',
    answer: incident,
  },
  'POST /policies/:id/remove': {
    summary: 'Takes a policy back, as `decisions delete` does',
    body: BODIES['POST /policies/:id/remove'],
    answer: orderOutcome,
  },
  'POST /policies/:id/extend': {
    summary: 'Orders the same again, from now on',
    body: BODIES['POST /policies/:id/extend'],
    answer: orderOutcome,
  },
  'POST /policies/:id/approve': {
    summary: 'Lets an agent of this node enforce what it holds back',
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
    summary: 'What each agent has answered to a policy, of this node or another',
    answer: policyAcks,
  },
  'GET /evidence': { summary: 'Evidence that the chain keeps', answer: evidenceList },
  'GET /evidence/:id': {
    summary: 'One piece of evidence with its content, and the proof that it is on the chain',
    answer: evidenceDetail,
  },
  'GET /ai/metrics': { summary: 'What each engine has judged, and its model', answer: aiMetrics },
  'GET /network/overview': {
    summary: 'Capture, validators and bus: what passes and what waits',
    answer: network,
  },
  'GET /enforcement': { summary: 'The agent of this node', answer: enforcement },
  'GET /consensus/overview': { summary: 'What the validators say', answer: consensus },
  'GET /dashboard/overview': { summary: 'All that a status page needs', answer: overview },
  'GET /dashboard/hour': { summary: 'Traffic and detections of the last hour', answer: hour },
  'GET /live': {
    summary: 'The overview again and again',
    answer: overview,
    type: 'text/event-stream',
  },
  'GET /runtime/tree': { summary: 'The supervision tree', answer: treeNode },
  'GET /runtime/actors': { summary: 'What each actor does and how long it takes', answer: actors },
  'POST /runtime/actors/:path/suspend': {
    summary: 'Stops an actor from taking steps; what comes waits',
    answer: done,
  },
  'POST /runtime/actors/:path/resume': {
    summary: 'Lets a suspended actor go on',
    answer: done,
  },
  'POST /runtime/actors/:path/restart': {
    summary: 'Closes an actor in order and starts it anew',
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
  'GET /session': { summary: 'Who one is, and how one can log in', answer: session },
  'POST /login': {
    summary: 'Begins a session, for which the answer sets a cookie',
    body: BODIES['POST /login'],
    answer: session,
  },
  'GET /login/oidc': {
    summary: 'Sends a browser to the provider at which one can log in',
    answer: redirection,
    type: 'text/plain',
  },
  'GET /login/oidc/callback': {
    summary: 'Where the provider sends it back to; begins a session',
    answer: redirection,
    type: 'text/plain',
  },
  'POST /logout': { summary: 'Ends the session', answer: session },
  'GET /audit': { summary: 'Who has changed something, or was refused', answer: auditLog },
  'GET /openapi.json': { summary: 'This description', answer: document },
  'GET /control/kill-switch': { summary: 'Whether agents of this node enforce', answer: brake },
  'PUT /control/kill-switch': {
    summary: 'Takes everything out of the firewalls for a time',
    body: BODIES['PUT /control/kill-switch'],
    answer: brake,
  },
  'DELETE /control/kill-switch': {
    summary: 'Lets the agents enforce again',
    answer: brake,
  },
} as const satisfies { readonly [operation: string]: Operation };

export type Operations = typeof OPERATIONS;
