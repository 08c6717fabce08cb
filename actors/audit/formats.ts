/** Formats entries for log collectors. */
import { isIP } from 'node:net';
import { unreachable } from '#proto/result.ts';
import type { Sealed } from './entry.ts';

export const FORMATS = ['jsonl', 'ecs', 'ocsf'] as const;
export type Format = (typeof FORMATS)[number];

const textOf = ({ who, action, target, outcome, reason }: Sealed): string =>
  [who, action, target, outcome].filter((word) => word !== '').join(' ') +
  (reason === '' ? '' : `: ${reason}`);

/** Elastic Common Schema 8. */
const ecs = (entry: Sealed): object => {
  const { seq, at, node, who, role, via, from, action, target, outcome, reason, request } = entry;
  return {
    '@timestamp': at,
    ecs: { version: '8.17.0' },
    message: textOf(entry),
    event: {
      ...{ kind: 'event', category: ['configuration'], module: 'cybermesh' },
      ...{ type: [outcome === 'refused' ? 'access' : 'change'], dataset: 'cybermesh.audit' },
      ...{ action, outcome: outcome === 'done' ? 'success' : 'failure', reason },
      ...{ provider: via, sequence: seq, id: `${node}/${seq}` },
    },
    user: { name: who, roles: role === '' ? [] : [role] },
    ...(from === '' ? {} : { source: { address: from, ...(isIP(from) > 0 && { ip: from }) } }),
    ...(request === '' ? {} : { http: { request: { id: request } } }),
    service: { name: 'cybermesh', type: 'cybermesh', node: { name: node } },
    labels: { target, outcome },
  };
};

const [CREATE, READ, UPDATE, DELETE, OTHER] = [1, 2, 3, 4, 99];
/** The OCSF activity for each HTTP method or command verb. */
const ACTIVITIES: readonly (readonly [RegExp, number])[] = [
  [/^POST |\badd$/, CREATE],
  [/^(?:GET|HEAD) /, READ],
  [/^(?:PUT|PATCH) /, UPDATE],
  [/^DELETE |\b(?:delete|remove)$/, DELETE],
];

/** Open Cybersecurity Schema Framework 1.3, class API Activity. */
const ocsf = (entry: Sealed): object => {
  const { seq, at, node, who, role, from, action, target, outcome, reason, request } = entry;
  const activity = ACTIVITIES.find(([pattern]) => pattern.test(action))?.[1] ?? OTHER;
  const product = { name: 'CyberMesh', vendor_name: 'CyberMesh' };
  return {
    ...{ category_uid: 6, class_uid: 6003, activity_id: activity, type_uid: 600_300 + activity },
    ...{ time: Date.parse(at), severity_id: outcome === 'done' ? 1 : 2 },
    ...{ status_id: outcome === 'done' ? 1 : 2, status: outcome, status_detail: reason },
    message: textOf(entry),
    metadata: {
      version: '1.3.0',
      product,
      sequence: seq,
      uid: `${node}/${seq}`,
      log_name: 'audit',
    },
    actor: { user: { name: who, ...(role === '' ? {} : { groups: [{ name: role }] }) } },
    api: { operation: action, service: { name: node }, request: { uid: request } },
    src_endpoint: isIP(from) > 0 ? { ip: from } : { name: from === '' ? node : from },
    resources: target === '' ? [] : [{ name: target }],
  };
};

/** Formats an entry as one line. */
export const formatted = (entry: Sealed, format: Format): string => {
  switch (format) {
    case 'jsonl':
      return JSON.stringify(entry);
    case 'ecs':
      return JSON.stringify(ecs(entry));
    case 'ocsf':
      return JSON.stringify(ocsf(entry));
    default:
      return unreachable(format);
  }
};
