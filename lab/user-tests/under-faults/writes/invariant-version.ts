import { internalsOf, type UntypedStateMachine } from '../instance/untyped-machine.ts';

/**
 * Returns the version from which the invariant must hold. It describes the rows in their latest shape, so it holds
 * throughout a deploy unless a migration has yet to convert them.
 */
export function invariantVersion(machine: UntypedStateMachine): number {
  const migrations = [...(internalsOf(machine)?.plan.migrations ?? [])];
  return migrations.findLast(([, migrate]) => migrate !== undefined)?.[0] ?? 0;
}
