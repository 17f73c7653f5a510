import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that no replica reports or suspects divergence. The workload's state machine is deterministic and gives
 * equal states equal snapshot bytes. A real difference is reported earlier, by `replica-equality`.
 *
 * Does not check: that replicas which do differ raise an alarm.
 */
export class NoFalseAlarm implements Checker {
  readonly name = 'no-false-alarm';
  readonly property =
    'Replicas with equal states never report that they have diverged (docs/reference/consistency.md).';
  // Any applied entry could cause an alarm, so it counts as examined.
  readonly watches = ['alarm', 'applied'] as const;

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'alarm') return null;
    return `${world.replica} raised an alarm, although no divergence was planted: ${world.observation.reason}`;
  }
}
