import { address, u32 } from '#runtime/actor.ts';

/**
 * Reads packets or flows from its source and sends them to `features`, in batches numbered by (epoch, seq). An epoch is one reading
 * from a durable position. A new epoch makes all downstream actors discard their state and start again. Each file of a source has its
 * own epoch, except that the files of one recording share one.
 */
export const telemetry = address('telemetry', {
  /**
   * From ensemble: every output batch of `features` in `epoch`, up to and including `seq`, is finished, and its anomalies are durably
   * published or dropped. This is a low-water mark, so numbers may be skipped or repeated.
   */
  processed: { epoch: u32, seq: u32 },
  /** From features: the input batch `seq` of `epoch` was forwarded as output batches up to `lastSeq`. */
  passed: { epoch: u32, seq: u32, lastSeq: u32 },
  /** From ensemble, at its start: begin again at the durable position, with a new epoch. */
  resume: {},
});
