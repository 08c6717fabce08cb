import { address, blob, bool, f64, optional, question, shared, str, u32 } from '#runtime/actor.ts';
import { form } from '../ensemble/protocol.ts';

/**
 * Turns packets (or finished flows) into feature vectors and windows, for the engines and the
 * ensemble.
 */
export const features = address('features', {
  /** `count` records of PACKET (proto/flow-batch.ts) in capture order. */
  packets: {
    epoch: u32,
    seq: u32,
    count: u32,
    packets: shared,
    form,
    /** `kind:base name` of what is read in this epoch, or the kind alone. */
    capture: str,
    /** The whole source existed before reading began, so nothing is late however long processing takes. */
    isRecorded: optional(bool),
    /** The file ends here: every open flow and window is finished. */
    flush: bool,
    /** Nothing comes after this. */
    end: bool,
    /** An interface has had no packet for some seconds, and none from before this capture time is still to come. */
    silentUntilUs: optional(f64),
  },
  /** `count` finished flows: Float32 count x 79, and as many records of FLOW. */
  rows: {
    epoch: u32,
    seq: u32,
    count: u32,
    vectors: shared,
    columns: shared,
    form,
    capture: str,
    isRecorded: optional(bool),
    /** The file ends here, or a stream has fallen silent after a whole second and may go on in this epoch. That second is closed. */
    flush: bool,
    end: bool,
  },
  /**
   * The traffic that `source` sent and `target` received in a span of capture time (Unix ms). An address of '' is skipped. The answer
   * is `Traffic` (windows/history.ts) as JSON.
   */
  traffic: question({ source: str, target: str, fromMs: f64, toMs: f64 }, { json: blob }),
});
