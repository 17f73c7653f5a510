import { formatCounted, formatMoment } from '../../../../src/tooling/quantities.ts';
import type { TimelineData } from '../page/timeline.ts';
import type { Operations } from './operations.ts';
import type { Span } from './span.ts';

const ITEMS_MAX = 3;

/** Returns a text summary of the visible part of the timeline: roles, faults and operations. */
export function summarize(
  { lanes, faults, operationsName }: TimelineData,
  operations: Operations,
  span: Span,
): string {
  const isVisible = ({ fromMs, toMs }: Span): boolean => toMs >= span.fromMs && fromMs <= span.toMs;
  const replicas = lanes.map(({ replica, roles, impairments }) => {
    const visible = roles.filter(isVisible);
    const length = ({ fromMs, toMs }: Span): number => toMs - fromMs;
    const longest = new Set([...visible].sort((a, b) => length(b) - length(a)).slice(0, ITEMS_MAX));
    const descriptions = visible
      .filter((interval) => longest.has(interval))
      .map(({ role, term }) => (term === 0 ? role : `${role} in term ${term}`));
    const more =
      visible.length > ITEMS_MAX
        ? [`${formatCounted(visible.length - ITEMS_MAX, 'shorter period')} omitted`]
        : [];
    const impairmentKinds = new Set(impairments.filter(isVisible).map(({ kind }) => kind));
    return `${replica}: ${[...descriptions, ...more, ...impairmentKinds].join(', ')}`;
  });
  const visibleFaults = faults.filter(isVisible).map(({ what }) => what);
  const counts = { o: 0, f: 0, u: 0 };
  const { from, to } = operations.calledIn(span);
  for (let at = from; at < to; at += 1) counts[operations.outcomes[at] as 'o' | 'f' | 'u'] += 1;
  return [
    `${formatMoment(span.fromMs)} to ${formatMoment(span.toMs)}.`,
    `${replicas.join('; ')}.`,
    visibleFaults.length > ITEMS_MAX
      ? `${visibleFaults.length} faults.`
      : visibleFaults.map((what) => `${what}.`).join(' '),
    `${operationsName === 'probes' ? 'Probes' : 'Operations'}: ${counts.o} acknowledged, ${counts.f} failed, ${counts.u} with unknown outcome.`,
  ].join(' ');
}
