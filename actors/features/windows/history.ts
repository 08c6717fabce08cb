/**
 * The traffic of the busiest addresses in the last hour, in steps of ten seconds of capture time. It is shown around an incident,
 * and not used for detection.
 */
import type { WindowSide } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { C, COARSE, COARSE_SECONDS, countIn, isHeld } from './counters.ts';
import type { Host } from './host.ts';
import type { HostTable } from './host-table.ts';

export const STEP_MS = COARSE_SECONDS * 1000;
const STEPS_MAX = 360;
/** The limit applies to sources and to destinations separately. */
const HOSTS_MAX = 512;

/** The hosts of one step, busiest first. Host k has its address at offset 16 * k and its counts at index k. */
type Busiest = {
  readonly addresses: Uint8Array;
  readonly packets: Float64Array;
  readonly flows: Float64Array;
  /** There were more addresses than are kept. */
  readonly isCut: boolean;
};
type Step = { readonly number: number } & { readonly [S in WindowSide]: Busiest };

/** Oldest first, as they were seen. */
export type History = Step[];

/** Greater than any index in a host table. */
const PLACES = 2 ** 16;

const busiestOf = ({ places, taken }: HostTable, number: number): Busiest => {
  const inStep = (host: Host, counter: number): number => countIn(host, COARSE, number, counter);
  // Each rank packs the packet count and the index into one number, so sorting needs no comparator. The lower index wins ties.
  const ranks = new Float64Array(taken.size);
  let found = 0;
  for (const place of taken) {
    const host = places[place]!;
    if (!isHeld(host, COARSE, number)) continue;
    ranks[found] = (inStep(host, C.packets) + 1) * PLACES - 1 - place;
    found += 1;
  }
  ranks.subarray(0, found).sort();
  const count = Math.min(found, HOSTS_MAX);
  const addresses = new Uint8Array(16 * count);
  const packets = new Float64Array(count);
  const flows = new Float64Array(count);
  for (let k = 0; k < count; k += 1) {
    const host = places[PLACES - 1 - (ranks[found - 1 - k]! % PLACES)]!;
    addresses.set(host.address, 16 * k);
    packets[k] = inStep(host, C.packets);
    flows[k] = inStep(host, C.flows);
  }
  return { addresses, packets, flows, isCut: count < found };
};

/** Stores the busiest hosts of the finished step that contains `second`. */
export const remember = (
  history: History,
  sources: HostTable,
  destinations: HostTable,
  second: number,
): void => {
  const number = Math.floor(second / COARSE_SECONDS);
  // The flush at the end of a file may have stored this step already.
  if (history.at(-1)?.number === number) history.pop();
  history.push({
    ...{ number, source: busiestOf(sources, number) },
    destination: busiestOf(destinations, number),
  });
  if (history.length > STEPS_MAX) history.shift();
};

const placeOf = ({ addresses, packets }: Busiest, address: Uint8Array): number => {
  for (let k = 0; k < packets.length; k += 1) {
    let i = 15;
    while (i >= 0 && addresses[16 * k + i] === address[i]) i -= 1;
    if (i < 0) return k;
  }
  return -1;
};

/** Rates per second; null if the step is unknown, or the address was not kept in it. */
type Rates = readonly (number | null)[];
export type Trail = { readonly packets: Rates; readonly flows: Rates };

const trailOf = (
  steps: readonly (Step | undefined)[],
  side: WindowSide,
  text: string,
): Trail | null => {
  const address = parseIp(text);
  if (address === undefined) return null;
  const places = steps.map((step) => (step === undefined ? -1 : placeOf(step[side], address)));
  const rates = (of: 'packets' | 'flows'): Rates =>
    steps.map((step, k) => {
      if (step === undefined) return null;
      const { isCut, [of]: counts } = step[side];
      const count = counts[places[k]!];
      return count === undefined ? (isCut ? null : 0) : count / COARSE_SECONDS;
    });
  return { packets: rates('packets'), flows: rates('flows') };
};

export type Traffic = {
  readonly stepMs: number;
  /** When the first step began, capture time, Unix ms. */
  readonly fromMs: number;
  /** The traffic that the source sent; null if no address was given. */
  readonly source: Trail | null;
  /** The traffic that the target received. */
  readonly target: Trail | null;
};

/** Returns at most the last hour of the requested span. An address of '' is skipped. */
export const trafficIn = (
  history: History,
  asked: {
    readonly source: string;
    readonly target: string;
    readonly fromMs: number;
    readonly toMs: number;
  },
): Traffic => {
  const last = Math.floor(asked.toMs / STEP_MS);
  const first = Math.max(Math.floor(asked.fromMs / STEP_MS), last - STEPS_MAX + 1);
  const byNumber = new Map(history.map((step) => [step.number, step]));
  const count = Math.max(0, last - first + 1);
  const steps = Array.from({ length: count }, (_, k) => byNumber.get(first + k));
  return {
    ...{ stepMs: STEP_MS, fromMs: first * STEP_MS },
    source: trailOf(steps, 'source', asked.source),
    target: trailOf(steps, 'destination', asked.target),
  };
};
