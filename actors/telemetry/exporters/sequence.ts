/** What was lost on the way, by the sequence numbers of one domain: of packets, or of records. */

export type Sequence = {
  /** Number and count of the last packet; undefined where the next one proves nothing. */
  last: { readonly number: number; readonly count: number } | undefined;
  /** Numbers include the records of their own packet, as those of softflowd do, against RFC 7011. */
  isInclusive: boolean;
};
export const newSequence = (): Sequence => ({ last: undefined, isInclusive: false });

/** Further away than this it is no loss: the exporter began anew, or was silenced. */
const JUMP_MAX = 1_000_000;
/** What another packet overtook is not far behind. */
const OVERTAKEN_MAX = 64;

/**
 * How many are missing before the packet `number` with so many of them; `restarted` where it is far behind. `count`
 * undefined: not known.
 */
export const follow = (
  sequence: Sequence,
  number: number,
  count: number | undefined,
): number | 'restarted' => {
  const { last } = sequence;
  const next = count === undefined ? undefined : { number, count };
  if (last === undefined || count === undefined) {
    sequence.last = next;
    return 0;
  }
  // Numbers go round at 2^32.
  const step = (number - last.number) | 0;
  if (step === last.count) sequence.isInclusive = false;
  else if (step === count) sequence.isInclusive = true;
  const ahead = step - (sequence.isInclusive ? count : last.count);
  // A packet with templates alone has the same number as the next one.
  if (step <= 0 && step >= -OVERTAKEN_MAX && step !== last.count) return 0;
  sequence.last = next;
  if (step < 0) return 'restarted';
  // A step may be short: softflowd does not count its records of options.
  return ahead > JUMP_MAX ? 0 : Math.max(0, ahead);
};
