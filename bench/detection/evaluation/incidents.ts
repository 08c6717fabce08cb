/** Incidents as a user sees them: who is accused of what, and what a firewall would do. */
import { crypto } from '#native/crypto.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { defaultNeverBlock, defaultParameters } from '#proto/genesis.ts';
import { derivePolicy } from '#proto/policy-derivation.ts';
import { checkGuardrails, guardrailLimits } from '#proto/policy-guardrails.ts';
import type { Threat } from '#proto/threats.ts';
import type { Told } from '../chain.ts';

export type Action = 'drop' | 'rate_limit' | 'none';

export type Incident = {
  readonly threat: Threat;
  /** Empty if there are many sources. */
  readonly source: string;
  readonly target: string;
  readonly confidence: number;
  /** An attacker could have chosen the source address. */
  readonly spoofable: boolean;
  /** The strictest action that validators derive from its reports, with default parameters. */
  readonly action: Action;
  /** Seconds of traffic from the first packet to the first report. Long gaps do not count. */
  readonly firstAlertS: number;
};

export type Ends = Pick<Incident, 'source' | 'target'>;

/** An incident with the period that it covers, in milliseconds of capture time. */
export type Sighted = Incident & {
  readonly fromMs: number;
  readonly toMs: number;
  /** The capture time read up to when the incident was first reported, in microseconds. */
  readonly alertUs: number;
  /** The other addresses that later reports gave. A scan that moves on to a second host is then reported without a target. */
  readonly later?: readonly Ends[];
};

const LIMITS = guardrailLimits(defaultParameters, defaultNeverBlock);
const NOTHING_ELSE = { activePolicies: 0, policiesLastMinute: 0 };
const HARDNESS: readonly Action[] = ['none', 'rate_limit', 'drop'];

export const actionOf = (id: string, payload: AnomalyPayload): Action => {
  const rule = derivePolicy({ id, payload }, defaultParameters, 0, crypto);
  if (!rule.ok) return 'none';
  const { spoofable } = payload;
  const allowed = checkGuardrails(rule.value, LIMITS, { ...NOTHING_ELSE, spoofable });
  return allowed.ok ? (rule.value.action as Action) : 'none';
};

const harder = (a: Action, b: Action): Action =>
  HARDNESS.indexOf(a) >= HARDNESS.indexOf(b) ? a : b;

const seconds = (us: number): number => Math.max(0, Math.round(us / 1000) / 1000);

/**
 * Groups reports into incidents. Follow-up reports can only escalate or extend an incident.
 * `watchedUs` gives, for each report, the duration of traffic observed by then.
 */
export const incidentsOf = (
  told: readonly Told[],
  watchedUs: readonly number[],
): readonly Sighted[] => {
  const byId = new Map<string, Sighted>();
  for (const [k, { id, payload, readUs }] of told.entries()) {
    const first = payload.previous === '' ? id : payload.previous;
    const known = byId.get(first);
    const action = actionOf(id, payload);
    const { type, src_ip, dst_ip, confidence, spoofable } = payload;
    if (known === undefined) {
      byId.set(first, {
        ...{ threat: type, source: src_ip, target: dst_ip, confidence, spoofable, action },
        firstAlertS: seconds(watchedUs[k]!),
        ...{ fromMs: payload.first_seen_ms, toMs: payload.last_seen_ms, alertUs: readUs },
      });
      continue;
    }
    const { later = [] } = known;
    const isNew = ![known, ...later].some((one) => one.source === src_ip && one.target === dst_ip);
    byId.set(first, {
      ...known,
      ...(isNew && { later: [...later, { source: src_ip, target: dst_ip }] }),
      action: harder(known.action, action),
      confidence: Math.max(known.confidence, confidence),
      spoofable: known.spoofable && spoofable,
      toMs: Math.max(known.toMs, payload.last_seen_ms),
    });
  }
  return [...byId.values()];
};
