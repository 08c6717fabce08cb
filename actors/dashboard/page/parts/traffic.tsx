/** The traffic around an incident: what the attacker sent, what the target received, and when the policy took effect. */

import { useMemo } from 'react';
import { lookupTable } from '#proto/lookup-table.ts';
import type { Traffic } from '../node/answers.ts';
import { figure } from '../words/format.ts';
import type { Step } from '../words/way.ts';
import { Chart, type Line } from './chart.tsx';

const linesOf = ({ source, target, stopped }: Traffic): readonly Line[] => {
  const isStopped = stopped?.some((one) => (one ?? 0) > 0) === true;
  return [
    ...(target === null
      ? []
      : [{ label: `to ${target.address}`, colour: '--passed', values: target.packets }]),
    ...(source === null
      ? []
      : [{ label: `from ${source.address}`, colour: '--dropped', values: source.packets }]),
    ...(isStopped
      ? [{ label: 'stopped by the firewall, of all traffic', colour: '--warn', values: stopped }]
      : []),
  ];
};

/** The timeline steps that are marked in the chart. */
const MARKED = lookupTable<string>({ seen: 'first packet', applied: 'answer' });

const most = (values: readonly (number | null)[]): number =>
  Math.max(0, ...values.map((one) => one ?? 0));

export const TrafficAround = ({ traffic, way }: { traffic: Traffic; way: readonly Step[] }) => {
  const { fromMs, stepMs } = traffic;
  const lines = useMemo(() => linesOf(traffic), [traffic]);
  const times = way.map(({ key, atMs = 0 }) => `${key} ${atMs}`).join();
  // biome-ignore lint/correctness/useExhaustiveDependencies: the way is made anew with every frame
  const marks = useMemo(
    () =>
      way.flatMap(({ key, atMs }) => {
        const label = MARKED[key];
        return label === undefined || atMs === undefined ? [] : [{ atMs, label }];
      }),
    [times],
  );
  const says = lines.map(({ label, values }) => `${label} at most ${figure(most(values))}`);
  return (
    <section className="card" aria-labelledby="traffic">
      <h2 id="traffic">Packets a second around it</h2>
      {lines.some(({ values }) => most(values) > 0) ? (
        <Chart
          {...{ fromMs, stepMs, lines, marks }}
          says={`Packets a second: ${says.join(', ')}.`}
        />
      ) : (
        <p className="soft">
          This node has kept nothing of that traffic: it remembers the busiest addresses for an
          hour, and forgets them when its detector restarts.
        </p>
      )}
    </section>
  );
};
