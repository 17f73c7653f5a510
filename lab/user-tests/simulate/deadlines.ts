import { EXPIRY_TIMER } from '../../../src/definition/replica/handlers/idempotency.ts';
import type { TimedState } from '../../../src/node/time/timed-state.ts';
import type { PendingTimer } from '../../../src/node/time/timer-queue.ts';
import type { TimerTable } from '../../../src/node/time/timer-table.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import type { WorldObservation } from '../../worlds/checkers/checker.ts';
import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';
import { internalsOf } from '../under-faults/instance/untyped-machine.ts';

export interface Deadline {
  readonly timer: string;
  /** The time of the simulation at which the timer is due. */
  readonly atMs: number;
}

interface Replica {
  readonly state: RaftState;
  readonly timers: TimerTable;
}

const NO_DEADLINE: Deadline = { timer: '', atMs: Number.POSITIVE_INFINITY };

/** Follows the replicas, to tell when the state machine's next timer is due, and whether the time may jump. */
export class Deadlines {
  readonly #cluster: WitnessedCluster;
  readonly #replicas = new Map<NodeId, Replica>();
  /** The log's time does not advance between two time records, so the moment of its last advance is needed too. */
  #logTime = { ms: 0, reachedAtMs: 0 };

  constructor(cluster: WitnessedCluster) {
    this.#cluster = cluster;
  }

  observe(world: WorldObservation): void {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return;
    const { state, timed } = world.observation;
    const { timers } = timed as TimedState;
    if (this.#replicas.get(world.replica)?.state !== state)
      this.#replicas.set(world.replica, { state, timers });
    if (timers.timeMs > this.#logTime.ms) this.#logTime = { ms: timers.timeMs, reachedAtMs: world.atMs };
  }

  /** The leader's next deadline. It is at infinity if no timer is pending, or no leader could fire one. */
  get next(): Deadline {
    const leader = this.#leader;
    if (leader === undefined) return NO_DEADLINE;
    const { id } = leader.state.self;
    const { clock } = this.#cluster.world.machine(id);
    const rate = clock.ratePerMille / 1000;
    const { ms, reachedAtMs } = this.#logTime;
    const first = firstOwnTimer(leader.timers);
    const delayed =
      first === undefined
        ? NO_DEADLINE
        : { timer: first.name, atMs: reachedAtMs + (first.dueAt - ms) / rate };
    const machine = this.#cluster.stateMachineOf(id);
    const dates = machine && internalsOf(machine)?.evaluation?.dates;
    if (dates === undefined) return delayed;
    const atMs = this.#cluster.nowMs + (dates.nextDateMs() - clock.wallMs) / rate;
    return atMs < delayed.atMs ? { timer: dates.nextDatedTimer() as string, atMs } : delayed;
  }

  /** Whether a leader has a quorum, and has applied its whole log. */
  get isLeaderCurrent(): boolean {
    const state = this.#leader?.state;
    return state !== undefined && state.appliedIndex === state.log.lastIndex;
  }

  /**
   * Whether a follower is about to receive entries. It restarts its count of the time when they arrive (see
   * `TimeKeeper`). If it received them after a jump and were then elected, the log would lack the time of that jump.
   */
  get areEntriesInFlight(): boolean {
    const state = this.#leader?.state;
    if (state === undefined) return false;
    return state.progress.some(
      ({ member: { id }, nearlyFull }) =>
        !nearlyFull &&
        this.#cluster.world.reaches(state.self.id, id) &&
        this.#replicas.get(id)?.state.log.lastIndex !== state.log.lastIndex,
    );
  }

  get #leader(): Replica | undefined {
    const { world } = this.#cluster;
    return world.leaderHasQuorum ? this.#replicas.get(world.leader() as NodeId) : undefined;
  }
}

/** A definition's hourly timer for idempotency records may be late, because the keys expire without it. */
function firstOwnTimer(timers: TimerTable): PendingTimer | undefined {
  if (timers.first?.name !== EXPIRY_TIMER) return timers.first;
  let first: PendingTimer | undefined;
  for (const timer of timers.list())
    if (timer.name !== EXPIRY_TIMER && (first === undefined || timer.dueAt < first.dueAt)) first = timer;
  return first;
}
