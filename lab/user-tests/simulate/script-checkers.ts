import { staysWithinDrift } from '../../model/scenario/checks/lease-checks.ts';
import { hasFault, hasTrueClocks } from '../../model/scenario/fault-traits.ts';
import type { Scenario, TimelineStep } from '../../model/scenario/scenario.ts';
import type { Checker, Violation, WorldObservation } from '../../worlds/checkers/checker.ts';
import { CheckerSet } from '../../worlds/checkers/checker-set.ts';
import { SessionLifetime } from '../../worlds/checkers/history/session-lifetime.ts';
import { FailureIsFinal } from '../../worlds/checkers/premises/failure-is-final.ts';
import { LogJustified } from '../../worlds/checkers/premises/log-justified.ts';
import { ReadConfirmed } from '../../worlds/checkers/premises/read-confirmed.ts';
import { ReadIndex } from '../../worlds/checkers/premises/read-index.ts';
import { RefusalConfirmed } from '../../worlds/checkers/premises/refusal-confirmed.ts';
import { StalenessBound } from '../../worlds/checkers/premises/staleness-bound.ts';
import { VoteJustified } from '../../worlds/checkers/premises/vote-justified.ts';
import { CoreInvariants } from '../../worlds/checkers/raft/core-invariants.ts';
import { DeposedLeaders } from '../../worlds/checkers/raft/deposed-leaders.ts';
import { LeaseExclusive } from '../../worlds/checkers/raft/lease-exclusive.ts';
import { MessageSizes } from '../../worlds/checkers/raft/message-sizes.ts';
import { MessagesHandled } from '../../worlds/checkers/raft/messages-handled.ts';
import { OneCluster } from '../../worlds/checkers/raft/one-cluster.ts';
import { TimersFire } from '../../worlds/checkers/raft/timers-fire.ts';
import { ReportsAgree } from '../../worlds/checkers/reports/reports-agree.ts';
import { raftCheckers } from '../../worlds/checkers/standard-checkers.ts';
import type { Operation } from '../../worlds/workload/history.ts';
import { operationOf } from '../../worlds/world/results/shown-call.ts';
import { operationOf as callNumberOf } from '../under-faults/cluster/sent-command.ts';
import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';

/** Checkers that make the same assumption about the faults. */
interface Group {
  readonly appliesTo: (scenario: Scenario) => boolean;
  readonly checkers: CheckerSet;
}

/**
 * Runs the fuzzer's checkers on a script's cluster. The fuzzer chooses them by the faults of its scenario, but a
 * script's faults are not known in advance. So the strict and the lenient form of a checker both run from the
 * start, and a group is dropped when the script injects a fault that breaks its assumption.
 */
export class ScriptCheckers {
  #scenario: Scenario;
  #groups: readonly Group[] = [];

  constructor(scenario: Scenario, cluster: WitnessedCluster, areLeftOut = false) {
    const { clockDriftPerMille } = scenario.cluster;
    this.#scenario = scenario;
    if (areLeftOut) return;
    this.#groups = [
      group(() => true, untimedCheckers(cluster)),
      group(
        ({ timeline }) => staysWithinDrift(timeline, clockDriftPerMille ?? 0),
        [new ReadIndex(true), ...(clockDriftPerMille === null ? [] : [new LeaseExclusive()])],
      ),
      group(
        (soFar) => !hasFault(soFar, 'clock'),
        [new VoteJustified(true), new ReadConfirmed(true), new SessionLifetime()],
      ),
      group(hasTrueClocks, [new RefusalConfirmed(true), new StalenessBound(), new TimersFire()]),
    ].filter(({ appliesTo }) => appliesTo(scenario));
  }

  /** Drops the checkers that would mistake the effects of these steps for a bug. */
  allowFor(steps: readonly TimelineStep[]): void {
    this.#scenario = { ...this.#scenario, timeline: [...this.#scenario.timeline, ...steps] };
    this.#groups = this.#groups.filter(({ appliesTo }) => appliesTo(this.#scenario));
  }

  /** A jump of the time looks like a pause of every process. */
  allowForJumps(): void {
    this.#groups = this.#groups.filter(({ appliesTo }) => appliesTo !== hasTrueClocks);
  }

  observe(observation: WorldObservation): Violation | null {
    return this.#first((checkers) => checkers.observe(observation));
  }

  finish(atMs: number): Violation | null {
    return this.#first((checkers) => checkers.finish(atMs));
  }

  #first(check: (checkers: CheckerSet) => Violation | null): Violation | null {
    let first: Violation | null = null;
    for (const { checkers } of this.#groups) {
      const violation = check(checkers);
      first ??= violation;
    }
    return first;
  }
}

function group(appliesTo: Group['appliesTo'], checkers: readonly Checker[]): Group {
  return { appliesTo, checkers: new CheckerSet(checkers) };
}

function untimedCheckers(cluster: WitnessedCluster): Checker[] {
  return [
    new OneCluster(),
    ...raftCheckers(),
    new DeposedLeaders(),
    new CoreInvariants(),
    new VoteJustified(false),
    new LogJustified(),
    new ReadIndex(false),
    new ReadConfirmed(false),
    new RefusalConfirmed(false),
    failureIsFinal(cluster),
    new MessagesHandled(),
    new MessageSizes(),
    new ReportsAgree((id) => cluster.world.machine(id).node),
  ];
}

/** The checker identifies a command by the value that it writes, so each is presented as a write of its number. */
function failureIsFinal(cluster: WitnessedCluster): Checker {
  const history = {
    get operations(): Operation[] {
      return cluster.shownCalls.map((call, number) => ({
        ...operationOf(call, number, 0),
        call: { kind: 'write', key: call.text, value: number },
      }));
    },
  };
  return new FailureIsFinal(history, (payload) => ({ kind: 'write', key: '', value: callNumberOf(payload) }));
}
