/** Reads the counters that the dashboard samples from the runtime's metrics. */
import type { Figure, Io } from '#runtime/actor.ts';
import type { DashboardConfig } from './config.ts';
import type { Commands, Counts, Self } from './core.ts';

/** The actor and the metrics behind each count. */
const COUNTED = {
  packets: { actor: 'telemetry', names: ['packets'] },
  stopped: { actor: 'enforcer', names: ['packets_drop', 'packets_reject', 'packets_rate_limit'] },
  detections: { actor: 'ensemble', names: ['stage_detections'] },
} as const satisfies { readonly [N in keyof Counts]: object };
const NAMES: readonly string[] = Object.values(COUNTED).flatMap(({ names }) => names);

/** Sums each count over all actors of its kind. */
export const countsIn = (figures: readonly Figure[]): Counts => {
  const sumOf = (of: { readonly actor: string; readonly names: readonly string[] }) => {
    const own = figures.filter(({ actor, name }) => actor === of.actor && of.names.includes(name));
    return own.length === 0 ? null : own.reduce((sum, { value }) => sum + value, 0);
  };
  const { packets, stopped, detections } = COUNTED;
  return { packets: sumOf(packets), stopped: sumOf(stopped), detections: sumOf(detections) };
};

export const io: Io<DashboardConfig, Self, Commands> = (_config, port) => ({
  close: () => {}, // A count only reads, so a stop need not wait for it.
  commands: {
    count: async () => {
      try {
        const counts = countsIn(await port.system.figures(NAMES));
        port.deliver({ kind: 'counted', counts });
      } catch (fault) {
        // The system was busy for longer than its deadline: this step stays unknown.
        port.log('debug', 'the figures of this step are missing', { fault: String(fault) });
      }
    },
  },
});
