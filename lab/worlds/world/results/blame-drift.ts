import { driftPerMille } from '../../../model/scenario/checks/lease-checks.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../../checkers/checker.ts';
import type { Injection } from './run-result.ts';

/**
 * Takes the violation for a stale lease read and, if an injected clock fault exceeded the configured drift
 * bound, adds that explanation to it: leases are safe only within the bound (dissertation 6.4.1). If every
 * clock stayed within the bound, the violation is a real bug and is returned unchanged.
 */
export function blameDrift(
  violation: Violation,
  { cluster: { clockDriftPerMille }, timeline }: Scenario,
  injections: readonly Injection[],
): Violation {
  const excessiveDrifts = timeline.filter((step) => driftPerMille(step) > (clockDriftPerMille ?? 1000));
  const affected = injections
    .filter(({ what, atMs }) => what.startsWith('clock: ') && atMs <= violation.atMs)
    .flatMap(({ on }) => on);
  const worst = excessiveDrifts.toSorted((a, b) => driftPerMille(b) - driftPerMille(a))[0];
  if (worst === undefined || affected.length === 0) return violation;
  const declared = (clockDriftPerMille ?? 0) / 10;
  const why =
    `a lease was treated as valid after another leader had been elected: the clock fault on line ${worst.line} ` +
    `made the clocks of ${[...new Set(affected)].sort().join(', ')} drift by ${driftPerMille(worst) / 10}%, ` +
    `but the replicas were configured for at most ${declared}%`;
  return { ...violation, message: `${violation.message}; ${why}` };
}
