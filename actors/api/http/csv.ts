/** Formats lists as CSV (RFC 4180). Text from traffic, peers and users is escaped so that it cannot become a formula. Pure. */
import type { AnomalyList, PolicyList, View } from '../views.ts';

type Cell = string | number | boolean;
type Columns<T> = { readonly [name: string]: (row: T) => Cell };

const timeOf = (ms: number): string => (ms === 0 ? '' : new Date(ms).toISOString());

const ANOMALIES: Columns<AnomalyList['anomalies'][number]> = {
  detected: ({ detectedAtMs }) => timeOf(detectedAtMs),
  type: ({ type }) => type,
  severity: ({ severity }) => severity,
  confidence: ({ confidence }) => confidence,
  source: ({ srcIp }) => srcIp,
  target: ({ dstIp }) => dstIp,
  state: ({ state }) => state,
  height: ({ height }) => height,
  detector: ({ source }) => source,
  judgement: ({ judgement }) => judgement?.word ?? '',
  judged_by: ({ judgement }) => judgement?.by ?? '',
  judgement_reason: ({ judgement }) => judgement?.reason ?? '',
  id: ({ id }) => id,
};

const POLICIES: Columns<PolicyList['policies'][number]> = {
  committed: ({ committedMs }) => timeOf(committedMs),
  expires: ({ expiresMs }) => timeOf(expiresMs),
  action: ({ action }) => action,
  targets: ({ targets }) => targets.join(' '),
  active: ({ active }) => active,
  status: ({ status }) => status,
  offence: ({ offence }) => offence,
  agent: ({ enforcement }) => enforcement?.status ?? '',
  agent_reason: ({ enforcement }) => enforcement?.reason ?? '',
  anomaly: ({ anomaly }) => anomaly,
  id: ({ id }) => id,
  direction: ({ direction }) => direction ?? '',
  ports: ({ ports }) => ports.join(' '),
  protocols: ({ protocols }) => protocols.join(' '),
};

/** A spreadsheet evaluates text that begins like this as a formula. */
const FORMULA = /^[\s\0]*[=+\-@|%]|^[\t\r]/;

const cellOf = (value: Cell): string => {
  if (typeof value !== 'string') return String(value);
  const text = FORMULA.test(value) ? `'${value}` : value;
  return /[",\r\n]/.test(text) || text !== value ? `"${text.replaceAll('"', '""')}"` : text;
};

const tableOf = <T>(rows: readonly T[], columns: Columns<T>): string =>
  [Object.keys(columns), ...rows.map((row) => Object.values(columns).map((of) => of(row)))]
    .map((cells) => `${cells.map(cellOf).join(',')}\r\n`)
    .join('');

/** Returns undefined unless the view is a list of anomalies or policies. */
export const csvOf = (view: View): string | undefined => {
  if ('anomalies' in view) return tableOf(view.anomalies, ANOMALIES);
  return 'policies' in view && 'activeInState' in view
    ? tableOf(view.policies, POLICIES)
    : undefined;
};

/** A table has no place for `next`, so the header `Link` (RFC 8288) carries it. Returns undefined on the last page. */
export const linkOf = (view: View): string | undefined =>
  'next' in view && view.next !== null ? `<${view.next}&format=csv>; rel="next"` : undefined;
