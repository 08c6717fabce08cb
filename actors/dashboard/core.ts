/** Keeps the figures of the last hour in memory, so that a page that is opened now shows what was before. */
import { unreachable } from '#proto/result.ts';
import type { Core, Effects, MessagesTo } from '#runtime/actor.ts';
import type { DashboardConfig } from './config.ts';
import type { dashboard } from './protocol.ts';

const HOUR_MS = 3_600_000;

/** Totals since the counting actor started; null if no actor counts them. */
export type Counts = {
  /** Packets that were captured. */
  readonly packets: number | null;
  /** Packets that the firewalls of this node have stopped. */
  readonly stopped: number | null;
  readonly detections: number | null;
};

/** One entry a step, oldest first; null where it is not known. */
export type Hour = {
  readonly stepMs: number;
  /** When the first step began, Unix ms. */
  readonly fromMs: number;
  /** Packets captured per second. */
  readonly packets: readonly (number | null)[];
  /** Packets stopped per second. */
  readonly stopped: readonly (number | null)[];
  /** Detections in the whole step. */
  readonly detections: readonly (number | null)[];
};

export type Self =
  | MessagesTo<typeof dashboard>
  | { readonly kind: 'look' }
  /** From the io: what is counted now. */
  | { readonly kind: 'counted'; readonly counts: Counts };

export type Commands = { count: Record<never, never> };

type Step = { readonly atMs: number } & Counts;

export type State = {
  readonly stepMs: number;
  last: Step | undefined;
  /** Rates and numbers of each step; `atMs` is its end. */
  readonly steps: Step[];
};

type Fx = Effects<Self, Commands>;

/** The increase of a counter; null if it is unknown, or if the counter fell because its actor restarted. */
const grown = (now: number | null, before: number | null): number | null =>
  now === null || before === null || now < before ? null : now - before;

const keep = (state: State, counts: Counts, atMs: number): void => {
  const { last, steps, stepMs } = state;
  state.last = { atMs, ...counts };
  if (last === undefined || atMs <= last.atMs) return;
  const seconds = (atMs - last.atMs) / 1000;
  const rate = (all: number | null): number | null => all && Math.round((all / seconds) * 10) / 10;
  const stepsMax = Math.floor(HOUR_MS / stepMs);
  // A step's index determines its time, so missed steps need placeholders.
  const missed = Math.min(Math.round((atMs - last.atMs) / stepMs) - 1, stepsMax);
  for (let k = missed; k > 0; k--) {
    steps.push({ atMs: atMs - k * stepMs, packets: null, stopped: null, detections: null });
  }
  steps.push({
    atMs,
    packets: rate(grown(counts.packets, last.packets)),
    stopped: rate(grown(counts.stopped, last.stopped)),
    detections: grown(counts.detections, last.detections),
  });
  steps.splice(0, steps.length - stepsMax);
};

const hourOf = ({ stepMs, steps }: State, atMs: number): Hour => ({
  stepMs,
  fromMs: (steps.at(-1)?.atMs ?? atMs) - steps.length * stepMs,
  packets: steps.map((one) => one.packets),
  stopped: steps.map((one) => one.stopped),
  detections: steps.map((one) => one.detections),
});

const encoder = new TextEncoder();

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  switch (message.kind) {
    case 'look':
      return fx.io('count', {});
    case 'counted':
      return keep(state, message.counts, atMs);
    case 'hour':
      return fx.reply(message.replyTo, {
        json: encoder.encode(JSON.stringify(hourOf(state, atMs))),
      });
    default:
      return unreachable(message);
  }
};

export const core: Core<DashboardConfig, State, Self, Commands> = {
  init: ({ stepMs }) => ({ stepMs, last: undefined, steps: [] }),
  start: ({ stepMs }, fx) => {
    fx.io('count', {});
    fx.every(stepMs, { kind: 'look' }, 'look');
  },
  step,
};
