/**
 * The ceiling on the confidence of incidents that legitimate clients cause too. A score grows with the count behind it, but a partner
 * that sends ten times the limit is no more hostile than one that sends three times. The ceiling changes only what a report claims: the
 * engines' score still decides whether there is one.
 */
import { ACCUSERS_MIN, accusersOf, type Incident, isHarmlessRise, sourceOf } from './incident.ts';
import type { Subject } from './subjects.ts';
import { ACCUSES_FROM, statisticOf, type Voice, type Vote } from './vote.ts';

/** It is below the usual confidence of a flood that two engines confirm, and enough for a policy under the default genesis. */
export const CEILING = 0.75;

/** The statistics that count a client's ordinary work, such as lookups, uploads and throttled downloads. */
const WORK_STATISTICS: ReadonlySet<string> = new Set([
  ...['requests', 'splitRequests', 'pages', 'homeRequests'],
  ...['webConnections', 'splitWebConnections', 'stalls', 'splitStalls'],
]);

const seesOnlyWork = ({ engine, reasons }: Voice, subject: Subject): boolean =>
  engine === 'rules'
    ? reasons.length > 0 && reasons.every((reason) => WORK_STATISTICS.has(statisticOf(reason)))
    : isHarmlessRise(engine, subject);

const mayBeBusyClient = (incident: Incident, subject: Subject, { voices }: Vote): boolean =>
  accusersOf(incident, sourceOf(incident)).length < ACCUSERS_MIN &&
  voices.every((voice) => voice.score < ACCUSES_FROM || seesOnlyWork(voice, subject));

/** Whether the report of this vote is limited to CEILING. The voices must have their reasons. */
export const isCapped = (incident: Incident, subject: Subject, vote: Vote): boolean => {
  if (vote.confidence <= CEILING) return false;
  if (vote.threat === 'brute_force') return subject.mayBeOutdated === true;
  return vote.threat === 'dos' && mayBeBusyClient(incident, subject, vote);
};
