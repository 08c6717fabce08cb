/** Returns the bytes that it gets. `near` passes them on to `far` first, as a tell, a delivery and a question. */
import { crc32 } from 'node:zlib';
import {
  address,
  at,
  blob,
  defineActor,
  delivery,
  list,
  question,
  shared,
  u32,
} from '#runtime/library.ts';

const fields = { n: u32, whole: blob, view: shared, parts: list(blob) };
export const mirror = address('mirror', {
  note: fields,
  job: delivery(fields),
  /** The first time, its receiver takes it without confirming, and crashes in a later step. */
  trap: delivery(fields),
  reflect: question(fields, fields),
  relay: question(fields, fields),
});
export const [near, far] = [at(mirror, '.near'), at(mirror, '.far')];

type Fields = { whole: Uint8Array; view: Uint8Array; parts: readonly Uint8Array[] };
export const sumsOf = ({ whole, view, parts }: Fields): number[] =>
  [whole, view, ...parts].map((bytes) => crc32(bytes));

const sprung = new Set<number>();

export default defineActor({
  self: mirror,
  sends: [far],
  core: {
    init: () => null,
    // biome-ignore lint/suspicious/noExplicitAny: the outcomes of its own calls need no types here
    step: (_, { kind, replyTo, delivery: job, result, ...given }: any, fx) => {
      if (kind === 'delivered') return;
      if (kind === 'reflect') return fx.reply(replyTo, given);
      if (kind === 'reflected') return fx.reply(given.asker, result.value);
      if (kind === 'relay') {
        fx.tell(far, { kind: 'note', ...given });
        fx.deliver(far, { kind: 'job', ...given }, given.n, { kind: 'delivered' });
        const resume = { kind: 'reflected', asker: replyTo };
        return fx.ask(far, { kind: 'reflect', ...given }, resume, Number.POSITIVE_INFINITY);
      }
      if (kind === 'fall') throw new Error('trapped');
      if (kind === 'trap' && !sprung.has(given.n)) {
        sprung.add(given.n);
        return fx.after(0, { kind: 'fall' });
      }
      fx.log('info', kind, { n: given.n, sums: sumsOf(given) });
      if (job !== undefined) fx.confirm(job);
    },
  },
});
