import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { type Checker, endsProcess, type WorldObservation } from '../../../worlds/checkers/checker.ts';

export interface QuiescenceOptions {
  /** The time within which a follower must notice that its leader is gone. */
  readonly wakesWithinMs: number;
  readonly isRunning: (machine: NodeId) => boolean;
  /** Whether the machine's timers fire on time. */
  readonly keepsTime: (machine: NodeId) => boolean;
  readonly areConnected: (one: NodeId, other: NodeId) => boolean;
}

/**
 * Tracks which replicas of a hosted group are quiescent, and checks that a quiescent follower wakes when its
 * leader is gone: crashed, paused, closed or deposed. A client's request would wake the follower too, so the
 * checks that are based on clients cannot show this. Likewise, a quiescent leader must wake when one of its
 * quiescent followers is closed or crashes, because it may have lost its quorum.
 *
 * Does not check: a leader that is only cut off, or that an idle group becomes quiescent (hosts-at-rest does).
 */
export class Quiescence implements Checker {
  readonly name = 'quiescent-follower-wakes';
  readonly property =
    'A quiescent replica wakes by itself when its leader, or one of its followers, is gone (docs/reference/groups.md).';
  readonly watches = ['step', 'write-failed', 'stopped'] as const;
  hasExamined = false;
  readonly #options: QuiescenceOptions;
  /** The live state of each running replica. */
  readonly #states = new Map<NodeId, RaftState>();
  /** For each quiescent leader, the followers that were quiescent and in reach when it became so. */
  readonly #followers = new Map<NodeId, readonly NodeId[]>();
  /** For each quiescent replica whose leader or follower is gone, when that was first seen. */
  readonly #abandonedAtMs = new Map<NodeId, number>();

  constructor(options: QuiescenceOptions) {
    this.#options = options;
  }

  observe(world: WorldObservation): null {
    const observation = world.kind === 'replica' ? world.observation : null;
    if (observation?.kind === 'step') this.#states.set(world.replica, observation.state);
    else if (observation !== null || endsProcess(world)) this.#states.delete(world.replica);
    this.#noteFollowers(world.replica);
    return null;
  }

  isQuiescent(machine: NodeId): boolean {
    return this.#states.get(machine)?.rests === true;
  }

  /** Returns a description of the violation, if there is one. Call it at short intervals. */
  sample(nowMs: number): string | null {
    const { wakesWithinMs } = this.#options;
    for (const machine of this.#abandonedAtMs.keys())
      if (this.#lostPeerOf(machine) === null) this.#abandonedAtMs.delete(machine);
    for (const machine of this.#states.keys()) {
      const peer = this.#lostPeerOf(machine);
      if (peer === null) continue;
      this.hasExamined = true;
      const sinceMs = this.#abandonedAtMs.getOrInsert(machine, nowMs);
      if (nowMs - sinceMs > wakesWithinMs)
        return `${machine} is still quiescent ${wakesWithinMs} ms after it lost its ${this.#followers.has(machine) ? 'follower' : 'leader'}, ${peer}`;
    }
    return null;
  }

  #noteFollowers(machine: NodeId): void {
    const { isRunning, areConnected } = this.#options;
    const state = this.#states.get(machine);
    if (state?.rests !== true || state.role !== 'leader') this.#followers.delete(machine);
    else if (!this.#followers.has(machine)) {
      const follows = (id: NodeId): boolean =>
        id !== machine && this.isQuiescent(id) && this.#states.get(id)?.leader?.id === machine;
      const followers = [...this.#states.keys()].filter(follows);
      this.#followers.set(
        machine,
        followers.filter((id) => isRunning(id) && areConnected(id, machine)),
      );
    }
  }

  /** If the replica is quiescent and can notice that its leader or a follower is gone, returns that peer. */
  #lostPeerOf(machine: NodeId): NodeId | null {
    const { isRunning, keepsTime } = this.#options;
    const state = this.#states.get(machine);
    if (state?.rests !== true || state.leader === null || !isRunning(machine) || !keepsTime(machine))
      return null;
    const followers = this.#followers.get(machine);
    if (followers !== undefined)
      return followers.find((id) => !this.#states.has(id) && keepsTime(id)) ?? null;
    const { id } = state.leader;
    // A leader's host reports a change at its next heartbeat, which is late if its clock is faulty.
    const mayLead = this.#states.get(id)?.role === 'leader' || !keepsTime(id);
    return isRunning(id) && mayLead ? null : id;
  }
}
