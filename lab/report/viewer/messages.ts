import type { Drawing } from '../drawing.ts';
import { type Band, barOf, type Layout } from './layout.ts';
import type { Colour, Paper } from './paper.ts';
import type { Step, Way } from './steps.ts';

const LINE = 13;
/** The height available for labels between two lanes. */
const GAP = 4 * LINE;

interface Label {
  readonly words: string;
  readonly x: number;
  readonly y: number;
  /** The space between two lanes in which the label must stay. */
  readonly gap: Band;
  readonly isBold: boolean;
}

interface DrawnWay {
  readonly atMs: number;
  readonly way: Way;
  readonly isBold: boolean;
}

/**
 * Renders messages as arrows between lanes, and disk writes as bars that extend until the write is durable.
 */
export function drawWays(
  paper: Paper,
  { lanes }: Drawing,
  { layout, steps, cursorMs }: { layout: Layout; steps: readonly Step[]; cursorMs: number | null },
): void {
  const rows = new Map(lanes.map(({ replica }, at) => [replica, at]));
  const labels: Label[] = [];
  for (const { way, atMs, replica } of steps) {
    const from = layout.lanes[rows.get(replica) ?? -1];
    const to = layout.lanes[rows.get(way?.to ?? '') ?? -1];
    if (way === null || from === undefined || to === undefined) continue;
    const line = { atMs, way, isBold: atMs === cursorMs || way.untilMs === cursorMs };
    const [start, end] = [barOf(from, true), barOf(to, true)];
    if (from === to) labels.push(drawWrite(paper, line, start.top + start.height));
    else if (from.top < to.top) labels.push(drawArrow(paper, line, start.top + start.height, end.top));
    else labels.push(drawArrow(paper, line, start.top, end.top + end.height));
  }
  writeLabels(paper, labels);
}

function drawArrow(paper: Paper, { atMs, way, isBold }: DrawnWay, y1: number, y2: number): Label {
  const x1 = paper.x(atMs);
  const isLost = way.untilMs === null;
  // A lost message is a steep arrow that stops partway.
  const x2 = isLost ? x1 + 8 : paper.x(way.untilMs);
  const y = isLost ? y1 + (y2 - y1) * 0.4 : y2;
  const stroke = isLost ? 'bad' : colourOf(way.words);
  paper.line([x1, y1], [x2, y], stroke, isBold ? 3 : 1);
  if (isLost) drawCross(paper, x2, y);
  else drawHead(paper, { x1, y1, x2, y2 }, stroke);
  const words = isLost ? `lost: ${way.words}` : way.words;
  const down = y2 > y1;
  // Place the label next to the sender's lane, even if the arrow crosses several lanes.
  const gap = { top: down ? y1 : y1 - GAP, height: GAP };
  return { words, x: x1 + 8, y: y1 + (down ? GAP : -GAP) * 0.3, gap, isBold };
}

function drawCross(paper: Paper, x: number, y: number): void {
  paper.line([x - 3, y - 3], [x + 3, y + 3], 'bad', 2);
  paper.line([x - 3, y + 3], [x + 3, y - 3], 'bad', 2);
}

function drawHead(
  paper: Paper,
  { x1, y1, x2, y2 }: { x1: number; y1: number; x2: number; y2: number },
  fill: Colour,
): void {
  const { brush } = paper;
  const angle = Math.atan2(y2 - y1, x2 - x1);
  brush.fillStyle = paper.colour(fill);
  brush.beginPath();
  brush.moveTo(x2, y2);
  for (const side of [-0.4, 0.4]) {
    brush.lineTo(x2 - 7 * Math.cos(angle + side), y2 - 7 * Math.sin(angle + side));
  }
  brush.fill();
}

function drawWrite(paper: Paper, { atMs, way, isBold }: DrawnWay, bottom: number): Label {
  const { words, untilMs } = way;
  const place = paper.stretch(atMs, untilMs ?? atMs);
  if (place !== null) {
    paper.box(place.x, bottom - 4, Math.max(2, place.width), 4, untilMs === null ? 'bad' : 'fault');
  }
  const told = untilMs === null ? `not durable: ${words}` : words;
  return { words: told, x: place?.x ?? -1, y: bottom, gap: { top: bottom, height: GAP }, isBold };
}

/**
 * Returns the colour of a message's arrow. Election messages are highlighted, because they are rare and
 * usually of most interest.
 */
function colourOf(words: string): Colour {
  if (/Vote|TimeoutNow/.test(words)) return 'fault';
  return words.startsWith('Heartbeat') ? 'faint' : 'leader';
}

/** Renders as many labels as fit without overlapping, starting with those at the cursor. */
function writeLabels(paper: Paper, labels: readonly Label[]): void {
  const written: { readonly x: number; readonly y: number; readonly end: number }[] = [];
  for (const { words, x, y, gap, isBold } of [...labels].sort(
    (a, b) => Number(b.isBold) - Number(a.isBold),
  )) {
    if (x < 0 || x > paper.width) continue;
    const end = x + paper.brush.measureText(words).width + 6;
    const lines = Array.from(
      { length: Math.floor(gap.height / LINE) },
      (_, at) => gap.top + (at + 0.5) * LINE,
    );
    const free = lines
      .sort((a, b) => Math.abs(a - y) - Math.abs(b - y))
      .find((line) =>
        written.every((other) => end < other.x || x > other.end || Math.abs(other.y - line) >= LINE),
      );
    if (free === undefined) continue;
    written.push({ x, y: free, end });
    paper.box(x - 2, free - LINE / 2, end - x, LINE, 'label');
    paper.text(words, x, free, end - x, isBold ? 'text' : 'faint');
  }
}
