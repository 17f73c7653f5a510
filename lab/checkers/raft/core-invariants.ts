import { checkInvariants } from '../../../src/raft/invariants.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks the internal invariants of one Raft core after every step, using only the state that the core
 * reports. This checker sees no other replica and no disk, so it misses bugs that leave the core's state
 * self-consistent.
 */
export class CoreInvariants implements Checker {
  readonly name = 'core-invariants';
  readonly property = "A replica's state is internally consistent after every step (src/raft/invariants.ts).";
  readonly watches = ['step'] as const;

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    return checkInvariants(world.observation.state)[0] ?? null;
  }
}
