import type { TimelineData } from '../page/timeline.ts';
import { type Band, barOf, type Layout } from './layout.ts';
import type { Colour, Painter } from './painter.ts';
import type { Step, Transit } from './steps.ts';

const LINE = 13;
/** The distance in pixels within which the pointer finds an arrow. */
const NEAR_PX = 4;

interface Segment {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
}

/** A message or a disk write, as it is drawn. */
export interface DrawnTransit {
  readonly step: Step;
  readonly transit: Transit;
  /** The arrow of a message, or the bar of a write. */
  readonly segment: Segment;
  /** The space between two role bars, next to the sender's, in which the label belongs. */
  readonly gap: Band;
  readonly isBold: boolean;
  /** Absent if there was no room for a label. */
  label?: Place;
}

/**
 * Renders messages as arrows between the timeline rows of their sender and recipient, and disk writes as bars
 * that extend until the write is durable.
 */
export function drawTransits(
  painter: Painter,
  { lanes }: TimelineData,
  { layout, steps, cursorMs }: { layout: Layout; steps: readonly Step[]; cursorMs: number | null },
): DrawnTransit[] {
  const rows = new Map(lanes.map(({ replica }, at) => [replica, at]));
  const drawn = steps.flatMap((step): DrawnTransit[] => {
    const { transit, atMs, replica } = step;
    const from = layout.lanes[rows.get(replica) ?? -1];
    const to = layout.lanes[rows.get(transit?.to ?? '') ?? -1];
    if (transit === null || from === undefined || to === undefined) return [];
    const line = { atMs, transit, isBold: cursorMs !== null && [atMs, transit.untilMs].includes(cursorMs) };
    const [start, end] = [barOf(from, true), barOf(to, true)];
    const bottom = start.top + start.height;
    const isUp = to.top < from.top;
    const top = isUp ? bottom - from.height : bottom;
    const gap = { top, height: Math.min(from.height - start.height, layout.latencies.top - top) };
    const [y1, y2] = isUp ? [start.top, end.top + end.height] : [bottom, end.top];
    const segment = from === to ? drawWrite(painter, line, bottom) : drawArrow(painter, line, y1, y2);
    return [{ step, transit, segment, gap, isBold: line.isBold }];
  });
  drawLabels(painter, drawn);
  return drawn;
}

/** Returns the message or write whose label is at a point, or else the one whose line is nearest. Returns null if none is near. */
export function transitAt(drawn: readonly DrawnTransit[], x: number, y: number): DrawnTransit | null {
  const labelled = drawn.find(
    ({ label }) => label && x >= label.x && x <= label.end && Math.abs(y - label.y) <= LINE / 2,
  );
  if (labelled !== undefined) return labelled;
  let nearest: { px: number; one: DrawnTransit | null } = { px: NEAR_PX, one: null };
  for (const one of drawn) {
    const px = distanceTo(one.segment, x, y);
    if (px < nearest.px) nearest = { px, one };
  }
  return nearest.one;
}

function distanceTo({ x1, y1, x2, y2 }: Segment, x: number, y: number): number {
  const [dx, dy] = [x2 - x1, y2 - y1];
  const along = Math.max(0, Math.min(1, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy)));
  return Math.hypot(x1 + along * dx - x, y1 + along * dy - y);
}

interface PlacedTransit {
  readonly atMs: number;
  readonly transit: Transit;
  readonly isBold: boolean;
}

function drawArrow(
  painter: Painter,
  { atMs, transit, isBold }: PlacedTransit,
  y1: number,
  y2: number,
): Segment {
  const x1 = painter.x(atMs);
  const isLost = transit.untilMs === null;
  // Draw a lost message as a steep arrow that stops before it reaches the recipient's row of the timeline.
  const x2 = isLost ? x1 + 8 : painter.x(transit.untilMs);
  const y = isLost ? y1 + (y2 - y1) * 0.4 : y2;
  const stroke = isLost ? 'bad' : colourOf(transit.description);
  painter.line([x1, y1], [x2, y], stroke, isBold ? 3 : 1);
  if (isLost) painter.cross(x2, y, 3);
  else drawHead(painter, { x1, y1, x2, y2 }, stroke);
  return { x1, y1, x2, y2: y };
}

function drawHead(painter: Painter, { x1, y1, x2, y2 }: Segment, fill: Colour): void {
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

function drawWrite(painter: Painter, { atMs, transit: { untilMs } }: PlacedTransit, bottom: number): Segment {
  const x1 = Math.max(-2, painter.x(atMs));
  const x2 = Math.max(x1 + 2, Math.min(painter.width + 2, painter.x(untilMs ?? atMs)));
  painter.box(x1, bottom - 4, x2 - x1, 4, untilMs === null ? 'bad' : 'fault');
  return { x1, y1: bottom - 2, x2, y2: bottom - 2 };
}

/**
 * Returns the colour of a message's arrow. Election messages are highlighted, because they are rare and
 * usually of most interest.
 */
function colourOf(text: string): Colour {
  if (/Vote|TimeoutNow/.test(text)) return 'fault';
  return text.startsWith('Heartbeat') ? 'faint' : 'leader';
}

/** Returns the text that says that a message or a write did not complete, or an empty text. */
export function failureOf({ step, transit }: DrawnTransit): string {
  if (transit.untilMs !== null) return '';
  return transit.to === step.replica ? 'not durable' : 'lost';
}

/**
 * Draws each label that fits beside its arrow without covering another label or arrow. The labels of the moment that the
 * reader selected come first, and may cover arrows.
 */
function drawLabels(painter: Painter, drawn: readonly DrawnTransit[]): void {
  for (const one of drawn.toSorted((a, b) => Number(b.isBold) - Number(a.isBold))) {
    const { description } = one.transit;
    const failure = failureOf(one);
    // The kind of a message often fits where its fields do not.
    for (const shown of [description, description.replace(/ .*/, '')]) {
      const text = failure === '' ? shown : `${failure}: ${shown}`;
      const width = painter.context.measureText(text).width + 6;
      const label = freePlacesOf(one, width, drawn).find(({ x, end }) => x >= 0 && end <= painter.width);
      if (label === undefined) continue;
      one.label = label;
      painter.box(label.x - 2, label.y - LINE / 2, width, LINE, 'label');
      painter.text(text, label.x, label.y, width, one.isBold ? 'text' : 'faint');
      break;
    }
  }
}

/** Returns the places in which a label of this width covers nothing, beginning with the one nearest to its sender. */
function freePlacesOf(
  { segment, gap, isBold }: DrawnTransit,
  width: number,
  drawn: readonly DrawnTransit[],
): Place[] {
  const count = Math.floor(gap.height / LINE);
  return Array.from({ length: count }, (_, at) => gap.top + ((at + 0.5) * gap.height) / count)
    .sort((a, b) => Math.abs(a - segment.y1) - Math.abs(b - segment.y1))
    .map((y) => {
      const x = (extentInLine(segment, y)?.end ?? segment.x1) + 6;
      return { x, end: x + width, y };
    })
    .filter(({ x, end, y }) => {
      const overlaps = (other: Extent | null): boolean => other !== null && end >= other.x && x <= other.end;
      return !drawn.some(
        ({ label, segment: arrow }) =>
          (label?.y === y && overlaps(label)) || (!isBold && overlaps(extentInLine(arrow, y))),
      );
    });
}

/** The left end, right end and vertical centre of a label. */
interface Place extends Extent {
  readonly y: number;
}

interface Extent {
  readonly x: number;
  readonly end: number;
}

/** Returns the part of the line of text at height `y` that an arrow crosses, or null if it misses that line. */
function extentInLine({ x1, y1, x2, y2 }: Segment, y: number): Extent | null {
  const top = Math.max(y - LINE / 2, Math.min(y1, y2));
  const bottom = Math.min(y + LINE / 2, Math.max(y1, y2));
  if (top >= bottom) return null;
  const xs = [top, bottom].map((at) => x1 + ((x2 - x1) * (at - y1)) / (y2 - y1));
  return { x: Math.min(...xs), end: Math.max(...xs) };
}
