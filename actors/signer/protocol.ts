/**
 * Signs what the ensemble has decided and publishes it on the bus, at a limited rate. Nothing is
 * lost in a crash.
 */
import { address, atom, blob, bool, f64, optional, str, u32 } from '#runtime/actor.ts';

export const signer = address('signer', {
  /**
   * One incident from the ensemble. `payload` (proto/anomaly-payload.ts) and `evidence`
   * (proto/evidence-blob.ts) are canonical JSON. `entity` is the source IP, which becomes the key
   * on the bus. `severity` is 1..10, `confidence` 0..1. The signer answers with `published` when
   * the outcome is durable. A detection that is sent again is answered again.
   */
  detection: {
    epoch: u32,
    seq: u32,
    payload: blob,
    evidence: blob,
    entity: str,
    type: atom,
    severity: u32,
    confidence: f64,
    modelVersion: atom,
    /**
     * The source loses traffic while it is not read. While the signer is behind and has room, it then answers
     * `published` as soon as the detection is in its outbox, and again with the final outcome.
     */
    isLive: optional(bool),
  },
  /**
   * From the ensemble: the source has ended, and every detection has been sent. The ensemble sends
   * it again after the signer has restarted, as it does with detections that have no answer.
   */
  ended: { epoch: u32 },
});
