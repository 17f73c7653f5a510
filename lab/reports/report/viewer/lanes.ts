import type { Lane, RoleInterval, TimelineData } from '../page/timeline.ts';
import { type Band, barOf, FAULT_ROW, type Layout } from './layout.ts';
import type { Painter } from './painter.ts';

/**
 * The alternative labels for each role on the timeline, longest first. The first one that fits in the role's
 * bar is used.
 */
const roleLabels: Readonly<Record<RoleInterval['role'], (term: number) => readonly string[]>> = {
  follower: () => ['follower'],
  'pre-candidate': () => ['pre-candidate', 'pre-vote'],
  candidate: () => ['candidate'],
  leader: (term) => [`leader in term ${term}`, `term ${term}`, String(term)],
  down: () => ['down'],
  stopped: () => ['stopped'],
};

export function drawLanes(
  painter: Painter,
  { lanes }: TimelineData,
  layout: Layout,
  isZoomedIn: boolean,
): void {
  for (const [at, lane] of lanes.entries()) {
    const band = layout.lanes[at];
    if (band === undefined) continue;
    const bar = barOf(band, isZoomedIn);
    for (const interval of lane.roles) drawRole(painter, interval, bar);
    drawImpairments(painter, lane, bar);
    drawName(painter, lane.replica, bar);
  }
}

function drawRole(painter: Painter, { fromMs, toMs, role, term }: RoleInterval, { top, height }: Band): void {
  const extent = painter.visibleExtent(fromMs, toMs);
  if (extent === null) return;
  const { x, width } = extent;
  const isDown = role === 'down' || role === 'stopped';
  painter.box(x, top, width, height, role === 'leader' ? 'leader' : isDown ? 'field' : 'follower');
  if (isDown) painter.hatch(x, top, width, height, 'faint');
  else if (role !== 'leader' && role !== 'follower') painter.hatch(x, top, width, height, 'fault', 9);
  // Keep the role's label to the right of the replica's name at the left edge, even if the role's bar starts
  // further left.
  const textAt = Math.max(x + 6, 44);
  const middle = top + height / 2;
  const availableWidth = x + width - textAt - 4;
  const label = roleLabels[role](term).find(
    (one) => painter.context.measureText(one).width <= availableWidth,
  );
  if (label === undefined) return;
  if (isDown || (role !== 'leader' && role !== 'follower'))
    drawTag(painter, label, textAt, middle, availableWidth);
  else painter.text(label, textAt, middle, availableWidth, role === 'leader' ? 'on-leader' : 'text');
}

function drawImpairments(painter: Painter, { impairments }: Lane, { top, height }: Band): void {
  for (const { fromMs, toMs, kind } of impairments) {
    const extent = painter.visibleExtent(fromMs, toMs);
    if (extent === null) continue;
    const { x, width } = extent;
    const strip = Math.min(16, height);
    const y = top + height - strip;
    painter.box(x, y, width, strip, 'back');
    painter.hatch(x, y, width, strip, 'fault', kind === 'paused' ? 4 : 8);
    painter.frame(x, y, width, strip, 'fault');
    drawTag(painter, kind, Math.max(x + 6, 44), y + strip / 2, x + width - Math.max(x + 6, 44) - 4);
  }
}

/** Renders a label on a solid background, so that it is readable over hatching. */
function drawTag(painter: Painter, label: string, x: number, y: number, availableWidth: number): void {
  const { width } = painter.context.measureText(label);
  if (width > availableWidth) return;
  painter.box(x - 3, y - 7, width + 6, 14, 'back');
  painter.text(label, x, y, availableWidth);
}

function drawName(painter: Painter, replica: string, { top, height }: Band): void {
  const { context } = painter;
  const { width } = context.measureText(replica);
  painter.box(0, top, width + 10, height, 'back');
  context.save();
  context.font = `bold ${context.font}`;
  painter.text(replica, 3, top + height / 2, 200);
  context.restore();
}

export function drawFaults(
  painter: Painter,
  { lanes }: TimelineData,
  layout: Layout,
  isZoomedIn: boolean,
): void {
  for (const [row, faults] of layout.faultRows.entries()) {
    for (const { fromMs, toMs, what, on } of faults) {
      const extent = painter.visibleExtent(fromMs, toMs);
      if (extent === null) continue;
      const { x } = extent;
      const width = Math.max(3, extent.width);
      const y = row * FAULT_ROW;
      painter.box(x, y, width, FAULT_ROW - 3, 'fault-back');
      painter.frame(x, y + 0.5, width, FAULT_ROW - 4, 'fault');
      const next = faults.find((one) => one.fromMs > fromMs);
      const end =
        toMs > fromMs && next === undefined ? painter.width : painter.x(next?.fromMs ?? painter.span.toMs);
      painter.text(what, Math.max(4, x + 5), y + FAULT_ROW / 2 - 1, end - Math.max(4, x + 5) - 4);
      for (const [at, lane] of lanes.entries()) {
        const band = layout.lanes[at];
        if (band === undefined || !on.includes(lane.replica)) continue;
        const bar = barOf(band, isZoomedIn);
        painter.frame(x, bar.top - 2.5, width, bar.height + 5, 'fault');
      }
    }
  }
}
