/** How readers other than validators check a detection on the bus. */
import { ok, type Result } from '../result.ts';
import type { AnomalyEvent } from './anomaly.ts';
import { type WireError, wireError } from './errors.ts';
import { TOPICS } from './topics.ts';
import { DETERMINISTIC_CHECKS, type VerificationContext, verifier } from './verification.ts';

/**
 * The committee's verdict tells whether a detection came in time. It says nothing of this copy, of which only the hash of the content
 * is signed: the validators may have committed another copy with the same id.
 */
const LEFT_TO_VALIDATORS = ['custody', 'timestamp'];
const verify = verifier(
  DETERMINISTIC_CHECKS.filter(({ name }) => !LEFT_TO_VALIDATORS.includes(name)),
);

/** The detection, if a detector has signed it and nobody has altered its content or its envelope. */
export const verifyDetection = (
  bytes: Uint8Array,
  { crypto, roleOf }: Pick<VerificationContext, 'crypto' | 'roleOf'>,
): Result<AnomalyEvent, WireError> => {
  const verified = verify(TOPICS.anomalies, bytes, {
    ...{ crypto, roleOf, nowMs: 0, detectorsMayPropose: false },
    ...{ nonceSeen: () => undefined, contentKnown: () => false },
  });
  if (!verified.ok) return verified;
  const { kind, message } = verified.value;
  return kind === 'anomaly' ? ok(message) : wireError('malformed', 'it is no detection');
};
