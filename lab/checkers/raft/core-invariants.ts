import { checkEntireLog, checkInvariants } from '../../../src/raft/invariants.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/** The checks whose cost grows with the log run once in this many steps. */
const STEPS_PER_LOG_CHECK = 50;

/**
 * Checks the internal invariants of one Raft core after every step, using only the state that the core
 * reports. This checker sees no other replica and no disk, so it misses bugs that leave the core's state
 * self-consistent.
 */
export class CoreInvariants implements Checker {
  readonly name = 'core-invariants';
  readonly property = "A replica's state is internally consistent after every step (src/raft/invariants.ts).";
  readonly watches = ['step'] as const;
  #steps = 0;

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    const { state } = world.observation;
    this.#steps += 1;
    const isLogDue = this.#steps % STEPS_PER_LOG_CHECK === 0;
    return checkInvariants(state)[0] ?? (isLogDue ? checkEntireLog(state)[0] : null) ?? null;
  }
}
