/** The values of the state that a list shows, all from one version. */
import { damagedValue, executorOf, outOfReach, tooManyWait } from './chain.ts';
import { type Answers, type Context, type Outcome, refuse, silent, want } from './composer.ts';

/**
 * How many values are asked for at a time. Queries wait in line for the executor (pace.ts), so those of a whole page would keep other
 * requests waiting, and the last ones would miss their deadline.
 */
const READS_MAX = 16;

type Listing = {
  readonly height: number;
  readonly values?: readonly { readonly key: string; readonly value: Uint8Array }[] | undefined;
};
type Values = { readonly kind: 'values'; readonly values: ReadonlyMap<string, Uint8Array> };

/**
 * The values normally come with the listing. Those that had no room in it, or that an executor of an older release has left out, are
 * asked for singly. Returns an `Outcome` if such a query is needed first or has failed.
 */
export const listedValues = (
  keys: readonly string[],
  { height, values: given = [] }: Listing,
  { states }: Answers,
  c: Context,
): Values | Outcome => {
  const values = new Map(given.map(({ key, value }) => [key, value]));
  for (const [key, answer] of states) {
    if (!answer.ok) return silent(executorOf(c), answer.error, c);
    if (answer.value.damaged) return refuse('unavailable', damagedValue(key, c));
    if (answer.value.busy) return tooManyWait(c);
    if (outOfReach(answer.value.root)) {
      return refuse('unavailable', `the state after block ${height} is not kept any more`);
    }
    if (answer.value.found) values.set(key, answer.value.value);
  }
  const unseen = keys.filter((key) => !values.has(key) && !states.has(key));
  if (unseen.length === 0) return { kind: 'values', values };
  return want(
    ...unseen.slice(0, READS_MAX).map((key) => ({ part: 'state', key, height }) as const),
  );
};
