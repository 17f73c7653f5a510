import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/** The simulated clock rounds delays to microseconds. */
const LATE_MS_MAX = 0.01;

/**
 * Checks that a replica takes a step when its earliest timer is due. Other inputs also run the timers that are
 * overdue, so a forgotten timer would otherwise only be a little late. It applies only to runs in which no
 * process is paused and no clock is changed.
 */
export class TimersFire implements Checker {
  readonly name = 'timers-fire';
  readonly property = 'A replica acts on each of its timers when it is due.';
  readonly watches = ['step'] as const;
  readonly #earliest = new Map<NodeId, { state: RaftState; timer: string; dueAt: number }>();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    const { state } = world.observation;
    const before = this.#earliest.get(world.replica);
    const earliest = { state, timer: '', dueAt: Number.POSITIVE_INFINITY };
    for (const timer in state.timers) {
      const dueAt = state.timers[timer as keyof RaftState['timers']];
      if (dueAt === null || dueAt >= earliest.dueAt) continue;
      earliest.timer = timer;
      earliest.dueAt = Math.max(dueAt, state.now);
    }
    this.#earliest.set(world.replica, earliest);
    // The state is another object after the storage has been reopened.
    const lateMs = before?.state === state ? state.now - before.dueAt : 0;
    return lateMs > LATE_MS_MAX
      ? `${world.replica} took no step until ${lateMs.toFixed(3)} ms after its ${before?.timer} timer was due`
      : null;
  }
}
