import type { Lane, TimelineData } from '../page/timeline.ts';
import type { Band, Layout } from './layout.ts';
import { lowerBound, type Operations } from './operations.ts';
import type { Painter } from './painter.ts';
import { type Span, ticksOf } from './span.ts';
import { ticksAcross } from './time-axis.ts';

/**
 * This file draws the HTML report's charts without a chart library, because they must share one time axis
 * with the rest of the timeline, which shows each replica's roles and messages. Chart libraries give each
 * chart its own axis, canvas and cursor.
 */

const LATENCIES_MS = { least: 0.1, most: 10_000 };
/** The height reserved for the title above each chart, in pixels. */
const TITLE_HEIGHT = 18;
/** The width reserved for the title of the latency chart, in pixels. */
const TITLE_WIDTH = 64;
const GRID = [
  [1, '1 ms'],
  [10, '10 ms'],
  [100, '100 ms'],
  [1000, '1 s'],
] as const;

/** Returns the y coordinate of a latency on the logarithmic scale of the latency chart. */
export function latencyAt({ latencies: { top, height } }: Layout, ms: number): number {
  const { least, most } = LATENCIES_MS;
  const share = Math.log(Math.min(most, Math.max(least, ms)) / least) / Math.log(most / least);
  return top + height - 4 - share * (height - TITLE_HEIGHT - 4);
}

export function drawLatencies(painter: Painter, operations: Operations, layout: Layout): void {
  const band = layout.latencies;
  const y = (ms: number): number => latencyAt(layout, ms);
  painter.box(0, band.top, painter.width, band.height, 'field');
  for (const [ms] of GRID) painter.line([0, y(ms)], [painter.width, y(ms)], 'line');
  const { from, to } = operations.calledIn(painter.span);
  // Acknowledged operations are numerous, so those that fall on the same pixel are rendered only once.
  const drawn = new Uint8Array((Math.ceil(painter.width) + 1) * band.height);
  painter.context.fillStyle = painter.colour('leader');
  for (let at = from; at < to; at += 1) {
    if (operations.outcomes[at] !== 'o') continue;
    const left = Math.round(painter.x(operations.calledMs[at] ?? 0));
    const top = Math.round(y(operations.tookMs[at] ?? 0));
    const position = left * band.height + top - band.top;
    if (drawn[position] === 1) continue;
    drawn[position] = 1;
    painter.context.fillRect(left - 1, top - 1, 3, 3);
  }
  for (let at = from; at < to; at += 1) {
    const outcome = operations.outcomes[at];
    if (outcome === 'o') continue;
    const x = painter.x(operations.calledMs[at] ?? 0);
    const top = y(operations.tookMs[at] ?? 0);
    if (outcome === 'f') drawTriangle(painter, x, top);
    else painter.cross(x, top, 4);
  }
  for (const [ms, label] of GRID) {
    painter.box(painter.width - 48, y(ms) - 14, 48, 13, 'label');
    painter.text(label, painter.width - 46, y(ms) - 7, 60, 'faint');
  }
  painter.text('latencies', 4, band.top + 9, 200, 'faint');
}

function drawTriangle(painter: Painter, x: number, y: number): void {
  const { context } = painter;
  context.fillStyle = painter.colour('fault');
  context.beginPath();
  context.moveTo(x - 5, y + 4);
  context.lineTo(x + 5, y + 4);
  context.lineTo(x, y - 5);
  context.fill();
}

/** The minimum bin width of the throughput chart. A rate over a shorter time is mostly noise. */
const BIN_MIN_MS = 100;

/** Returns the width of the throughput chart's bins. Each begins at a multiple of it. */
export function binMsOf(span: Span): number {
  const [first, second] = ticksOf(span, 150);
  return Math.max(BIN_MIN_MS, (second?.atMs ?? 0) - (first?.atMs ?? 0));
}

export function drawThroughput(
  painter: Painter,
  { acknowledgedMs }: Operations,
  { throughput: band }: Layout,
  name: TimelineData['operationsName'],
): void {
  painter.box(0, band.top, painter.width, band.height, 'field');
  const { fromMs, toMs } = painter.span;
  const binMs = binMsOf(painter.span);
  const rates: { atMs: number; rate: number }[] = [];
  for (let atMs = Math.floor(fromMs / binMs) * binMs; atMs < toMs; atMs += binMs) {
    const count = lowerBound(acknowledgedMs, atMs + binMs) - lowerBound(acknowledgedMs, atMs);
    rates.push({ atMs, rate: (count * 1000) / binMs });
  }
  const most = rates.reduce((max, { rate }) => Math.max(max, rate), 1);
  for (const { atMs, rate } of rates) {
    const position = painter.visibleExtent(atMs, atMs + binMs);
    const height = (rate / most) * (band.height - TITLE_HEIGHT);
    if (position !== null)
      painter.box(position.x, band.top + band.height - height, position.width + 0.5, height, 'leader');
  }
  drawTitle(painter, band, `acknowledged ${name}, up to ${Math.round(most)} per second`);
}

/**
 * The line styles that distinguish the replicas in the chart of commit and applied indexes, in the order in
 * which the timeline lists the replicas.
 */
const LINES = [
  { name: 'solid', dash: [] },
  { name: 'dashed', dash: [7, 3] },
  { name: 'dotted', dash: [2, 3] },
  { name: 'dashes and dots', dash: [10, 3, 2, 3] },
  { name: 'short dashes', dash: [4, 4] },
  { name: 'long dashes', dash: [14, 4] },
] as const;

const lineOf = (at: number): (typeof LINES)[number] => LINES[at % LINES.length] ?? LINES[0];

export function drawIndexes(painter: Painter, { lanes }: TimelineData, { indexes: band }: Layout): void {
  if (band === null) return;
  painter.box(0, band.top, painter.width, band.height, 'field');
  const visible = lanes.map((lane) => visibleIndexes(lane, painter.span));
  const all = visible.flat().filter(({ atMs }) => atMs <= painter.span.toMs);
  const least = all.reduce((min, { applied }) => Math.min(min, applied), Number.POSITIVE_INFINITY);
  const most = all.reduce((max, { commit }) => Math.max(max, commit), 1);
  const y = (index: number): number =>
    band.top +
    band.height -
    4 -
    ((index - least) / Math.max(1, most - least)) * (band.height - TITLE_HEIGHT - 4);
  for (const [at, points] of visible.entries()) {
    const stepsOf = (index: 'applied' | 'commit') =>
      points.map((one) => ({ atMs: one.atMs, y: y(one[index]) }));
    drawSteps(painter, stepsOf('applied'), 'fault', lineOf(at).dash);
    drawSteps(painter, stepsOf('commit'), 'leader', lineOf(at).dash);
  }
  const lines = lanes.map(({ replica }, at) => `${replica} ${lineOf(at).name}`).join(', ');
  const text = all.length === 0 ? '' : `, ${least} to ${most}`;
  drawTitle(painter, band, `commit index (blue) and applied index (orange)${text}: ${lines}`);
}

function visibleIndexes({ indexes }: Lane, { fromMs, toMs }: Span): Lane['indexes'] {
  const first = indexes.findLastIndex(({ atMs }) => atMs <= fromMs);
  const end = indexes.findIndex(({ atMs }) => atMs > toMs);
  return indexes.slice(Math.max(0, first), end < 0 ? indexes.length : end + 1);
}

function drawSteps(
  painter: Painter,
  points: readonly { atMs: number; y: number }[],
  stroke: 'leader' | 'fault',
  dash: readonly number[],
): void {
  const { context } = painter;
  context.strokeStyle = painter.colour(stroke);
  context.lineWidth = 1.5;
  context.setLineDash([...dash]);
  context.beginPath();
  let before: number | null = null;
  for (const { atMs, y } of points) {
    // Render a step line: the index stays constant until the next point.
    if (before !== null) context.lineTo(painter.x(atMs), before);
    context.lineTo(painter.x(atMs), y);
    before = y;
  }
  if (before !== null) context.lineTo(painter.width, before);
  context.stroke();
  context.setLineDash([]);
}

export function drawOutage(
  painter: Painter,
  { outage }: TimelineData,
  { latencies, throughput }: Layout,
): void {
  const position = outage === null ? null : painter.visibleExtent(outage.fromMs, outage.toMs);
  if (outage === null || position === null) return;
  const { x, width } = position;
  const height = throughput.top + throughput.height - latencies.top;
  painter.hatch(x, latencies.top, width, height, 'bad', 28);
  painter.frame(x, latencies.top, width, height, 'bad');
  const text = `longest unavailable: ${((outage.toMs - outage.fromMs) / 1000).toFixed(3)} s`;
  const textWidth = painter.context.measureText(text).width;
  const textAt = Math.min(Math.max(TITLE_WIDTH, x + width + 6), painter.width - textWidth - 4);
  const y = latencies.top + 9;
  painter.box(textAt - 3, y - 8, textWidth + 6, 16, 'back');
  painter.text(text, textAt, y, textWidth + 1, 'bad');
}

export function drawGrid(painter: Painter, { axis }: Layout): void {
  for (const { atMs } of ticksAcross(painter.span, painter.width)) {
    const x = painter.x(atMs);
    painter.line([x, 0], [x, axis], 'line');
  }
}

function drawTitle(painter: Painter, { top }: Band, title: string): void {
  painter.text(title, 4, top + 8, painter.width - 10, 'faint');
}
