/** Collects the incidents of a run for its report. */
import { INCIDENT_TOPIC, type IncidentFields, incidentFields } from '#proto/incident-notice.ts';
import type { RuntimeEvent } from '#runtime/events.ts';

/** A node may run for months, so only this many of the most severe incidents are listed. */
export const LISTED_MAX = 1000;

export type Incidents = {
  /** The newest report of each incident, the most severe first, then by time. */
  readonly listed: readonly IncidentFields[];
  /** How many less severe incidents are not listed. */
  readonly omitted: number;
};

export type IncidentList = {
  readonly hear: (event: RuntimeEvent) => void;
  readonly incidents: () => Incidents;
};

const mostSevereFirst = (a: IncidentFields, b: IncidentFields): number =>
  b.severity - a.severity || a.firstSeenMs - b.firstSeenMs;

/** An actor from another package may use the topic for notices of its own. */
const fieldsIn = (event: RuntimeEvent): IncidentFields | undefined => {
  if (event.kind !== 'signal' || event.event.kind !== 'notice') return undefined;
  const { topic, fields } = event.event;
  return topic === INCIDENT_TOPIC ? incidentFields.safeParse(fields).data : undefined;
};

export const incidentList = (): IncidentList => {
  let byFirstId = new Map<string, IncidentFields>();
  let total = 0;
  const mostSevere = (): IncidentFields[] =>
    [...byFirstId.values()].sort(mostSevereFirst).slice(0, LISTED_MAX);
  return {
    hear: (event) => {
      const one = fieldsIn(event);
      if (one === undefined) return;
      // After a crash a recording is read again, and the same reports come a second time.
      if (one.id === one.firstId && !byFirstId.has(one.id)) total += 1;
      byFirstId.set(one.firstId, one);
      if (byFirstId.size < 2 * LISTED_MAX) return;
      byFirstId = new Map(mostSevere().map((kept) => [kept.firstId, kept]));
    },
    incidents: () => {
      const listed = mostSevere();
      return { listed, omitted: Math.max(0, total - listed.length) };
    },
  };
};
