/** The last hour at a glance: how much traffic there was, what was stopped of it, and when attacks were reported. */
import { lazy, Suspense, useMemo } from 'react';
import type { HourView } from '#actors/api/views.ts';
import { useHour } from '../node/queries.ts';
import { count, figure, span } from '../words/format.ts';
import { Answer } from './states.tsx';

/** Loaded lazily, so that the headline does not wait for the chart library. */
const Chart = lazy(async () => ({ default: (await import('./chart.tsx')).Chart }));

const sum = (values: readonly (number | null)[]): number =>
  values.reduce<number>((all, one) => all + (one ?? 0), 0);

const Drawn = ({ hour }: { hour: HourView }) => {
  const { fromMs, stepMs, packets, stopped, detections } = hour;
  const isStopped = sum(stopped) > 0;
  const lines = useMemo(
    () => [
      { label: 'packets a second', colour: '--passed', values: packets },
      ...(isStopped
        ? [{ label: 'stopped by the firewall, a second', colour: '--dropped', values: stopped }]
        : []),
      {
        label: `reports of attacks in ${span(stepMs)}, scale on the right`,
        colour: isStopped ? '--warn' : '--dropped',
        values: detections,
        isBar: true,
      },
    ],
    [packets, stopped, detections, isStopped, stepMs],
  );
  const most = Math.max(0, ...packets.map((one) => one ?? 0));
  const says =
    `At most ${figure(most)} packets a second in the last hour, ` +
    `and ${count(sum(detections), 'report')} of attacks.`;
  return (
    <Suspense fallback={<div className="chart" />}>
      <Chart fromMs={fromMs} stepMs={stepMs} lines={lines} says={says} />
    </Suspense>
  );
};

export const LastHour = () => {
  const hour = useHour();
  return (
    <section className="card" aria-labelledby="hour">
      <h2 id="hour">The last hour</h2>
      <Answer of={hour}>{(data) => <Drawn hour={data} />}</Answer>
    </section>
  );
};
