import type { Drawing, Lane } from '../drawing.ts';
import type { Band, Layout } from './layout.ts';
import { firstFrom, type Operations } from './operations.ts';
import type { Paper } from './paper.ts';
import { ticksOf } from './span.ts';

/**
 * The charts are rendered without a library because they share one time axis with the replica lanes and
 * message arrows. Chart libraries give each chart its own axis, canvas and cursor.
 */

const LATENCIES_MS = { least: 0.1, most: 10_000 };
/** The height reserved for the title above each chart, in pixels. */
const TITLE = 18;
/** The width reserved for the title of the latency chart, in pixels. */
const TITLES = 64;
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
  return top + height - 4 - share * (height - TITLE - 4);
}

export function drawLatencies(paper: Paper, operations: Operations, layout: Layout): void {
  const band = layout.latencies;
  const y = (ms: number): number => latencyAt(layout, ms);
  paper.box(0, band.top, paper.width, band.height, 'field');
  for (const [ms] of GRID) paper.line([0, y(ms)], [paper.width, y(ms)], 'line');
  const { from, to } = operations.calledIn(paper.span);
  // Acknowledged operations are numerous, so those that fall on the same pixel are rendered only once.
  const drawn = new Uint8Array((Math.ceil(paper.width) + 1) * band.height);
  paper.brush.fillStyle = paper.colour('leader');
  for (let at = from; at < to; at += 1) {
    if (operations.outcomes[at] !== 'o') continue;
    const left = Math.round(paper.x(operations.calledMs[at] ?? 0));
    const top = Math.round(y(operations.tookMs[at] ?? 0));
    const place = left * band.height + top - band.top;
    if (drawn[place] === 1) continue;
    drawn[place] = 1;
    paper.brush.fillRect(left - 1, top - 1, 3, 3);
  }
  for (let at = from; at < to; at += 1) {
    const outcome = operations.outcomes[at];
    if (outcome === 'o') continue;
    const x = paper.x(operations.calledMs[at] ?? 0);
    drawUnserved(paper, outcome === 'f', x, y(operations.tookMs[at] ?? 0));
  }
  for (const [ms, label] of GRID) {
    paper.box(paper.width - 48, y(ms) - 14, 48, 13, 'label');
    paper.text(label, paper.width - 46, y(ms) - 7, 60, 'faint');
  }
  paper.text('latencies', 4, band.top + 9, 200, 'faint');
}

/** Renders a failed operation as a triangle, and one with unknown outcome as a cross. */
function drawUnserved(paper: Paper, failed: boolean, x: number, y: number): void {
  const { brush } = paper;
  if (failed) {
    brush.fillStyle = paper.colour('fault');
    brush.beginPath();
    brush.moveTo(x - 5, y + 4);
    brush.lineTo(x + 5, y + 4);
    brush.lineTo(x, y - 5);
    brush.fill();
    return;
  }
  paper.line([x - 4, y - 4], [x + 4, y + 4], 'bad', 2);
  paper.line([x - 4, y + 4], [x + 4, y - 4], 'bad', 2);
}

/** The minimum bin width of the throughput chart. A rate over a shorter time is mostly noise. */
const BIN_MIN_MS = 100;

export function drawThroughput(
  paper: Paper,
  { acknowledgedMs }: Operations,
  { throughput: band }: Layout,
): void {
  paper.box(0, band.top, paper.width, band.height, 'field');
  const { fromMs, toMs } = paper.span;
  const [first, second] = ticksOf(paper.span, 150);
  const binMs = Math.max(BIN_MIN_MS, (second?.atMs ?? 0) - (first?.atMs ?? 0));
  const rates: { atMs: number; rate: number }[] = [];
  for (let atMs = Math.floor(fromMs / binMs) * binMs; atMs < toMs; atMs += binMs) {
    const count = firstFrom(acknowledgedMs, atMs + binMs) - firstFrom(acknowledgedMs, atMs);
    rates.push({ atMs, rate: (count * 1000) / binMs });
  }
  const most = rates.reduce((max, { rate }) => Math.max(max, rate), 1);
  for (const { atMs, rate } of rates) {
    const place = paper.stretch(atMs, atMs + binMs);
    const height = (rate / most) * (band.height - TITLE);
    if (place !== null)
      paper.box(place.x, band.top + band.height - height, place.width + 0.5, height, 'leader');
  }
  paper.text(
    `acknowledged operations, up to ${Math.round(most)} per second`,
    4,
    band.top + 8,
    paper.width - 10,
    'faint',
  );
}

/** The line styles that distinguish the replicas, in lane order. */
const LINES = [
  { word: 'solid', dash: [] },
  { word: 'dashed', dash: [7, 3] },
  { word: 'dotted', dash: [2, 3] },
  { word: 'dashes and dots', dash: [10, 3, 2, 3] },
  { word: 'short dashes', dash: [4, 4] },
  { word: 'long dashes', dash: [14, 4] },
] as const;

const lineOf = (at: number): (typeof LINES)[number] => LINES[at % LINES.length] ?? LINES[0];

export function drawIndexes(paper: Paper, { lanes }: Drawing, { indexes: band }: Layout): void {
  paper.box(0, band.top, paper.width, band.height, 'field');
  if (lanes.every(({ indexes }) => indexes.length === 0)) {
    paper.text('commit indexes were not recorded in this run', 4, band.top + 8, paper.width, 'faint');
    return;
  }
  const seen = lanes.map((lane) => seenIndexes(lane, paper.span));
  const all = seen.flat().filter(({ atMs }) => atMs <= paper.span.toMs);
  const least = all.reduce((min, { applied }) => Math.min(min, applied), Number.POSITIVE_INFINITY);
  const most = all.reduce((max, { commit }) => Math.max(max, commit), 1);
  const y = (index: number): number =>
    band.top + band.height - 4 - ((index - least) / Math.max(1, most - least)) * (band.height - TITLE - 4);
  for (const [at, points] of seen.entries()) {
    const { dash } = lineOf(at);
    drawSteps(
      paper,
      points.map(({ atMs, applied }) => ({ atMs, y: y(applied) })),
      'fault',
      dash,
    );
    drawSteps(
      paper,
      points.map(({ atMs, commit }) => ({ atMs, y: y(commit) })),
      'leader',
      dash,
    );
  }
  const lines = lanes.map(({ replica }, at) => `${replica} ${lineOf(at).word}`).join(', ');
  const told = all.length === 0 ? '' : `, ${least} to ${most}`;
  paper.text(
    `commit index (blue) and applied index (orange)${told}: ${lines}`,
    4,
    band.top + 8,
    paper.width - 10,
    'faint',
  );
}

function seenIndexes({ indexes }: Lane, { fromMs, toMs }: { fromMs: number; toMs: number }): Lane['indexes'] {
  const first = indexes.findLastIndex(({ atMs }) => atMs <= fromMs);
  const end = indexes.findIndex(({ atMs }) => atMs > toMs);
  return indexes.slice(Math.max(0, first), end < 0 ? indexes.length : end + 1);
}

function drawSteps(
  paper: Paper,
  points: readonly { atMs: number; y: number }[],
  stroke: 'leader' | 'fault',
  dash: readonly number[],
): void {
  const { brush } = paper;
  brush.strokeStyle = paper.colour(stroke);
  brush.lineWidth = 1.5;
  brush.setLineDash([...dash]);
  brush.beginPath();
  let before: number | null = null;
  for (const { atMs, y } of points) {
    // Render a step line: the index stays constant until the next point.
    if (before !== null) brush.lineTo(paper.x(atMs), before);
    brush.lineTo(paper.x(atMs), y);
    before = y;
  }
  if (before !== null) brush.lineTo(paper.width, before);
  brush.stroke();
  brush.setLineDash([]);
}

export function drawOutage(paper: Paper, { outage }: Drawing, { latencies, throughput }: Layout): void {
  const place = outage === null ? null : paper.stretch(outage.fromMs, outage.toMs);
  if (outage === null || place === null) return;
  const { x, width } = place;
  const height = throughput.top + throughput.height - latencies.top;
  paper.hatch(x, latencies.top, width, height, 'bad', 28);
  paper.frame(x, latencies.top, width, height, 'bad');
  const told = `longest unavailable: ${((outage.toMs - outage.fromMs) / 1000).toFixed(3)} s`;
  const textWidth = paper.brush.measureText(told).width;
  const textAt = Math.min(Math.max(TITLES, x + width + 6), paper.width - textWidth - 4);
  const y = latencies.top + 9;
  paper.box(textAt - 3, y - 8, textWidth + 6, 16, 'back');
  paper.text(told, textAt, y, textWidth + 1, 'bad');
}

export function drawAxis(paper: Paper, { axis }: Layout): void {
  for (const { atMs, label } of ticksOf(paper.span, Math.max(2, paper.width / 90))) {
    const x = paper.x(atMs);
    paper.line([x, 0], [x, axis], 'line');
    paper.text(label, x + 3, axis + 6, 80, 'faint');
  }
}

export function bandAt(layout: Layout, y: number): Band | undefined {
  return layout.lanes.find(({ top, height }) => y >= top && y < top + height);
}
