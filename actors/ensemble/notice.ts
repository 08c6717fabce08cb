/** Announces a report to the operator of this node, once the signer has given it an id. */
import { INCIDENT_TOPIC, type IncidentFields, shortId } from '#proto/incident-notice.ts';
import { headingOf } from '#proto/threats.ts';
import type { SystemEvent } from '#runtime/actor.ts';
import type { Answer } from './outbox.ts';

export const noticeOf = ({ id, firstId, report: { payload } }: Answer): SystemEvent => {
  const { type: threat, src_ip: source, dst_ip: target, severity, confidence } = payload;
  const about = { threat, source, target, severity, confidence };
  const fields: IncidentFields = { id, firstId, ...about, firstSeenMs: payload.first_seen_ms };
  const update = id === firstId ? '' : ` updates ${shortId(firstId)}:`;
  const text = `${shortId(id)}${update} ${headingOf(threat, source, target)}`;
  return { kind: 'notice', topic: INCIDENT_TOPIC, text, fields };
};
