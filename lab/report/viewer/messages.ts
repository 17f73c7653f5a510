import type { TimelineData } from '../page/timeline.ts';
import { type Band, barOf, type Layout } from './layout.ts';
import type { Colour, Painter } from './painter.ts';
import type { Step, Transit } from './steps.ts';

const LINE = 13;
/** The height in pixels that is available for message labels between the timeline rows of two replicas. */
const GAP = 4 * LINE;

interface Label {
  readonly text: string;
  readonly x: number;
  readonly y: number;
  /**
   * The vertical space, between the timeline rows of two replicas, within which this message's label must be
   * drawn.
   */
  readonly gap: Band;
  readonly isBold: boolean;
}

interface PlacedTransit {
  readonly atMs: number;
  readonly transit: Transit;
  readonly isBold: boolean;
}

/**
 * Renders messages as arrows between the timeline rows of their sender and recipient, and disk writes as bars
 * that extend until the write is durable.
 */
export function drawTransits(
  painter: Painter,
  { lanes }: TimelineData,
  { layout, steps, cursorMs }: { layout: Layout; steps: readonly Step[]; cursorMs: number | null },
): void {
  const rows = new Map(lanes.map(({ replica }, at) => [replica, at]));
  const labels: Label[] = [];
  for (const { transit, atMs, replica } of steps) {
    const from = layout.lanes[rows.get(replica) ?? -1];
    const to = layout.lanes[rows.get(transit?.to ?? '') ?? -1];
    if (transit === null || from === undefined || to === undefined) continue;
    const line = { atMs, transit, isBold: atMs === cursorMs || transit.untilMs === cursorMs };
    const [start, end] = [barOf(from, true), barOf(to, true)];
    if (from === to) labels.push(drawWrite(painter, line, start.top + start.height));
    else if (from.top < to.top) labels.push(drawArrow(painter, line, start.top + start.height, end.top));
    else labels.push(drawArrow(painter, line, start.top, end.top + end.height));
  }
  drawLabels(painter, labels);
}

function drawArrow(
  painter: Painter,
  { atMs, transit, isBold }: PlacedTransit,
  y1: number,
  y2: number,
): Label {
  const x1 = painter.x(atMs);
  const isLost = transit.untilMs === null;
  // Draw a lost message as a steep arrow that stops before it reaches the recipient's row of the timeline.
  const x2 = isLost ? x1 + 8 : painter.x(transit.untilMs);
  const y = isLost ? y1 + (y2 - y1) * 0.4 : y2;
  const stroke = isLost ? 'bad' : colourOf(transit.description);
  painter.line([x1, y1], [x2, y], stroke, isBold ? 3 : 1);
  if (isLost) painter.cross(x2, y, 3);
  else drawHead(painter, { x1, y1, x2, y2 }, stroke);
  const text = isLost ? `lost: ${transit.description}` : transit.description;
  const down = y2 > y1;
  // Place the label next to the sender's row of the timeline, even if the arrow crosses the rows of other
  // replicas.
  const gap = { top: down ? y1 : y1 - GAP, height: GAP };
  return { text, x: x1 + 8, y: y1 + (down ? GAP : -GAP) * 0.3, gap, isBold };
}

function drawHead(
  painter: Painter,
  { x1, y1, x2, y2 }: { x1: number; y1: number; x2: number; y2: number },
  fill: Colour,
): void {
  const { context } = painter;
  const angle = Math.atan2(y2 - y1, x2 - x1);
  context.fillStyle = painter.colour(fill);
  context.beginPath();
  context.moveTo(x2, y2);
  for (const side of [-0.4, 0.4]) {
    context.lineTo(x2 - 7 * Math.cos(angle + side), y2 - 7 * Math.sin(angle + side));
  }
  context.fill();
}

function drawWrite(painter: Painter, { atMs, transit, isBold }: PlacedTransit, bottom: number): Label {
  const { description: text, untilMs } = transit;
  const extent = painter.visibleExtent(atMs, untilMs ?? atMs);
  if (extent !== null) {
    painter.box(extent.x, bottom - 4, Math.max(2, extent.width), 4, untilMs === null ? 'bad' : 'fault');
  }
  const label = untilMs === null ? `not durable: ${text}` : text;
  return { text: label, x: extent?.x ?? -1, y: bottom, gap: { top: bottom, height: GAP }, isBold };
}

/**
 * Returns the colour of a message's arrow. Election messages are highlighted, because they are rare and
 * usually of most interest.
 */
function colourOf(text: string): Colour {
  if (/Vote|TimeoutNow/.test(text)) return 'fault';
  return text.startsWith('Heartbeat') ? 'faint' : 'leader';
}

/**
 * Draws as many message labels on the timeline as fit without overlapping. Labels of messages at the time
 * that the reader selected have priority.
 */
function drawLabels(painter: Painter, labels: readonly Label[]): void {
  const placed: { readonly x: number; readonly y: number; readonly end: number }[] = [];
  for (const { text, x, y, gap, isBold } of [...labels].sort((a, b) => Number(b.isBold) - Number(a.isBold))) {
    if (x < 0 || x > painter.width) continue;
    const end = x + painter.context.measureText(text).width + 6;
    const lines = Array.from(
      { length: Math.floor(gap.height / LINE) },
      (_, at) => gap.top + (at + 0.5) * LINE,
    );
    const free = lines
      .sort((a, b) => Math.abs(a - y) - Math.abs(b - y))
      .find((line) =>
        placed.every((other) => end < other.x || x > other.end || Math.abs(other.y - line) >= LINE),
      );
    if (free === undefined) continue;
    placed.push({ x, y: free, end });
    painter.box(x - 2, free - LINE / 2, end - x, LINE, 'label');
    painter.text(text, x, free, end - x, isBold ? 'text' : 'faint');
  }
}
