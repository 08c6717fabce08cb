/**
 * When an incident is reported. The first report comes when it has enough sightings. Later ones cite that, and come when the attack
 * needs another policy, or has become much larger or more severe.
 */
import { defaultParameters } from '#proto/genesis.ts';
import { isDenial } from '#proto/threats.ts';
import type { EnsembleConfig } from './config.ts';
import { countsOf } from './counts.ts';
import { hasDroppable, type Incident, type Sighting } from './incident.ts';
import { limitFor, type RateLimits } from './rate-limits.ts';

/** One step only means ten times the volume, which is reported as growth. Two mean a change, such as a successful exploit. */
const SEVERITY_RISE_MIN = 2;

const POLICY_CONFIDENCE_MIN = defaultParameters.minConfidencePpm / 1e6;

const isEstablished = (
  config: EnsembleConfig,
  incident: Incident,
  { subject }: Sighting,
): boolean => {
  const { threat, begins, flowSightings, windowSightings } = incident;
  if (subject.kind === 'flow') {
    return (isDenial(threat) ? begins.length : flowSightings) >= config.flowsMin[threat];
  }
  return threat !== 'anomaly' || windowSightings >= config.anomalyWindowsMin;
};

/** Whether the incident is reported with this sighting, which has been added to it. It then counts as reported. */
export const reports = (
  config: EnsembleConfig,
  limits: RateLimits,
  incident: Incident,
  sighting: Sighting,
): boolean => {
  const { subject, vote, vectors = [] } = sighting;
  const { tellings, lastMs, severity } = incident;
  if (tellings === 0 && !isEstablished(config, incident, sighting)) return false;
  const isDroppable = hasDroppable(incident);
  const isNewPolicy = tellings === 0 || (isDroppable && !incident.toldDroppable);
  const isOver = (sinceMs: number): boolean => lastMs - sinceMs >= config.repeatS * 1000;
  // A report of growth does not prolong a policy, so it must not put off the report that replaces the policy.
  const needsPolicy = isNewPolicy || isOver(incident.policyMs);
  if (needsPolicy) incident.policyMs = lastMs;
  // Under a lowered threshold, that report may be too weak for a policy. The detector does not know the genesis, so it sends both.
  if (isNewPolicy) incident.confidentMs = Number.NEGATIVE_INFINITY;
  const needsConfident = vote.confidence >= POLICY_CONFIDENCE_MIN && isOver(incident.confidentMs);
  if (needsConfident) incident.confidentMs = lastMs;
  const { packets } = countsOf(incident.counted);
  const isNews =
    needsPolicy ||
    needsConfident ||
    packets >= incident.toldPackets * config.growthFactor ||
    severity >= incident.toldSeverity + SEVERITY_RISE_MIN;
  if (isNews) {
    incident.toldPackets = Math.max(1, packets);
    incident.toldMs = lastMs;
    incident.toldSeverity = severity;
    incident.toldDroppable ||= isDroppable;
  }
  const isLimited = isDenial(vote.threat) && subject.target !== '' && !isDroppable;
  const wanted = isLimited ? limitFor(config, limits, subject, vectors) : undefined;
  if (!isNews && wanted?.isDue !== true) return false;
  incident.limit = wanted?.limit;
  incident.tellings += 1;
  return true;
};
