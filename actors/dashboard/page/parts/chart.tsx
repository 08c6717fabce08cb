/** A line chart over time, with a text alternative for screen readers. */
import { useEffect, useRef } from 'react';
import uPlot from 'uplot';
import { clock } from './moment.tsx';

export type Line = {
  readonly label: string;
  /** A colour of the theme, e.g. --passed. */
  readonly colour: string;
  readonly values: readonly (number | null)[];
  /** Draws the series as bars, with a separate scale on the right. */
  readonly isBar?: boolean;
};

/** A moment that explains the lines, such as when a policy came into force. */
export type Mark = { readonly atMs: number; readonly label: string };

const NO_MARKS: readonly Mark[] = [];

type Props = {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly lines: readonly Line[];
  readonly marks?: readonly Mark[];
  /** What the chart says, in a sentence. */
  readonly says: string;
};

const HEIGHT = 170;

const colourOf = (name: string): string => {
  const probe = document.createElement('i');
  probe.style.color = `var(${name})`;
  document.body.append(probe);
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
};

const MINUTE_S = 60;

/** Formats the time axis in the user's time zone and locale, like all times on the page. */
const timesOf: uPlot.Axis.Values = (_, splits, __, ___, stepS) => {
  const nowMs = Date.now();
  const write = stepS < MINUTE_S ? clock.second : clock.short;
  return splits.map((second) => write(second * 1000, nowMs));
};

/** The width reserved for a mark's label. */
const WORDS_PX = 90;

/** Draws the marks. If there is room, the first label goes to the left of its line and the others go to the right. */
const markIn =
  (marks: readonly Mark[], colour: string, ground: string) =>
  ({ ctx, bbox, valToPos }: uPlot): void => {
    ctx.save();
    ctx.strokeStyle = colour;
    ctx.fillStyle = colour;
    ctx.font = `${12 * devicePixelRatio}px system-ui`;
    const placed = marks
      .map(({ atMs, label }) => ({ x: valToPos(atMs / 1000, 'x', true), label }))
      .filter(({ x }) => x >= bbox.left && x <= bbox.left + bbox.width);
    for (const { x } of placed) {
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
    }
    ctx.strokeStyle = ground;
    ctx.lineWidth = 4 * devicePixelRatio;
    ctx.lineJoin = 'round';
    for (const [k, { x, label }] of placed.entries()) {
      const words = WORDS_PX * devicePixelRatio;
      const isFirst = k === 0 && placed.length > 1 && x - bbox.left > words;
      const isLate = isFirst || x + words > bbox.left + bbox.width;
      ctx.textAlign = isLate ? 'right' : 'left';
      const room = 5 * devicePixelRatio;
      const y = bbox.top + (k + 1) * 14 * devicePixelRatio;
      const at = isLate ? x - room : x + room;
      ctx.strokeText(label, at, y);
      ctx.fillText(label, at, y);
    }
    ctx.restore();
  };

const optionsOf = (
  lines: readonly Line[],
  marks: readonly Mark[],
  width: number,
): uPlot.Options => {
  const [soft, line] = [colourOf('--soft'), colourOf('--line')];
  const grid = { stroke: line, width: 1 };
  const axis = { stroke: soft, grid, ticks: { show: false }, font: '12px system-ui' };
  const hasBars = lines.some(({ isBar }) => isBar);
  return {
    ...{ width, height: HEIGHT, legend: { show: false }, cursor: { show: false } },
    hooks: { draw: [markIn(marks, soft, colourOf('--raised'))] },
    scales: {
      x: { time: true },
      y: { range: (_, __, max) => [0, Math.max(1, max * 1.1)] },
      bars: { range: (_, __, max) => [0, Math.max(4, max * 3)] },
    },
    axes: [
      { ...axis, space: 90, size: 30, values: timesOf },
      { ...axis, size: 56 },
      ...(hasBars
        ? [{ ...axis, scale: 'bars', side: 1 as const, size: 36, grid: { show: false } }]
        : []),
    ],
    series: [
      {},
      ...lines.map(({ colour, isBar }) => {
        const stroke = colourOf(colour);
        const bars = { paths: uPlot.paths.bars!({ size: [0.7, 12] }), scale: 'bars' };
        return {
          stroke,
          fill: stroke,
          width: isBar ? 0 : 1,
          points: { show: false },
          ...(isBar && bars),
        };
      }),
    ],
  };
};

export const Chart = ({ fromMs, stepMs, lines, marks = NO_MARKS, says }: Props) => {
  const place = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const element = place.current!;
    const times = lines[0]!.values.map((_, k) => (fromMs + k * stepMs) / 1000);
    const data = [times, ...lines.map(({ values }) => values)] as uPlot.AlignedData;
    let plot: uPlot | undefined;
    const draw = (): void => {
      plot?.destroy();
      plot = new uPlot(optionsOf(lines, marks, element.clientWidth), data, element);
    };
    const sizes = new ResizeObserver(draw);
    sizes.observe(element);
    const theme = matchMedia('(prefers-color-scheme: dark)');
    theme.addEventListener('change', draw);
    return () => {
      sizes.disconnect();
      theme.removeEventListener('change', draw);
      plot?.destroy();
    };
  }, [fromMs, stepMs, lines, marks]);
  return (
    <>
      <div className="chart" ref={place} role="img" aria-label={says} />
      <p className="legend">
        {lines.map(({ label, colour }) => (
          <span key={label}>
            <i style={{ background: `var(${colour})` }} />
            {label}
          </span>
        ))}
      </p>
    </>
  );
};
