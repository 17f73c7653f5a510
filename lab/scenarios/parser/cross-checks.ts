import { formatDuration } from '../../../src/tooling/durations.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { checkLeases } from '../../model/scenario/checks/lease-checks.ts';
import { checkMembership, idsUpTo, rangeOf } from '../../model/scenario/checks/membership-checks.ts';
import type {
  Contradiction,
  PartialScenario,
  RepeatedStep,
} from '../../model/scenario/checks/partial-scenario.ts';
import { failsWrites, whyEndsByItself } from '../../model/scenario/fault-traits.ts';
import type { Expectations, PartitionShape, Selector, TimelineStep } from '../../model/scenario/scenario.ts';
import { itemsOf, selectsWorkers } from '../../model/scenario/values/selectors.ts';
import type { Path } from '../../model/scenario/yaml-document.ts';
import { features } from '../features/list.ts';

/** Finds conflicts between settings that are each valid by themselves. */
export function crossChecks(scenario: PartialScenario): Contradiction[] {
  const { durationMs } = scenario;
  const size = sizeOf(scenario);
  return [
    ...checkElectionTimeout(scenario),
    ...checkLimits(scenario),
    ...checkOverload(scenario),
    ...scenario.timeline.flatMap(({ path, faultPath, step }) => [
      ...checkTimes(path, step, durationMs),
      ...checkItSelector(faultPath, step),
      ...checkWorkers(faultPath, step),
      ...(size === null ? [] : checkSelector(faultPath, step, size)),
    ]),
    ...checkMembership(scenario),
    ...checkLeases(scenario),
    ...features.flatMap((feature) => feature.findConflicts?.(scenario) ?? []),
    ...(scenario.expect ? checkExpectations(scenario.expect, scenario) : []),
  ];
}

function checkElectionTimeout(scenario: PartialScenario): Contradiction[] {
  const { electionTimeout, heartbeatMs, latency } = scenario;
  if (electionTimeout === null) return [];
  const { fromMs, toMs } = electionTimeout;
  // The election timeout must be a range. If all replicas use the same timeout, candidates split the vote
  // repeatedly (Raft paper, section 5.2).
  if (fromMs === 0 || fromMs === toMs) {
    const example = Math.max(fromMs, 150);
    const expected = `a range for randomized timeouts that starts above 0ms, such as ${formatDuration(example)}..${formatDuration(example * 2)}`;
    return [{ path: ['cluster', 'election-timeout'], expected }];
  }
  const found: Contradiction[] = [];
  const shortest = `the shortest election timeout (${formatDuration(fromMs)})`;
  // One lost heartbeat must not depose a leader (Raft paper, section 5.6: broadcast time << election
  // timeout).
  if (heartbeatMs !== null && heartbeatMs * 2 > fromMs) {
    found.push({
      path: ['cluster', 'heartbeat'],
      expected: `a heartbeat of at most ${formatDuration(Math.floor(fromMs / 2))}, half of ${shortest}`,
    });
  }
  // With `links`, a majority may not need the links that have this latency. The run judges them.
  const { links } = scenario.written.network;
  if (Array.isArray(links) && links.length > 0) return found;
  if (latency !== null && latency.toMs * 2 >= fromMs) {
    found.push({
      path: ['network', 'latency'],
      expected:
        `a one-way latency below ${formatDuration(Math.ceil(fromMs / 2))}; otherwise a round trip takes longer than ` +
        `${shortest} and no leader is ever elected`,
    });
  }
  return found.length > 0 ? found : checkRoundTrip(scenario);
}

/**
 * A leader steps down unless a quorum has answered a heartbeat within the shortest election timeout (dissertation 6.2).
 * If even the fastest answer to its next heartbeat comes too late, leaders depose themselves without any fault.
 */
function checkRoundTrip(scenario: PartialScenario): Contradiction[] {
  const { electionTimeout, heartbeatMs, latency, replicas, written, isForProgram } = scenario;
  if (electionTimeout === null || heartbeatMs === null || latency === null || (replicas ?? 1) === 1)
    return [];
  // A result of `parseScenario` can go to `serviceUnderFaults`, whose application replaces the default timeouts.
  const hasOwnTimeouts =
    isForProgram ?? !('election-timeout' in written.cluster || 'heartbeat' in written.cluster);
  const neededMs = 2 * latency.fromMs + heartbeatMs;
  if (hasOwnTimeouts || neededMs <= electionTimeout.fromMs) return [];
  const expected =
    `a one-way latency of at most ${formatDuration(Math.floor((electionTimeout.fromMs - heartbeatMs) / 2))}, or a longer \`cluster.election-timeout\`; a round trip ` +
    `plus the heartbeat (${formatDuration(heartbeatMs)}) takes ${formatDuration(neededMs)}, which must fit into the shortest election ` +
    `timeout (${formatDuration(electionTimeout.fromMs)}), or no leader stays`;
  return [{ path: ['network', 'latency'], expected }];
}

/**
 * Rejects a scenario whose memory limits the Raft core would refuse: the replication window must hold one
 * message, and the disk backlog must hold the window plus one message.
 */
function checkLimits({ limits }: PartialScenario): Contradiction[] {
  if (limits === null) return [];
  const { messageBytes, windowBytes, diskBacklogBytes } = limits;
  const path = ['cluster', 'limits'];
  if (windowBytes < messageBytes) {
    return [{ path: [...path, 'window'], expected: `at least \`limits.message\` (${messageBytes}B)` }];
  }
  if (diskBacklogBytes < windowBytes + messageBytes) {
    const expected = `at least \`limits.window\` plus \`limits.message\` (${windowBytes + messageBytes}B)`;
    return [{ path: [...path, 'disk-backlog'], expected }];
  }
  return [];
}

function checkOverload({ overload, durationMs }: PartialScenario): Contradiction[] {
  if (!overload || durationMs === null || overload.atMs + overload.forMs <= durationMs) return [];
  const expected = `an overload that ends before the run ends at ${formatDuration(durationMs)}`;
  return [{ path: ['workload', 'overload'], expected }];
}

function checkTimes(path: Path, step: RepeatedStep, durationMs: number | null): Contradiction[] {
  const { fault, everyMs, times } = step;
  const endsByItself = whyEndsByItself(fault);
  if (endsByItself !== null && step.forMs !== null) {
    return [{ path: [...path, 'for'], expected: `no \`for\`: ${endsByItself}` }];
  }
  if (times > 1 && fault.kind === 'membership' && fault.any === undefined) {
    return [
      { path: [...path, 'every'], expected: 'no `every`: a specific membership change cannot be repeated' },
    ];
  }
  if (times > 1 && step.forMs !== null && step.forMs >= everyMs) {
    const expected = `an interval longer than \`for\` (${formatDuration(step.forMs)}), so that each repetition ends before the next starts`;
    return [{ path: [...path, 'every'], expected }];
  }
  if (durationMs === null) return [];
  if (step.atMs >= durationMs) {
    return [
      {
        path: [...path, 'at'],
        expected: `a time before the run ends at ${formatDuration(durationMs)}`,
      },
    ];
  }
  const lasts = step.forMs ?? 0;
  const lastAtMs = step.atMs + (times - 1) * everyMs;
  if (times > 1 && (lastAtMs >= durationMs || lastAtMs + lasts > durationMs)) {
    const expected =
      `fewer repetitions: the last one starts at ${formatDuration(lastAtMs)}` +
      `${lasts === 0 ? '' : ` and ends at ${formatDuration(lastAtMs + lasts)}`}, and the run ends at ${formatDuration(durationMs)}`;
    return [{ path: [...path, 'times'], expected }];
  }
  if (step.forMs !== null && step.atMs + step.forMs > durationMs) {
    return [
      {
        path: [...path, 'for'],
        expected:
          `at most ${formatDuration(durationMs - step.atMs)}: the fault starts at ${formatDuration(step.atMs)} ` +
          `and the run ends at ${formatDuration(durationMs)}`,
      },
    ];
  }
  return [];
}

/**
 * The selector `it` means the replica on which the step's `when` event occurred, so it is only valid in a
 * step with `when`.
 */
function checkItSelector(faultPath: Path, { fault, when }: RepeatedStep): Contradiction[] {
  if (when !== undefined) return [];
  const keysUsingIt = (['on', 'from', 'demote', 'remove', 'update'] as const).filter((key) => {
    const selector: Selector | null | undefined = Reflect.get(fault, key);
    return selector != null && itemsOf(selector).some(({ kind }) => kind === 'it');
  });
  const expected = 'a `when` in this step, or a selector other than `it`';
  return keysUsingIt.map((key) => ({ path: [...faultPath, key], expected }));
}

const OF_WORKERS = ['crash', 'close', 'pause', 'suspend', 'partition', 'network', 'clock'];

function checkWorkers(path: Path, step: RepeatedStep): Contradiction[] {
  if (!selectsWorkers(step)) return [];
  if ('moves' in step.fault && step.fault.moves)
    return [{ path, expected: 'no `moves`, because a worker has no address' }];
  if (OF_WORKERS.includes(step.fault.kind)) return [];
  return [{ path, expected: `a selector of replicas, because a worker takes only ${OF_WORKERS.join(', ')}` }];
}

/** The size of a cluster, used to check that a selector such as `2 followers` or `n4` can be satisfied. */
interface ClusterSize {
  /** The largest possible number of voters, including spares that the timeline may add. */
  readonly replicas: number;
  readonly machines: number;
}

function sizeOf({ replicas, spares, timeline, timelineComplete }: PartialScenario): ClusterSize | null {
  if (replicas === null || spares === null) return null;
  const grows = !timelineComplete || timeline.some(({ step }) => step.fault.kind === 'membership');
  return { replicas: grows ? replicas + spares : replicas, machines: replicas + spares };
}

function checkSelector(faultPath: Path, { fault }: TimelineStep, size: ClusterSize): Contradiction[] {
  if (fault.kind === 'membership') return [];
  const { on } = fault;
  // Report an invalid replica selector at the fault's `on` key. If the file uses the shorthand without `on`
  // (`pause: leader`), the error is reported at the nearest enclosing key instead.
  const at = [...faultPath, 'on'];
  const problem = validateSelectorSize(on, size);
  if (problem !== null) return [{ path: at, expected: problem }];
  if (fault.kind === 'network' && fault.from !== undefined) {
    return checkOtherSide(faultPath, { on, from: fault.from }, size);
  }
  return fault.kind === 'partition' ? checkShape(faultPath, fault, size) : [];
}

function checkShape(path: Path, shape: PartitionShape, size: ClusterSize): Contradiction[] {
  const { replicas } = size;
  const at = [...path, 'on'];
  const requireReplicas = (minimum: number): Contradiction[] => {
    const expected = `a cluster of at least ${minimum} replicas for a ${shape.shape}; it has ${replicas}`;
    return replicas < minimum ? [{ path: [...path, 'shape'], expected }] : [];
  };
  switch (shape.shape) {
    case 'ring':
      // A ring partition needs four replicas. In a ring of three, every replica is still connected to every
      // other.
      return requireReplicas(4);
    case 'bridge':
      return maxSelected(shape.on, replicas) === 1
        ? requireReplicas(3)
        : [{ path: at, expected: 'one replica between the two halves, such as leader, one follower or n1' }];
    case 'cut-off': {
      const { on, from, groups = [] } = shape;
      if (groups.length > 1) return [];
      const expected = 'at least one replica on the other side of the partition';
      if (size.machines === 1 && (from === null || from === on)) return [{ path: at, expected }];
      if (from !== null) return checkOtherSide(path, { on, from }, size);
      const hint = 'to cut the replicas off from each other, write `all` or [[n1], [n2], [n3]]';
      return maxSelected(on, replicas) < replicas ? [] : [{ path: at, expected: `${expected}; ${hint}` }];
    }
  }
}

function checkOtherSide(
  path: Path,
  { on, from }: { readonly on: Selector; readonly from: Selector },
  size: ClusterSize,
): Contradiction[] {
  const expected =
    validateSelectorSize(from, size) ??
    (isSameReplica(on, from) ? 'a replica other than `on`: a replica has no link to itself' : null);
  return expected === null ? [] : [{ path: [...path, 'from'], expected }];
}

/**
 * Whether two replica selectors of a scenario, such as `leader` or `n1`, always select the same single
 * replica.
 */
function isSameReplica(one: Selector, other: Selector): boolean {
  if (one.kind === 'leader') return other.kind === 'leader' && one.group === other.group;
  if (one.kind !== 'ids' || other.kind !== 'ids') return false;
  return one.ids.length === 1 && other.ids.length === 1 && one.ids[0] === other.ids[0];
}

function validateSelectorSize(on: Selector, { replicas, machines }: ClusterSize): string | null {
  const cluster = `the cluster has ${replicas} replica${replicas === 1 ? '' : 's'}`;
  switch (on.kind) {
    case 'ids': {
      const known = idsUpTo(machines);
      const unknownIds = on.ids.filter((id) => !known.includes(id));
      return unknownIds.length === 0 ? null : `ids from ${rangeOf(known)}; not ${unknownIds.join(', ')}`;
    }
    case 'followers':
      if (replicas === 1) return `a selector other than followers; ${cluster}, which is the leader`;
      return on.count === 'all' || on.count < replicas
        ? null
        : `at most ${replicas - 1} follower${replicas === 2 ? '' : 's'}; ${cluster}, and one of them is the leader`;
    case 'random':
      return on.count <= replicas ? null : `at most ${replicas} at random; ${cluster}`;
    case 'list':
      return validateListSize(itemsOf(on), { replicas, machines });
    default:
      return null;
  }
}

/** Each random choice of a list needs voters that its other items have left. */
function validateListSize(items: readonly Selector[], size: ClusterSize): string | null {
  const [problem] = items.flatMap((item) => validateSelectorSize(item, size) ?? []);
  if (problem !== undefined) return problem;
  const { replicas } = size;
  const followers = items.filter(({ kind }) => kind === 'followers');
  if (maxSelected({ kind: 'list', items: followers }, replicas) >= replicas)
    return `at most ${formatCounted(replicas - 1, 'follower')} in this list; one of the ${replicas} replicas is the leader`;
  // An id, `it` or the leader of another group can coincide with another item, so it needs no voter of its own.
  const distinct = items.filter((item) =>
    item.kind === 'leader' ? item.group === undefined : item.kind !== 'ids' && item.kind !== 'it',
  );
  return maxSelected({ kind: 'list', items: distinct }, replicas) > replicas
    ? `at most ${formatCounted(replicas, 'replica')} in this list, which is the size of the cluster`
    : null;
}

/** Returns the largest number of replicas that the selector can select. */
function maxSelected(on: Selector, replicas: number): number {
  switch (on.kind) {
    case 'ids':
      return on.ids.length;
    case 'leader':
    case 'it':
      return 1;
    case 'followers':
      return on.count === 'all' ? replicas - 1 : on.count;
    case 'minority':
      return Math.max(1, Math.ceil(replicas / 2) - 1);
    case 'majority':
      return Math.floor(replicas / 2) + 1;
    case 'random':
      return on.count;
    case 'workers':
      return 0;
    case 'all':
      return replicas;
    case 'list':
      return on.items.reduce((sum, item) => sum + maxSelected(item, replicas), 0);
  }
}

/**
 * Rejects settings under `expect` that no fault in the timeline puts to the test, such as `storage-reopened`
 * without a disk fault.
 */
function checkExpectations(expect: Expectations, scenario: PartialScenario): Contradiction[] {
  const lacks = (...kinds: readonly string[]): boolean =>
    scenario.timelineComplete && !scenario.timeline.some(({ step }) => kinds.includes(step.fault.kind));
  const found: Contradiction[] = [];
  const report = (key: string, expected: string): void => {
    found.push({ path: ['expect', key], expected });
  };
  const reopens = scenario.timeline.some(({ step: { fault } }) => failsWrites(fault));
  if (expect.storageReopened && scenario.timelineComplete && !reopens)
    report('storage-reopened', 'a disk fault in the timeline to test it');
  const isRotting = ({ step: { fault } }: PartialScenario['timeline'][number]): boolean =>
    fault.kind === 'disk' && fault.how === 'rots';
  if (expect.damageRepaired && scenario.timelineComplete && !scenario.timeline.some(isRotting))
    report('damage-repaired', 'a `rot` fault in the timeline to test it');
  if (expect.snapshotResumed && lacks('partition', 'crash', 'close', 'pause')) {
    report(
      'snapshot-resumed',
      'a fault in the timeline that can interrupt the leader during a snapshot transfer',
    );
  }
  if (
    expect.newLeaderWithinMs !== null &&
    lacks('partition', 'network', 'disk', 'clock', 'crash', 'close', 'pause', 'suspend', 'wipe')
  ) {
    report('new-leader-within', 'a fault in the timeline to test it');
  }
  if (expect.stepDownWithinMs !== null && lacks('partition', 'network')) {
    report('step-down-within', 'a partition or network fault in the timeline to test it');
  }
  if (expect.settlesWithinMs !== null && scenario.timelineComplete && scenario.timeline.length === 0) {
    report('settles-within', 'a fault in the timeline to test it');
  }
  if (expect.overloadRefused && scenario.overload === undefined) {
    report('overload-refused', 'an overload in the workload to test it');
  }
  if (expect.membershipWithinMs !== null && lacks('membership')) {
    report('membership-within', 'a membership change in the timeline to test it');
  }
  return found;
}
