import type { NodeId } from '../../../../src/raft/identity.ts';
import type { ObservedReplicas } from '../stage.ts';
import { findHealthyMembers } from './healthy-quorum.ts';

export interface SteadyMajorityOptions {
  readonly nowMs: () => number;
  /** Returns the times at which a fault has started or ended so far, or a workload has disturbed the leader. */
  readonly changeTimes: () => readonly number[];
  /** A further condition that a healthy machine meets. */
  readonly isHealthy: (machine: NodeId) => boolean;
}

/** Follows which voters are a healthy and connected majority in the simulator's true state, and since when. */
export class SteadyMajority {
  /** Empty if there is no such majority. */
  members: readonly NodeId[] = [];
  readonly #replicas: ObservedReplicas;
  readonly #options: SteadyMajorityOptions;
  #changedAtMs = 0;
  #healthChangedAtMs = 0;
  #leader: NodeId | null = null;
  /** The ids of all healthy voters, if they contain a majority. */
  #healthy: string | undefined;

  constructor(replicas: ObservedReplicas, options: SteadyMajorityOptions) {
    this.#replicas = replicas;
    this.#options = options;
  }

  /** The time of the last change of `members` or of the faults. */
  get sinceMs(): number {
    return Math.max(this.#changedAtMs, ...this.#options.changeTimes());
  }

  /** Like `sinceMs`, but ignores the changes in which only the leadership moved to an overlapping majority. */
  get sameHealthSinceMs(): number {
    return Math.max(this.#healthChangedAtMs, ...this.#options.changeTimes());
  }

  /** Call it at short intervals. */
  sample(): void {
    const replicas = this.#replicas;
    const leader = replicas.leader();
    const found = findHealthyMembers(replicas, {
      isHealthy: (member) => replicas.isHealthy(member) && this.#options.isHealthy(member.id),
      // If several majorities overlap, only the one with the leader can serve.
      first: leader,
    });
    const members = found?.quorum.map(({ id }) => id).sort() ?? [];
    const healthy = found?.healthy.map(({ id }) => id).join();
    const followsLeader = leader !== this.#leader && healthy === this.#healthy;
    [this.#leader, this.#healthy] = [leader, healthy];
    if (members.join() === this.members.join()) return;
    this.members = members;
    this.#changedAtMs = this.#options.nowMs();
    if (!followsLeader) this.#healthChangedAtMs = this.#changedAtMs;
  }
}
