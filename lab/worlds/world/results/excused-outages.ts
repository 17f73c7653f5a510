import type { Outage } from '../../workload/availability.ts';
import type { ExcusedOutage, Injection } from './run-result.ts';

/** An outage is worth a line above this length. A failover with the default timeouts takes less than half of it. */
export const LONG_OUTAGE_MS = 5_000;
const FAULTS_NAMED_MAX = 3;

/** Gives an outage its excuse, followed by the faults that it overlaps. */
export function excuseOutage(
  { fromMs, toMs }: Pick<Outage, 'fromMs' | 'toMs'>,
  why: string,
  injections: readonly Injection[],
): ExcusedOutage {
  const overlapping = injections.filter(
    ({ atMs, healedAtMs }) => atMs < toMs && (healedAtMs ?? toMs) > fromMs,
  );
  // The latest faults come first, because the earliest often describe the network of the whole run.
  const faults = [...new Set(overlapping.map(({ what }) => what).reverse())];
  const more = faults.length > FAULTS_NAMED_MAX ? [`${faults.length - FAULTS_NAMED_MAX} more`] : [];
  const during =
    faults.length === 0 ? '' : ` (${[...faults.slice(0, FAULTS_NAMED_MAX), ...more].join('; ')})`;
  return { fromMs, toMs, excuse: why + during };
}
