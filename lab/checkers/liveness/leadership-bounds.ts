import type { NodeId } from '../../../src/raft/identity.ts';
import type { Expectations, Fault, FiredStep } from '../../scenario/scenario.ts';
import type { Violation } from '../checker.ts';

/** The leadership information that `LeadershipBounds` needs from the cluster. */
export interface Leaders {
  /** The ids of the replicas that are currently voting members of the cluster. */
  readonly replicas: readonly NodeId[];
  leader(): NodeId | null;
  termLedBy(id: NodeId): number;
  readonly leaderships: readonly { readonly replica: NodeId; readonly term: number }[];
}

type Schedule = (delayMs: number, label: string, callback: () => void) => void;

/**
 * Checks how quickly a cluster reacts when a fault disables its leader: the other replicas must elect a new
 * leader, and a partitioned leader must step down, each within the scenario's time limit. Faults that end
 * before the limit, or that leave no majority, are not checked.
 */
export class LeadershipBounds {
  static readonly newLeader = 'new-leader-within';
  static readonly stepDown = 'step-down-within';
  /** The names of the bounds that no fault has tested yet. */
  readonly unchecked = new Set<string>([LeadershipBounds.newLeader, LeadershipBounds.stepDown]);
  readonly #leaders: Leaders;
  readonly #expect: Expectations;
  readonly #schedule: Schedule;
  readonly #onViolation: (violation: Violation) => void;

  constructor(
    leaders: Leaders,
    expect: Expectations,
    schedule: Schedule,
    onViolation: (violation: Violation) => void,
  ) {
    this.#leaders = leaders;
    this.#expect = expect;
    this.#schedule = schedule;
    this.#onViolation = onViolation;
  }

  /**
   * If the fault will disable the leader, schedules checks that a new leader is elected in time and, for a
   * partition, that the old one steps down in time. Call it just before the fault is injected.
   */
  onInject({ step, on, atMs }: FiredStep): void {
    const leader = this.#leaders.leader();
    if (leader === null || !(on.includes(leader) || 'groups' in step.fault)) return;
    const others = largestSideWithout(leader, this.#leaders.replicas, step.fault, on);
    if (2 * others.length <= this.#leaders.replicas.length) return;
    const { fault } = step;
    const { kind } = fault;
    if (!disablesLeader(fault)) return;

    const term = this.#leaders.termLedBy(leader);
    const lasts = (boundMs: number): boolean => step.forMs === null || step.forMs > boundMs;
    const { newLeaderWithinMs, stepDownWithinMs } = this.#expect;
    if (newLeaderWithinMs !== null && lasts(newLeaderWithinMs)) {
      this.#schedule(newLeaderWithinMs, LeadershipBounds.newLeader, () => {
        this.unchecked.delete(LeadershipBounds.newLeader);
        const elected = this.#leaders.leaderships.some((l) => l.term > term && others.includes(l.replica));
        if (elected) return;
        this.#onViolation({
          checker: LeadershipBounds.newLeader,
          message:
            `${leader}, leader of term ${term}, was disabled by a fault at ${atMs} ms, and within ` +
            `${newLeaderWithinMs} ms none of ${others.join(', ')} led a later term`,
          atMs: atMs + newLeaderWithinMs,
          withinMs: newLeaderWithinMs,
        });
      });
    }
    if (stepDownWithinMs !== null && lasts(stepDownWithinMs) && kind === 'partition') {
      this.#schedule(stepDownWithinMs, LeadershipBounds.stepDown, () => {
        this.unchecked.delete(LeadershipBounds.stepDown);
        if (this.#leaders.termLedBy(leader) !== term) return;
        this.#onViolation({
          checker: LeadershipBounds.stepDown,
          message:
            `${leader} was partitioned from the majority at ${atMs} ms and ${stepDownWithinMs} ms later ` +
            `it still leads term ${term}`,
          atMs: atMs + stepDownWithinMs,
          withinMs: stepDownWithinMs,
        });
      });
    }
  }
}

/**
 * Returns whether the fault makes it impossible for a leader to continue. A leader that can still reach some
 * peers may continue; a leader whose disk hangs or is full cannot.
 */
function disablesLeader(fault: Fault): boolean {
  switch (fault.kind) {
    case 'partition':
      return fault.shape === 'cut-off' && fault.from === null && fault.flap === undefined;
    case 'disk':
      return fault.how === 'hangs' || (fault.how === 'fills' && fault.bytesLeft === 0);
    default:
      return ['crash', 'close', 'pause', 'suspend', 'wipe'].includes(fault.kind);
  }
}

type Side = readonly NodeId[];

/** Returns the largest set of voters that a fault leaves connected to each other, but separates from the leader. */
function largestSideWithout(leader: NodeId, voters: Side, fault: Fault, on: Side): Side {
  const groups = 'groups' in fault ? (fault.groups ?? []) : [];
  const sides = [...groups, voters.filter((id) => !on.includes(id))]
    .filter((side) => !side.includes(leader))
    .map((side) => side.filter((id) => voters.includes(id)));
  return sides.reduce<Side>((largest, side) => (side.length > largest.length ? side : largest), []);
}
