import type { NodeId } from '../../../../src/raft/identity.ts';
import type { BegunStep, Expectations, Fault, FiredStep } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../checker.ts';

/** The leadership information that `LeadershipBounds` needs from the cluster. */
export interface Leaders {
  /** The ids of the replicas that are currently voting members of the cluster. */
  readonly replicas: readonly NodeId[];
  leader(): NodeId | null;
  termLedBy(id: NodeId): number;
  readonly leaderships: readonly { readonly replica: NodeId; readonly term: number }[];
}

export interface LeadershipBoundsOptions {
  readonly leaders: Leaders;
  readonly expect: Expectations;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  readonly begun: () => readonly BegunStep[];
  readonly onViolation: (violation: Violation) => void;
}

/** What the faults did in the time that a bound allows. */
interface Period {
  /** The effects that lasted for the whole period. */
  readonly throughout: Effects;
  /** The effects that applied at any time in it. */
  readonly atAnyTime: Effects;
}

interface Effects {
  isDisabled(id: NodeId): boolean;
  /** Whether no message passes in at least one direction. */
  areSeparated(one: NodeId, other: NodeId): boolean;
}

/**
 * Checks how quickly a cluster reacts when it loses its leader: a majority must elect a new one, and a leader that is
 * cut off from its quorum must step down, each within the scenario's time limit.
 *
 * A bound is judged when its time is up, by the links that were cut and the replicas that were disabled. Equal faults
 * are therefore checked equally, whichever side their steps name, and however many steps they take. A bound is not
 * checked if the leader was back before the limit, or if the faults left no majority that could elect.
 */
export class LeadershipBounds {
  static readonly newLeader = 'new-leader-within';
  static readonly stepDown = 'step-down-within';
  /** The names of the bounds that no fault has tested yet. */
  readonly unchecked = new Set<string>([LeadershipBounds.newLeader, LeadershipBounds.stepDown]);
  readonly #options: LeadershipBoundsOptions;

  constructor(options: LeadershipBoundsOptions) {
    this.#options = options;
  }

  /** Schedules the checks of the bounds. Call it just before the fault is injected, while the leader still runs. */
  onInject(fired: FiredStep): void {
    const { leaders, expect } = this.#options;
    const { step, atMs } = fired;
    const leader = leaders.leader();
    if (leader === null || !(cutsLinks(step.fault) || disablesReplicas(step.fault))) return;
    const term = leaders.termLedBy(leader);
    const followers = leaders.replicas.filter((id) => id !== leader);
    const voters = leaders.replicas.length;
    const isMajority = (count: number): boolean => 2 * count > voters;

    this.#check(LeadershipBounds.newLeader, expect.newLeaderWithinMs, fired, leader, (period, withinMs) => {
      const electors = findElectors(leader, followers, period);
      if (!isMajority(electors.length)) return undefined;
      const isSuccessor = (id: NodeId): boolean => id !== leader && !period.throughout.isDisabled(id);
      if (leaders.leaderships.some((one) => one.term > term && isSuccessor(one.replica))) return null;
      return (
        `${leader}, leader of term ${term}, was disabled by a fault at ${atMs} ms, and within ` +
        `${withinMs} ms none of ${electors.join(', ')} led a later term`
      );
    });
    if (!cutsLinks(step.fault)) return;
    this.#check(LeadershipBounds.stepDown, expect.stepDownWithinMs, fired, leader, (period, withinMs) => {
      const separated = followers.filter((id) => period.throughout.areSeparated(leader, id));
      if (isMajority(voters - separated.length) || period.atAnyTime.isDisabled(leader)) return undefined;
      if (leaders.termLedBy(leader) !== term) return null;
      return `${leader} was partitioned from the majority at ${atMs} ms and ${withinMs} ms later it still leads term ${term}`;
    });
  }

  /** @param judge - Returns the violation's message, null if the bound held, or undefined if it did not apply. */
  #check(
    checker: string,
    withinMs: number | null,
    { step, atMs }: FiredStep,
    leader: NodeId,
    judge: (period: Period, withinMs: number) => string | null | undefined,
  ): void {
    if (withinMs === null || (step.forMs !== null && step.forMs <= withinMs)) return;
    const { schedule, begun, onViolation } = this.#options;
    schedule(withinMs, checker, () => {
      const overlapping = begun().filter(({ healedAtMs }) => healedAtMs === null || healedAtMs > atMs);
      const lasting = overlapping.filter((one) => one.atMs <= atMs && one.healedAtMs === null);
      if (!lasting.some((one) => one.step === step && affects(one, leader))) return;
      const message = judge({ throughout: effectsOf(lasting), atAnyTime: effectsOf(overlapping) }, withinMs);
      if (message === undefined) return;
      this.unchecked.delete(checker);
      if (message !== null) onViolation({ checker, message, atMs: atMs + withinMs, withinMs });
    });
  }
}

/** Returns the largest set of followers that have lost the leader, and that run and reach each other. */
function findElectors(leader: NodeId, followers: readonly NodeId[], period: Period): readonly NodeId[] {
  const { throughout, atAnyTime } = period;
  const candidates = followers.filter(
    (id) =>
      !atAnyTime.isDisabled(id) && (throughout.isDisabled(leader) || throughout.areSeparated(leader, id)),
  );
  const largestOf = ([first, ...rest]: readonly NodeId[]): readonly NodeId[] => {
    if (first === undefined) return [];
    const reached = rest.filter((id) => !atAnyTime.areSeparated(first, id));
    const withFirst = [first, ...largestOf(reached)];
    const without = reached.length === rest.length ? [] : largestOf(rest);
    return without.length > withFirst.length ? without : withFirst;
  };
  return largestOf(candidates);
}

function effectsOf(steps: readonly BegunStep[]): Effects {
  const disabled = steps.flatMap(({ step, on }) => (disablesReplicas(step.fault) ? on : []));
  const cut = steps.flatMap(({ step, links }) => (cutsLinks(step.fault) ? links : []));
  return {
    isDisabled: (id) => disabled.includes(id),
    areSeparated: (one, other) =>
      cut.some(({ from, to }) => (from === one && to === other) || (from === other && to === one)),
  };
}

function affects({ step, on, links }: BegunStep, id: NodeId): boolean {
  return cutsLinks(step.fault) ? links.some(({ from, to }) => from === id || to === id) : on.includes(id);
}

/** Whether no message crosses the fault's links while it lasts. */
function cutsLinks(fault: Fault): boolean {
  return fault.kind === 'partition'
    ? fault.flap === undefined
    : fault.kind === 'network' && fault.lossPerMille === 1000;
}

/** Whether the fault's replicas can neither lead nor vote. */
function disablesReplicas(fault: Fault): boolean {
  if (fault.kind === 'disk') return fault.how === 'hangs' || (fault.how === 'fills' && fault.bytesLeft === 0);
  return ['crash', 'close', 'pause', 'suspend', 'wipe'].includes(fault.kind);
}
