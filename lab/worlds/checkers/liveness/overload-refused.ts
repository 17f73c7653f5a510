import type { Operation } from '../../workload/history.ts';
import type { Violation } from '../checker.ts';

export const overloadRefused = 'overload-refused';

/**
 * Checks that the cluster shed load during an overload: some operations must be refused with `Overloaded` and
 * some must be acknowledged. Without a refusal, the run did not test overload handling. Without an
 * acknowledgement, the cluster refused or queued everything and served no client.
 *
 * @param offered - The operations issued as part of the overload.
 */
export function findOverloadNotRefused(offered: readonly Operation[], atMs: number): Violation | null {
  const refused = offered.filter(
    ({ outcome }) => outcome?.kind === 'failed' && outcome.error === 'Overloaded',
  ).length;
  const acknowledged = offered.filter(({ outcome }) => outcome?.kind === 'ok').length;
  if (refused > 0 && acknowledged > 0) return null;
  const message =
    `of ${offered.length} operations during the overload, ${refused} were refused as overloaded and ` +
    `${acknowledged} were acknowledged; expected at least one of each`;
  return { checker: overloadRefused, message, atMs };
}
