import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { staysWithinDrift } from '../../model/scenario/checks/lease-checks.ts';
import { corruptsState, hasFault, hasTrueClocks } from '../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import { usesClientProtocol } from '../workload/external-clients.ts';
import type { History } from '../workload/history.ts';
import type { KvCommand } from '../workload/kv.ts';
import type { Checker } from './checker.ts';
import { SessionLifetime } from './history/session-lifetime.ts';
import { LogBounded } from './liveness/log-bounded.ts';
import { MemoryBounded } from './liveness/memory-bounded.ts';
import { FailureIsFinal } from './premises/failure-is-final.ts';
import { LogJustified } from './premises/log-justified.ts';
import { ReadConfirmed } from './premises/read-confirmed.ts';
import { ReadIndex } from './premises/read-index.ts';
import { RefusalConfirmed } from './premises/refusal-confirmed.ts';
import { StalenessBound } from './premises/staleness-bound.ts';
import { VoteJustified } from './premises/vote-justified.ts';
import { CoreInvariants } from './raft/core-invariants.ts';
import { DeposedLeaders } from './raft/deposed-leaders.ts';
import { LeaseExclusive } from './raft/lease-exclusive.ts';
import { NoFalseAlarm } from './raft/no-false-alarm.ts';
import { OneCluster } from './raft/one-cluster.ts';
import type { StateDigest } from './raft/replica-equality.ts';
import { standardCheckers } from './standard-checkers.ts';

/** The node's default codec, which the replicas use for commands and session results. */
const codec = msgpackCodec<KvCommand>();

/** Creates the checkers for a scenario that need the observations from all machines of the cluster. */
export function clusterCheckers(
  { cluster, timeline, workload }: Scenario,
  history: History,
  digestOf: (machine: NodeId) => StateDigest | null,
): Checker[] {
  const { clockDriftPerMille } = cluster;
  const hasSessions = workload.sessions || usesClientProtocol(workload) || workload.calls !== undefined;
  const isDriftWithinBound = clockDriftPerMille !== null && staysWithinDrift(timeline, clockDriftPerMille);
  // `true-verdicts` judges the alarms of such a run.
  const diverges = timeline.some(({ fault }) => corruptsState(fault));
  return [
    // The check that only one cluster is bootstrapped comes first, so that its violation is the one
    // reported: if two clusters exist, any other violation is only a consequence of that.
    new OneCluster(),
    ...standardCheckers({
      history,
      decodeCommand: (payload) => codec.decode(payload),
      decodeResult: hasSessions ? (result) => codec.decode(result) : null,
      digestOf,
    }).filter((checker) => !(diverges && checker instanceof NoFalseAlarm)),
    new DeposedLeaders(),
    ...(hasSessions && !timeline.some(({ fault }) => fault.kind === 'clock') ? [new SessionLifetime()] : []),
    ...(isDriftWithinBound ? [new LeaseExclusive()] : []),
  ];
}

/**
 * Creates the checkers of the premises on which the safety arguments rest (docs/internals/premises.md). They need
 * the simulator's exact order of events.
 */
export function premiseCheckers(scenario: Scenario, history: History): Checker[] {
  const { cluster, timeline } = scenario;
  const isTimed = !hasFault(scenario, 'clock');
  return [
    new VoteJustified(isTimed),
    new LogJustified(),
    new ReadIndex(staysWithinDrift(timeline, cluster.clockDriftPerMille ?? 0)),
    new ReadConfirmed(isTimed),
    new RefusalConfirmed(hasTrueClocks(scenario)),
    new FailureIsFinal(history, (payload) => codec.decode(payload)),
    ...(hasTrueClocks(scenario) ? [new StalenessBound()] : []),
  ];
}

export interface ReplicaSources {
  /** Returns the number of pending requests on this machine's replica. */
  readonly pendingRequests: (machine: NodeId) => number;
  readonly diskBytes: (machine: NodeId) => number;
}

/**
 * Creates the checkers that examine each replica on its own. They need internal state that replicas do not
 * send to each other.
 *
 * @param isOwnBuild - False if the replica runs a different build of the library. The checkers that read the
 *   Raft core's internal state are then omitted, because its layout may differ.
 */
export function replicaCheckers(
  { cluster, expect, workload }: Scenario,
  sources: ReplicaSources,
  isOwnBuild = true,
): Checker[] {
  const { logAtMost: entriesMax, diskAtMostBytes: bytesMax, memoryBounded } = expect;
  const { diskBytes, pendingRequests } = sources;
  return [
    ...(isOwnBuild ? [new CoreInvariants()] : []),
    ...(entriesMax === null && bytesMax === null
      ? []
      : [new LogBounded({ entriesMax, bytesMax, diskBytes })]),
    // The limit on pending requests applies to proposals and reads separately, so their total may be twice
    // the limit.
    ...(memoryBounded && isOwnBuild
      ? [
          new MemoryBounded({
            pendingRequestsMax: 2 * cluster.limits.pendingRequests,
            pendingRequests,
            hasPriority: workload.coordination !== undefined,
          }),
        ]
      : []),
  ];
}
