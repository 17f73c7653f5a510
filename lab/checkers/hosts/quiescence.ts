import type { NodeId } from '../../../src/raft/identity.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';

export interface QuiescenceOptions {
  /** The time within which a follower must notice that its leader is gone. */
  readonly wakesWithinMs: number;
  readonly isRunning: (machine: NodeId) => boolean;
  /** Whether the machine's timers fire on time. */
  readonly keepsTime: (machine: NodeId) => boolean;
}

/**
 * Tracks which replicas of a hosted group are quiescent, and checks that a quiescent follower wakes when its
 * leader is gone: crashed, paused, closed or deposed. A client's request would wake the follower too, so the
 * checks that are based on clients cannot show this.
 *
 * Does not check: a leader that is only cut off, or that an idle group becomes quiescent (hosts-at-rest does).
 */
export class Quiescence implements Checker {
  readonly name = 'quiescent-follower-wakes';
  readonly property = 'A quiescent follower wakes by itself when its leader is gone (docs/groups.md).';
  readonly watches = ['step', 'write-failed', 'stopped'] as const;
  readonly #options: QuiescenceOptions;
  /** The live state of each running replica. */
  readonly #states = new Map<NodeId, RaftState>();
  /** For each quiescent follower whose leader is gone, when that was first seen. */
  readonly #abandonedAtMs = new Map<NodeId, number>();

  constructor(options: QuiescenceOptions) {
    this.#options = options;
  }

  observe(world: WorldObservation): null {
    const observation = world.kind === 'replica' ? world.observation : null;
    if (observation?.kind === 'step') this.#states.set(world.replica, observation.state);
    else if (observation !== null || endsProcess(world)) this.#states.delete(world.replica);
    return null;
  }

  isQuiescent(machine: NodeId): boolean {
    return this.#states.get(machine)?.rests === true;
  }

  /** Returns a description of the violation, if there is one. Call it at short intervals. */
  sample(nowMs: number): string | null {
    const { wakesWithinMs } = this.#options;
    for (const machine of this.#abandonedAtMs.keys())
      if (this.#lostLeaderOf(machine) === null) this.#abandonedAtMs.delete(machine);
    for (const machine of this.#states.keys()) {
      const leader = this.#lostLeaderOf(machine);
      if (leader === null) continue;
      const sinceMs = this.#abandonedAtMs.get(machine) ?? nowMs;
      this.#abandonedAtMs.set(machine, sinceMs);
      if (nowMs - sinceMs > wakesWithinMs)
        return `${machine} is still quiescent ${wakesWithinMs} ms after it lost its leader, ${leader}`;
    }
    return null;
  }

  /** If the replica is a quiescent follower that can notice that its leader is gone, returns that leader. */
  #lostLeaderOf(machine: NodeId): NodeId | null {
    const { isRunning, keepsTime } = this.#options;
    const state = this.#states.get(machine);
    if (state?.rests !== true || state.leader === null || !isRunning(machine) || !keepsTime(machine))
      return null;
    const { id } = state.leader;
    // A leader's host reports a change at its next heartbeat, which is late if its clock is faulty.
    const mayLead = this.#states.get(id)?.role === 'leader' || !keepsTime(id);
    return isRunning(id) && mayLead ? null : id;
  }
}
