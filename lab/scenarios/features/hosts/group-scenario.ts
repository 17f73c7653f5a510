import type { GroupId } from '../../../../src/raft/identity.ts';
import { isBaselineCalm } from '../../../model/scenario/fault-traits.ts';
import { baselinesOf } from '../../../model/scenario/link-settings.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';

/**
 * The mean interval between the operations of a lightly loaded Raft group, in election timeouts. It is longer
 * than the group needs to quiesce (stop its heartbeats while idle) and to elect a new leader.
 */
const OPERATION_INTERVAL_TIMEOUTS = 6;
const OPERATION_INTERVAL_MIN_MS = 1_500;
/** The time allowed for the queue of a link with limited bandwidth to drain. */
const QUEUE_DELAY_MS = 3_000;
/** The time allowed for TCP to retransmit. The simulator's longest retransmission timeout is 3.2 s. */
const RETRANSMISSION_MS = 4_000;
/** Within these limits, the messages that a fault has delayed arrive before the groups come to rest. */
const LATENCY_MS_MAX = 1_500;
const BYTES_PER_SECOND_MIN = 5 * 1024;

/** Returns the name of one of the Raft groups after the first. Groups are numbered from 0. */
export function groupName(group: number): GroupId {
  return `g${group + 1}`;
}

/**
 * Returns the scenario for one of several Raft groups, numbered from 0. Odd-numbered groups get a single
 * client with one operation every few seconds, so they quiesce (stop their heartbeats) between operations and
 * have to wake up during faults. A group that has faults of its own gets no `calls`, because their checks
 * cannot follow a group that is recreated.
 */
export function scenarioOfGroup(ofFirst: Scenario, group: number): Scenario {
  const given = { ...ofFirst, workload: { ...ofFirst.workload, coordination: undefined } };
  const isTarget = given.timeline.some(
    ({ fault }) => fault.kind === 'group' && fault.group === groupName(group),
  );
  const scenario = isTarget
    ? { ...withoutBoundsOnOutages(given), workload: { ...given.workload, calls: undefined } }
    : given;
  if (group % 2 === 0) return scenario;
  const { cluster, workload, expect } = scenario;
  const intervalMs = Math.max(
    OPERATION_INTERVAL_MIN_MS,
    OPERATION_INTERVAL_TIMEOUTS * cluster.electionTimeout.toMs,
  );
  return {
    ...scenario,
    workload: {
      ...workload,
      clients: 1,
      operationsPerSecond: 1_000 / intervalMs,
      overload: null,
      calls: workload.calls && { ...workload.calls, perSecond: 1_000 / intervalMs },
    },
    // Turn off the checks that need steady load: a client that is mostly idle cannot measure how long the
    // group was unavailable.
    expect: { ...expect, unavailableAtMostMs: null, settlesWithinMs: null, overloadRefused: false },
  };
}

/** Turns off the expectations that a group cannot meet while a fault closes or removes its replicas. */
function withoutBoundsOnOutages(scenario: Scenario): Scenario {
  const bounds = { newLeaderWithinMs: null, stepDownWithinMs: null, unavailableAtMostMs: null };
  return {
    ...scenario,
    expect: { ...scenario.expect, ...bounds, settlesWithinMs: null, majorityServesWithinMs: undefined },
  };
}

/** Returns the longest time for which a message can be in flight during the scenario. */
export function messageDelayMaxMs({ network, cluster, timeline }: Scenario): number {
  const links = [
    ...baselinesOf({ network, cluster }),
    ...timeline.flatMap(({ fault }) => (fault.kind === 'network' ? [fault] : [])),
  ];
  const isLimited = links.some(({ bytesPerSecond }) => (bytesPerSecond ?? null) !== null);
  return (
    Math.max(...links.map(({ latency }) => latency?.toMs ?? 0)) +
    (isLimited ? QUEUE_DELAY_MS : 0) +
    (network.tcp === undefined ? 0 : RETRANSMISSION_MS)
  );
}

/** Whether a fault can delay messages until long after the load has ended. */
export function delaysMessagesLong({ timeline }: Scenario): boolean {
  return timeline.some(
    ({ fault }) =>
      fault.kind === 'network' &&
      ((fault.latency?.toMs ?? 0) > LATENCY_MS_MAX ||
        (fault.bytesPerSecond ?? BYTES_PER_SECOND_MIN) < BYTES_PER_SECOND_MIN),
  );
}

/**
 * Returns how long after the start of the timeline a group still has no reason to hold an election, because
 * all faults until then are those of other groups.
 */
export function undisturbedForMs(scenario: Scenario, group: GroupId): number {
  const deposes = scenario.workload.calls?.kinds.some((kind) => kind === 'step-down' || kind === 'transfer');
  if (!isBaselineCalm(scenario) || deposes === true) return 0;
  const first = scenario.timeline.find(({ fault }) => fault.kind !== 'group' || fault.group === group);
  return first?.atMs ?? scenario.durationMs;
}
