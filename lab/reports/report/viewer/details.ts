import type { Lane, TimelineData } from '../page/timeline.ts';
import { binMsOf, latencyAt } from './charts.ts';
import { type Band, FAULT_ROW, type Layout } from './layout.ts';
import { type DrawnTransit, failureOf, transitAt } from './messages.ts';
import { lowerBound, type Operations } from './operations.ts';
import type { Span } from './span.ts';

/** What the timeline's canvas shows. */
export interface View {
  readonly timeline: TimelineData;
  readonly layout: Layout;
  readonly operations: Operations;
  readonly span: Span;
  readonly msPerPx: number;
  /** The messages and disk writes that are drawn. There are none unless the view is zoomed in. */
  readonly transits: readonly DrawnTransit[];
}

/** The distance within which the pointer finds a call or a short fault. */
const NEAR_PX = 8;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;
const period = ({ fromMs, toMs }: Span): string =>
  toMs > fromMs ? `${seconds(fromMs)} to ${seconds(toMs)}` : `at ${seconds(fromMs)}`;

/** Returns the lines that describe what is drawn at a point of the timeline. They are empty where nothing is drawn. */
export async function detailsAt(view: View, atMs: number, y: number): Promise<string[]> {
  const { timeline, layout, operations } = view;
  const isIn = (band: Band | null | undefined): boolean =>
    band != null && y >= band.top && y < band.top + band.height;
  const transit = transitNear(view, atMs, y);
  if (transit !== null) return describeTransit(transit);
  const called = calledNear(view, atMs, y);
  if (called !== null) {
    const { what, calledMs, tookMs } = await operations.at(called);
    return [what, `called at ${seconds(calledMs)}, took ${tookMs.toFixed(1)} ms`];
  }
  if (isIn(layout.throughput)) return throughputAt(view, atMs);
  if (isIn(layout.indexes))
    return [`about ${seconds(atMs)}`, ...timeline.lanes.flatMap((lane) => indexesAt(lane, atMs))];
  const lane = timeline.lanes.find((_, at) => isIn(layout.lanes[at]));
  const faults =
    lane === undefined
      ? (layout.faultRows[Math.floor(y / FAULT_ROW)] ?? [])
      : timeline.faults.filter(({ on }) => on.includes(lane.replica));
  const reachMs = NEAR_PX * view.msPerPx;
  return [
    ...(lane === undefined ? [] : rolesAt(lane, atMs)),
    ...faults
      .filter(({ fromMs, toMs }) => atMs >= fromMs && atMs <= Math.max(toMs, fromMs + reachMs))
      .map((fault) => `${fault.what}, ${period(fault)}`),
  ];
}

/** Returns the position in call order of the operation that is plotted nearest to a point, or null if none is near. */
export function calledNear({ operations, layout, msPerPx }: View, atMs: number, y: number): number | null {
  const reachMs = NEAR_PX * msPerPx;
  const { from, to } = operations.calledIn({ fromMs: atMs - reachMs, toMs: atMs + reachMs });
  let nearest: { px: number; at: number | null } = { px: NEAR_PX, at: null };
  for (let at = from; at < to; at += 1) {
    const height = latencyAt(layout, operations.tookMs[at] ?? 0);
    const px = Math.hypot(((operations.calledMs[at] ?? 0) - atMs) / msPerPx, height - y);
    if (px < nearest.px) nearest = { px, at };
  }
  return nearest.at;
}

export function transitNear({ transits, span, msPerPx }: View, atMs: number, y: number): DrawnTransit | null {
  return transitAt(transits, (atMs - span.fromMs) / msPerPx, y);
}

function describeTransit(drawn: DrawnTransit): string[] {
  const { line, atMs } = drawn.step;
  const { untilMs } = drawn.transit;
  const outcome = untilMs === null ? failureOf(drawn) : `took ${(untilMs - atMs).toFixed(3)} ms`;
  return [line, `at ${(atMs / 1000).toFixed(6)} s, ${outcome}`];
}

function rolesAt({ replica, roles, impairments }: Lane, atMs: number): string[] {
  const isCurrent = ({ fromMs, toMs }: Span): boolean => fromMs <= atMs && atMs < toMs;
  return [
    ...roles.filter(isCurrent).map((one) => {
      const term = one.role === 'down' || one.role === 'stopped' ? '' : ` in term ${one.term}`;
      return `${replica}: ${one.role}${term}, ${period(one)}`;
    }),
    ...impairments.filter(isCurrent).map((one) => `${one.kind}, ${period(one)}`),
  ];
}

function throughputAt({ timeline, operations: { acknowledgedMs }, span }: View, atMs: number): string[] {
  const binMs = binMsOf(span);
  const fromMs = Math.floor(atMs / binMs) * binMs;
  const count = lowerBound(acknowledgedMs, fromMs + binMs) - lowerBound(acknowledgedMs, fromMs);
  const rate = Math.round((count * 1000) / binMs);
  return [
    `acknowledged ${timeline.operationsName}: ${count}, or ${rate} per second`,
    period({ fromMs, toMs: fromMs + binMs }),
  ];
}

/** The indexes are samples, so they can be slightly older than `atMs`. */
function indexesAt({ replica, indexes }: Lane, atMs: number): string[] {
  const sample = indexes.findLast((one) => one.atMs <= atMs);
  return sample === undefined
    ? []
    : [`${replica}: commit index ${sample.commit}, applied index ${sample.applied}`];
}
