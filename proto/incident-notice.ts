/** What the ensemble tells its node about each report of an incident, for the log, the live view and the report of a run. */
import { z } from 'zod';

export const INCIDENT_TOPIC = 'incident';

/** Commands such as `explain` take a unique prefix of an id. */
export const shortId = (id: string): string => id.slice(0, 8);

export const incidentFields = z.object({
  id: z.string().describe('id of this detection'),
  firstId: z.string().describe('id of the first detection of the same incident'),
  threat: z.string(),
  source: z.string().describe('empty if there are many addresses, or if it is protected'),
  target: z.string().describe('empty if there are many addresses, or if it is protected'),
  severity: z.number(),
  confidence: z.number(),
  firstSeenMs: z.number().describe('capture time in Unix milliseconds'),
});

export type IncidentFields = z.output<typeof incidentFields>;
