import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Election, Point } from '../protocol.ts';
import { formatCompact, formatRate, formatTime } from './numbers.ts';

interface Props {
  readonly title: string;
  readonly unit?: string;
  /** The series differ in their dashes as well as in their colours. */
  readonly series: readonly { readonly name: string; readonly label?: string; readonly colour: string }[];
  readonly points: readonly Point[];
  readonly elections?: readonly Election[];
  readonly height?: number;
}

const DASHES = [[], [6, 4], [2, 3]];
/** A hidden page may be woken only once a minute. A longer pause means that no page was open, and interrupts the lines. */
const GAP_MS = 90_000;
const SPAN_SECONDS_MIN = 60;
const FONT = '11px system-ui, sans-serif';

export function Chart(props: Props) {
  const { title, unit = '', series, points } = props;
  const box = useRef<HTMLDivElement>(null);
  const [plot, latest] = [useRef<uPlot | null>(null), useRef(props)];
  const [pointedMs, setPointedMs] = useState<number | null>(null);
  latest.current = props;
  useLayoutEffect(() => {
    const element = box.current as HTMLDivElement;
    const chart = new uPlot(
      optionsOf(element.clientWidth, () => latest.current, setPointedMs),
      dataOf(props),
      element,
    );
    const resizing = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: chart.height }),
    );
    resizing.observe(element);
    plot.current = chart;
    return () => {
      resizing.disconnect();
      chart.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(dataOf(props)), [points]);
  const pointed = points.find(({ dateMs }) => dateMs === pointedMs);
  const { values = {} } = pointed ?? points.at(-1) ?? {};
  return (
    <figure class="chart">
      <figcaption>
        <span class="heading">
          {title}
          {pointed && <span class="faint">{formatTime(pointed.dateMs)}</span>}
        </span>
        {series.map(({ name, label, colour }, at) => (
          <span key={name} class="reading">
            {label && (
              <svg viewBox="0 0 16 2" aria-hidden="true" style={{ stroke: `var(--${colour})` }}>
                <path d="M0 1h16" stroke-width="2" stroke-dasharray={DASHES[at]?.join(' ')} />
              </svg>
            )}
            <b>{values[name] === undefined ? 'n/a' : formatRate(values[name])}</b>
            {[values[name] !== undefined && unit, label].filter(Boolean).join(' ')}
          </span>
        ))}
      </figcaption>
      <div ref={box} aria-hidden="true" />
    </figure>
  );
}

const colourOf = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

function dataOf({ points, series }: Props): uPlot.AlignedData {
  const all = points.flatMap((point, at): Point[] => {
    const pauseMs = point.dateMs - (points[at - 1] ?? point).dateMs;
    // A long history has fewer points, so its pauses are longer.
    const isGap = pauseMs > Math.max(GAP_MS, (point.dateMs - (points[0] ?? point).dateMs) / 50);
    return isGap ? [{ dateMs: point.dateMs - 1, values: {} }, point] : [point];
  });
  return [
    all.map(({ dateMs }) => dateMs / 1000),
    ...series.map(({ name }) => all.map(({ values }) => values[name] ?? null)),
  ];
}

function optionsOf(
  width: number,
  current: () => Props,
  onPoint: (dateMs: number | null) => void,
): uPlot.Options {
  const { series, height = 130 } = current();
  const axis = { font: FONT, stroke: () => colourOf('faint'), ticks: { show: false }, gap: 4 };
  const timeOf = (seconds: number, step: number): string =>
    formatTime(seconds * 1000).slice(0, step < 60 ? 8 : 5);
  return {
    ...{ width, height, padding: [14, 22, 0, 0], legend: { show: false } },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: ({ data: [times] }) => rangeOf(times[0] ?? 0, times[times.length - 1] ?? 0) },
      y: { range: (_, __, max) => [0, Math.max(1, (max ?? 0) * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        gap: 8,
        space: 80,
        grid: { show: false },
        values: (_, all, __, ___, step) => all.map((one) => timeOf(one, step)),
      },
      {
        ...axis,
        size: 40,
        space: 26,
        grid: { stroke: () => colourOf('rule'), width: 1 },
        values: (_, all) => all.map(formatCompact),
      },
    ],
    series: [
      {},
      ...series.map(({ colour }, at) => ({
        stroke: () => colourOf(colour),
        ...(at === 0 && { fill: () => `${colourOf(colour)}22` }),
        dash: (DASHES[at] ?? []).map((length) => length * devicePixelRatio),
        width: 1.75,
        points: { show: false },
      })),
    ],
    hooks: {
      draw: [(chart) => drawElections(chart, current().elections ?? [])],
      setCursor: [
        ({ cursor: { idx }, data: [times] }) =>
          onPoint(typeof idx === 'number' ? Math.round((times[idx] ?? 0) * 1000) : null),
      ],
    },
  };
}

const rangeOf = (first: number, last: number): [number, number] => [
  Math.min(first, last - SPAN_SECONDS_MIN),
  last,
];

function drawElections(chart: uPlot, elections: readonly Election[]): void {
  const { ctx, bbox } = chart;
  const size = 4 * devicePixelRatio;
  ctx.save();
  ctx.strokeStyle = ctx.fillStyle = colourOf('warm');
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([]);
  for (const { dateMs } of elections) {
    const x = chart.valToPos(dateMs / 1000, 'x', true);
    ctx.stroke(new Path2D(`M${x} ${bbox.top}v${bbox.height}`));
    ctx.fill(new Path2D(`M${x} ${bbox.top}l${size} ${-size}l${-size} ${-size}l${-size} ${size}z`));
  }
  ctx.restore();
}
