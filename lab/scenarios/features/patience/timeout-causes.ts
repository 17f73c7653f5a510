import type { NodeId } from '../../../../src/raft/identity.ts';
import { isQuorumEnough } from '../../../worlds/checkers/liveness/service-obligations.ts';
import { MemberLag } from '../../../worlds/world/availability/member-lag.ts';
import { SteadyMajority } from '../../../worlds/world/availability/steady-majority.ts';
import type { CheckedGroup } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { RECONNECTS_WITHIN_MS, SETTLING_TIMEOUTS } from '../../generators/generate-lasting.ts';

export const timeoutsChecker = 'timeouts-have-causes';

/** Returns how long a cause can delay an answer after it has ended (docs/reference/guarantees.md#progress). */
export const answersWithinMs = (electionTimeoutMs: number): number =>
  SETTLING_TIMEOUTS * electionTimeoutMs + RECONNECTS_WITHIN_MS;

/**
 * Judges the timeouts of one group's calls. The causes are a change of the faults, an election, and a member or leader
 * that is behind or outside the healthy majority. To every other checker, a forgotten call is just an unknown outcome.
 *
 * Does not check: calls on learners, or calls whose timeout is shorter than `answersWithinMs`.
 */
export class TimeoutCauses {
  readonly #group: CheckedGroup;
  readonly #majority: SteadyMajority;
  readonly #lag: MemberLag;
  /** Since when each member has been able to serve. */
  readonly #ableSinceMs = new Map<NodeId, number>();

  constructor({ cluster, faultTimes }: SimulatedRun, group: CheckedGroup) {
    this.#group = group;
    this.#lag = new MemberLag(group.replicas, group.scenario.cluster.electionTimeout.toMs);
    this.#majority = new SteadyMajority(group.replicas, {
      nowMs: () => cluster.nowMs,
      changeTimes: faultTimes,
      isHealthy: () => true,
    });
  }

  /** Call it at short intervals. */
  sample(nowMs: number): void {
    const { replicas, scenario, clients } = this.#group;
    this.#majority.sample();
    this.#lag.sample(nowMs);
    const able = this.#majority.members.filter((id) => !this.#lag.behind.includes(id));
    const isLed =
      able.includes(replicas.leader() ?? '') && isQuorumEnough(scenario, clients.history.operations);
    for (const id of replicas.machineIds) {
      if (!isLed || !able.includes(id)) this.#ableSinceMs.delete(id);
      else if (!this.#ableSinceMs.has(id)) this.#ableSinceMs.set(id, nowMs);
    }
  }

  /** Describes why the timeout of a call that was made on this machine was needless, or returns null. */
  whyNeedless(machine: NodeId, call: { readonly fromMs: number; readonly toMs: number }): string | null {
    const { replicas, scenario } = this.#group;
    const ableSinceMs = this.#ableSinceMs.get(machine);
    if (ableSinceMs === undefined) return null;
    const sinceMs = Math.max(ableSinceMs, this.#majority.sinceMs, replicas.leaderships.at(-1)?.atMs ?? 0);
    if (call.toMs - Math.max(sinceMs, call.fromMs) <= answersWithinMs(scenario.cluster.electionTimeout.toMs))
      return null;
    return `${machine} had been healthy and up to date under one leader since ${Math.round(sinceMs)} ms`;
  }
}
