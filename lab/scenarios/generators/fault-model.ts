import { parseDuration, parseDurationRange } from '../../../src/tooling/durations.ts';
import { isRedundant, RESTART_WITHIN_MS } from '../../model/scenario/fault-traits.ts';
import { MIN_VOTERS } from '../../worlds/faults/legal-change.ts';
import type { ScenarioDocument, Settings, StepDocument } from './document.ts';

/** The clock drift bound, in percent, that is configured for replicas that use leases. */
export const driftPercent = 20;
/**
 * The rates of a slow and a fast clock in generated clock faults, relative to true time. They differ by no
 * more than `driftPercent`, the drift that lease reads are configured to tolerate.
 */
const SLOW = 0.9;
const FAST = 1.1;
/**
 * The smallest clock jump, and below it the lowest client operation rate, in generated scenarios that combine
 * clock jumps with lease reads. Leases are safe only if a replica detects the jump. These minimums ensure
 * that the replica reads its clock, and so detects the jump, before the fault ends and the clock jumps back.
 */
const JUMP_MIN_MS = 1_000;
const OPERATIONS_PER_SECOND_MIN = 20;
/** The seconds that a generated scenario allows the cluster for recovering after the last fault. */
const RECOVERY_S = 30;
/** The seconds allowed for a membership change to complete, counted from when the scenario requests it. */
const MEMBERSHIP_CHANGE_S = 60;

/**
 * Removes the faults that Kontiki does not claim to tolerate, and sets deadlines that a correct cluster can
 * meet. The restrictions are:
 *
 * - At most one server is lost, once, and only in a cluster of three or more. A server is lost when its disk
 *   is wiped, rolled back or corrupted, or when it moves to a new address. A moved server is unreachable until it contacts
 *   a leader, which it must find among the members that it knows. Bit rot that names its replicas may instead
 *   hit a minority of them, any number of times.
 * - An `unmount` may take the directories of any number of servers, once. The members then stay the same, no group is
 *   recreated, and nothing else is lost, except the followers' snapshots if only the leader's directory is taken.
 * - With lease reads, clock rates stay within the configured drift. Clocks also do not jump undetectably,
 *   that is, while a process is paused, or by so little that the process does not read the clock in between.
 * - No single link of the leader is cut while a disk hangs or is full. If that disk is the leader's, the
 *   leader cannot know that the others could do without it, and does not step down (docs/internals/decisions/0009).
 * - With external clients, the members are never all replaced. That could happen within the seconds that a
 *   client needs to detect a dead connection, and the client would lose the cluster.
 * - No message of a wiped server arrives long after its successor has started. A replica that received one
 *   while bootstrapping again would have to assume that another cluster exists (docs/internals/decisions/0015).
 */
export function restrictToFaultModel(document: ScenarioDocument): ScenarioDocument {
  const { cluster, expect: given } = document;
  const tolerated = withoutSingleLinkPartitions(
    withOneUnmount(document.timeline) ?? withOneLoss(document.timeline, cluster.replicas),
  );
  const hasLeases = 'clock-drift' in cluster;
  const timeline = hasLeases ? withValidLeases(tolerated) : tolerated;
  const { 'membership-within': _, ...expect } = given;
  // Each injected disk or state machine failure can force a restart, which delays recovery and membership
  // changes. Extend both deadlines by the total restart time.
  const restartsS = (RESTART_WITHIN_MS / 1000) * countFailures(timeline);
  const changes = timeline.some(({ fault }) => 'membership' in fault);
  const membershipDeadline = changes ? { 'membership-within': `${MEMBERSHIP_CHANGE_S + restartsS}s` } : {};
  const recovery = `${RECOVERY_S + restartsS}s`;
  const { outside, ...inside } = document.workload;
  const isOutside = cluster.replicas > 1 && outside !== undefined;
  const hasClients = isOutside || Object(inside.coordination).clients > 0;
  const workload = {
    ...inside,
    ...(isOutside ? { outside } : {}),
    ...(hasLeases && timeline.some(jumps) ? { 'operations-per-second': raisedOperationRate(inside) } : {}),
  };
  return {
    ...document,
    cluster: hasClients ? withOverlappingMemberships(cluster) : cluster,
    workload,
    timeline,
    expect: { ...expect, 'recovery-within': recovery, ...membershipDeadline },
  };
}

/**
 * Limits the number of spare servers so that any two cluster configurations of a run have a member in common.
 * A client outside the cluster then always knows the address of a current member. This relies on random
 * membership changes leaving at least three voters, or the initial number if that is smaller.
 */
function withOverlappingMemberships(cluster: ScenarioDocument['cluster']): ScenarioDocument['cluster'] {
  const { replicas, spares } = cluster;
  if (spares === undefined) return cluster;
  const sparesMax = 2 * Math.min(MIN_VOTERS, replicas) - 1 - replicas;
  return { ...cluster, spares: Math.min(Number(spares), sparesMax) };
}

/**
 * Counts the disk operations and state machine commands that the timeline makes fail. In the worst case one
 * replica hits all these failures one after another, restarting each time, long after the last fault was
 * injected.
 */
function countFailures(timeline: Timeline): number {
  const counts = timeline.map(({ fault: { disk, 'state-machine': stateMachine, times = 1 } }) => {
    const { fail, times: operations = 1 } = Object(disk);
    const { throw: commands = 0 } = Object(stateMachine);
    return Number(times) * (Number(commands) + (fail === undefined ? 0 : Number(operations)));
  });
  return counts.reduce((sum, count) => sum + count, 0);
}

type Timeline = readonly StepDocument[];

/** Returns null if the timeline has no `unmount`. */
function withOneUnmount(timeline: Timeline): Timeline | null {
  const unmount = timeline.find(({ fault }) => 'unmount' in fault)?.fault;
  if (unmount === undefined) return null;
  return timeline.filter(({ fault }) => {
    if ('unmount' in fault) return fault === unmount;
    const { on, rot } = Object(fault.disk);
    if (unmount.unmount === 'leader' && on === 'all followers' && rot === 'snapshots') return true;
    return !losesServer(fault) && !('membership' in fault) && !isGroupFault(fault, 'recreate');
  });
}

function withOneLoss(timeline: Timeline, replicas: number): Timeline {
  const changes = timeline.filter(({ fault }) => 'membership' in fault);
  // Check whether the scenario has a membership change that is not random. An explicit removal or demotion
  // may leave only two voters, and a cluster of two cannot tolerate losing a server's disk.
  const shrinks = changes.some(({ fault: { membership } }) => !has(membership, 'any'));
  // A group cannot be bootstrapped while one of its members is not at the address that the others were given.
  const recreates = timeline.some(({ fault }) => isGroupFault(fault, 'recreate'));
  let mayLose = replicas >= 3 && !shrinks;
  const hasLateMessages = timeline.some(
    ({ fault }) => has(fault.network, 'latency') && isLate(fault.network),
  );
  const damaged = new Set<string>();
  const damagedMax = changes.length > 0 ? 1 : Math.floor((replicas - 1) / 2);
  return timeline.filter(({ fault }) => {
    if (!losesServer(fault)) return true;
    const { on, rot } = Object(fault.disk);
    if (rot !== undefined && /^n\d+$/.test(on) && !('every' in fault) && (mayLose || damaged.size > 0)) {
      mayLose = false;
      if (damaged.size < damagedMax) damaged.add(on);
      return damaged.has(on);
    }
    const isMove = has(fault.crash, 'moves');
    const isWipe = 'wipe' in fault || isGroupFault(fault, 'remove', 'leave');
    const isTolerated =
      mayLose &&
      !('every' in fault) &&
      !(isMove && (changes.length > 0 || recreates)) &&
      !(isWipe && hasLateMessages) &&
      // An old volume would bring back a replica of the group's former cluster, which the checkers cannot follow.
      !('old-volume' in fault && recreates);
    if (isTolerated) mayLose = false;
    return isTolerated;
  });
}

/**
 * Whether a fault makes the cluster lose a server, rather than just interrupting it: its disk is wiped, rolled back or
 * corrupted, a group is removed from it or takes its vote away, or it restarts at an address that its peers do
 * not know.
 */
export function losesServer(fault: Settings): boolean {
  const losesData = has(fault.disk, 'rot') && !isRedundant(Object(fault.disk).rot);
  return (
    'wipe' in fault ||
    'old-volume' in fault ||
    'delete-directory' in fault ||
    losesData ||
    has(fault.crash, 'moves') ||
    isGroupFault(fault, 'remove', 'leave', 'demote')
  );
}

const isGroupFault = ({ group }: Settings, ...actions: string[]): boolean =>
  actions.includes(Object(group).do);

/**
 * With a network latency above this, a message sent before a server's disk was wiped could arrive after that
 * server has rejoined the cluster.
 */
const LATE_MS = 1_000;

function isLate(network: unknown): boolean {
  const range = parseDurationRange(String(Reflect.get(Object(network), 'latency')));
  return range.ok && range.value.toMs > LATE_MS;
}

function withoutSingleLinkPartitions(timeline: Timeline): Timeline {
  const disksFail = timeline.some(({ fault: { disk } }) => has(disk, 'hang') || has(disk, 'full'));
  return disksFail ? timeline.filter(({ fault }) => !has(fault.partition, 'from')) : timeline;
}

function withValidLeases(timeline: Timeline): Timeline {
  const detectable = timeline.filter(isDetectable);
  return detectable.filter(jumpsOrPauses(detectable)).map(withinDrift);
}

/**
 * Returns a filter that drops either all clock jumps or all process pauses, keeping the kind that comes first
 * in the timeline. A paused process cannot detect a clock jump, so lease reads do not tolerate both together.
 */
function jumpsOrPauses(timeline: Timeline): (step: StepDocument) => boolean {
  const first = timeline.find((step) => jumps(step) || pausesProcess(step));
  return first !== undefined && jumps(first) ? (step) => !pausesProcess(step) : (step) => !jumps(step);
}

const jumps = ({ fault }: StepDocument): boolean => has(fault.clock, 'offset');
const pausesProcess = ({ fault }: StepDocument): boolean => 'pause' in fault || 'suspend' in fault;

function isDetectable(step: StepDocument): boolean {
  if (!jumps(step)) return true;
  const byMs = parseDuration(String(Reflect.get(Object(step.fault.clock), 'offset')).replace('-', ''));
  return byMs.ok && byMs.value >= JUMP_MIN_MS;
}

const raisedOperationRate = ({ 'operations-per-second': rate }: Settings): number =>
  Math.max(Number(rate), OPERATIONS_PER_SECOND_MIN);

function has(settings: unknown, name: string): boolean {
  return typeof settings === 'object' && settings !== null && name in settings;
}

function withinDrift(step: StepDocument): StepDocument {
  const { clock } = step.fault;
  if (typeof clock !== 'object' || clock === null || !('rate' in clock)) return step;
  const rate = Number(clock.rate) < 1 ? SLOW : FAST;
  return { ...step, fault: { ...step.fault, clock: { ...clock, rate } } };
}
