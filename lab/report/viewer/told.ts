import type { Drawing } from '../drawing.ts';
import type { Operations } from './operations.ts';
import type { Span } from './span.ts';

const STRETCHES_MAX = 3;

/** Returns a text summary of the visible part of the timeline: roles, faults and operations. */
export function tell({ lanes, faults }: Drawing, operations: Operations, span: Span): string {
  const isSeen = ({ fromMs, toMs }: Span): boolean => toMs >= span.fromMs && fromMs <= span.toMs;
  const replicas = lanes.map(({ replica, stretches, troubles }) => {
    const seen = stretches.filter(isSeen);
    const length = ({ fromMs, toMs }: Span): number => toMs - fromMs;
    const longest = new Set([...seen].sort((a, b) => length(b) - length(a)).slice(0, STRETCHES_MAX));
    const told = seen
      .filter((stretch) => longest.has(stretch))
      .map(({ role, term }) => (term === 0 ? role : `${role} in term ${term}`));
    const more =
      seen.length > STRETCHES_MAX ? [`${seen.length - STRETCHES_MAX} shorter periods omitted`] : [];
    const trouble = new Set(troubles.filter(isSeen).map(({ kind }) => kind));
    return `${replica}: ${[...told, ...more, ...trouble].join(', ')}`;
  });
  const struck = faults.filter(isSeen).map(({ what }) => what);
  const counts = { o: 0, f: 0, u: 0 };
  const { from, to } = operations.calledIn(span);
  for (let at = from; at < to; at += 1) counts[operations.outcomes[at] as 'o' | 'f' | 'u'] += 1;
  return [
    `${seconds(span.fromMs)} to ${seconds(span.toMs)}.`,
    `${replicas.join('; ')}.`,
    struck.length > STRETCHES_MAX ? `${struck.length} faults.` : struck.map((what) => `${what}.`).join(' '),
    `Operations: ${counts.o} acknowledged, ${counts.f} failed, ${counts.u} with unknown outcome.`,
  ].join(' ');
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}
