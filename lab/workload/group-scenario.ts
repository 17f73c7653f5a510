import type { Scenario } from '../scenario/scenario.ts';

/**
 * The mean interval between the operations of a lightly loaded Raft group. It is longer than the group needs
 * to quiesce (stop its heartbeats while idle) and to elect a new leader.
 */
const OPERATION_INTERVAL_S = 6;

/**
 * Returns the scenario for one of several Raft groups, numbered from 0. Odd-numbered groups get a single
 * client with one operation every few seconds, so they quiesce (stop their heartbeats) between operations and
 * have to wake up during faults.
 */
export function scenarioOfGroup(scenario: Scenario, group: number): Scenario {
  if (group % 2 === 0) return scenario;
  const { workload, expect } = scenario;
  return {
    ...scenario,
    workload: { ...workload, clients: 1, operationsPerSecond: 1 / OPERATION_INTERVAL_S, overload: null },
    // Turn off the checks that need steady load: a client that is mostly idle cannot measure how long the
    // group was unavailable.
    expect: { ...expect, unavailableAtMostMs: null, settlesWithinMs: null, overloadRefused: false },
  };
}
