import type { Drawing, Lane, Stretch } from '../drawing.ts';
import { type Band, barOf, FAULT_ROW, type Layout } from './layout.ts';
import type { Paper } from './paper.ts';

/** The labels for each role, longest first. The first one that fits is used. */
const words: Readonly<Record<Stretch['role'], (term: number) => readonly string[]>> = {
  follower: () => ['follower'],
  'pre-candidate': () => ['pre-candidate', 'pre-vote'],
  candidate: () => ['candidate'],
  leader: (term) => [`leader in term ${term}`, `term ${term}`, String(term)],
  down: () => ['down'],
  stopped: () => ['stopped'],
};

export function drawLanes(paper: Paper, { lanes }: Drawing, layout: Layout, isClose: boolean): void {
  for (const [at, lane] of lanes.entries()) {
    const band = layout.lanes[at];
    if (band === undefined) continue;
    const bar = barOf(band, isClose);
    for (const stretch of lane.stretches) drawStretch(paper, stretch, bar);
    drawTroubles(paper, lane, bar);
    drawName(paper, lane.replica, bar);
  }
}

function drawStretch(paper: Paper, { fromMs, toMs, role, term }: Stretch, { top, height }: Band): void {
  const place = paper.stretch(fromMs, toMs);
  if (place === null) return;
  const { x, width } = place;
  const isDown = role === 'down' || role === 'stopped';
  paper.box(x, top, width, height, role === 'leader' ? 'leader' : isDown ? 'field' : 'follower');
  if (isDown) paper.hatch(x, top, width, height, 'faint');
  else if (role !== 'leader' && role !== 'follower') paper.hatch(x, top, width, height, 'fault', 9);
  // Keep the label to the right of the replica's name, even if the interval starts further left.
  const textAt = Math.max(x + 6, 44);
  const middle = top + height / 2;
  const room = x + width - textAt - 4;
  const told = words[role](term).find((one) => paper.brush.measureText(one).width <= room);
  if (told === undefined) return;
  if (isDown || (role !== 'leader' && role !== 'follower')) drawTag(paper, told, textAt, middle, room);
  else paper.text(told, textAt, middle, room, role === 'leader' ? 'on-leader' : 'text');
}

function drawTroubles(paper: Paper, { troubles }: Lane, { top, height }: Band): void {
  for (const { fromMs, toMs, kind } of troubles) {
    const place = paper.stretch(fromMs, toMs);
    if (place === null) continue;
    const { x, width } = place;
    const strip = Math.min(16, height);
    const y = top + height - strip;
    paper.box(x, y, width, strip, 'back');
    paper.hatch(x, y, width, strip, 'fault', kind === 'paused' ? 4 : 8);
    paper.frame(x, y, width, strip, 'fault');
    drawTag(paper, kind, Math.max(x + 6, 44), y + strip / 2, x + width - Math.max(x + 6, 44) - 4);
  }
}

/** Renders a label on a solid background, so that it is readable over hatching. */
function drawTag(paper: Paper, told: string, x: number, y: number, room: number): void {
  const { width } = paper.brush.measureText(told);
  if (width > room) return;
  paper.box(x - 3, y - 7, width + 6, 14, 'back');
  paper.text(told, x, y, room);
}

function drawName(paper: Paper, replica: string, { top, height }: Band): void {
  const { brush } = paper;
  const { width } = brush.measureText(replica);
  paper.box(0, top, width + 10, height, 'back');
  brush.save();
  brush.font = `bold ${brush.font}`;
  paper.text(replica, 3, top + height / 2, 200);
  brush.restore();
}

export function drawFaults(paper: Paper, { lanes }: Drawing, layout: Layout, isClose: boolean): void {
  for (const [row, faults] of layout.faultRows.entries()) {
    for (const { fromMs, toMs, what, on } of faults) {
      const place = paper.stretch(fromMs, toMs);
      if (place === null) continue;
      const { x } = place;
      const width = Math.max(3, place.width);
      const y = row * FAULT_ROW;
      paper.box(x, y, width, FAULT_ROW - 3, 'fault-back');
      paper.frame(x, y + 0.5, width, FAULT_ROW - 4, 'fault');
      const next = faults.find((one) => one.fromMs > fromMs);
      const end =
        toMs > fromMs && next === undefined ? paper.width : paper.x(next?.fromMs ?? paper.span.toMs);
      paper.text(what, Math.max(4, x + 5), y + FAULT_ROW / 2 - 1, end - Math.max(4, x + 5) - 4);
      for (const [at, lane] of lanes.entries()) {
        const band = layout.lanes[at];
        if (band === undefined || !on.includes(lane.replica)) continue;
        const bar = barOf(band, isClose);
        paper.frame(x, bar.top - 2.5, width, bar.height + 5, 'fault');
      }
    }
  }
}
