import type { NodeId } from '../../../src/raft/identity.ts';
import type { Checker } from './checker.ts';
import { DamageRemembered } from './durability/damage-remembered.ts';
import { DurableBeforeSend } from './durability/durable-before-send.ts';
import { PersistedSurvives } from './durability/persisted-survives.ts';
import { AcknowledgedWrites } from './history/acknowledged-writes.ts';
import { ExactlyOnce, type ExactlyOnceOptions } from './history/exactly-once.ts';
import { Linearizability } from './history/linearizability.ts';
import { MonotonicReads } from './history/monotonic-reads.ts';
import { CommitQuorum } from './raft/commit-quorum.ts';
import { ConfigurationOverlap } from './raft/configuration-overlap.ts';
import { ElectionSafety } from './raft/election-safety.ts';
import { LeaderAppendOnly } from './raft/leader-append-only.ts';
import { LeaderCompleteness } from './raft/leader-completeness.ts';
import { LogMatching } from './raft/log-matching.ts';
import { Monotone } from './raft/monotone.ts';
import { NoFalseAlarm } from './raft/no-false-alarm.ts';
import { ReplicaEquality, type StateDigest } from './raft/replica-equality.ts';
import { StateMachineSafety } from './raft/state-machine-safety.ts';

/**
 * The inputs that the checkers of the key-value workload need in addition to the stream of events observed on
 * the replicas.
 */
export interface StandardCheckersOptions extends Pick<ExactlyOnceOptions, 'history' | 'decodeCommand'> {
  /** Decodes a result that a session stored for retries. Null if the clients do not use sessions. */
  readonly decodeResult: ((result: Uint8Array) => unknown) | null;
  /** Returns the digest of the replica's current state machine, or null if the replica is not running one. */
  readonly digestOf: (replica: NodeId) => StateDigest | null;
}

/**
 * Creates the safety checkers that apply to every run of the key-value workload.
 *
 * | checker               | property                                         | source           |
 * |-----------------------|--------------------------------------------------|------------------|
 * | election-safety       | at most one leader per term                      | paper 5.2        |
 * | leader-append-only    | a leader only appends                            | paper 5.3        |
 * | log-matching          | same index and term imply the same log prefix    | paper 5.3        |
 * | leader-completeness   | later leaders hold every committed entry         | paper 5.4.3      |
 * | state-machine-safety  | the same entry is applied at an index, in order  | paper 5.4.3      |
 * | monotone              | term, vote, commit and applied never regress     | paper 5.1 to 5.3 |
 * | durable-before-send   | votes and acknowledgements are durable when sent | paper, figure 2  |
 * | persisted-survives    | a reopened storage holds what it acknowledged    | paper, figure 2  |
 * | damage-remembered     | entries lost to damage still restrict voting     | paper 5.4.1      |
 * | commit-quorum         | a commit needs a durable quorum and current term | paper 5.3, 5.4.2 |
 * | configuration-overlap | quorums overlap; configurations agree everywhere | dissertation 4   |
 * | replica-equality      | equal state at equal index                       | paper 2          |
 * | no-false-alarm        | equal replicas never report divergence           | paper 2          |
 * | acknowledged-writes   | no acknowledged write is lost or applied twice   | dissertation 6.3 |
 * | exactly-once          | a command retried in a session is applied once   | dissertation 6.3 |
 * | linearizability       | the cluster behaves like a single copy           | Herlihy, Wing    |
 * | monotonic-reads       | a client's local reads never go backwards        | dissertation 6.4 |
 *
 * `exactly-once` is included only if the clients use sessions. The returned list is ordered for diagnosis:
 * when one step violates several properties, the first violation is the closest to the root cause.
 */
export function standardCheckers(options: StandardCheckersOptions): Checker[] {
  const { decodeResult } = options;
  return [
    ...raftCheckers(),
    new ReplicaEquality(options.digestOf),
    new NoFalseAlarm(),
    new AcknowledgedWrites(options.history, options.decodeCommand),
    ...(decodeResult === null ? [] : [new ExactlyOnce({ ...options, decodeResult })]),
    new Linearizability(options.history),
    new MonotonicReads(options.history),
  ];
}

/** Creates those of the standard checkers that work with any state machine. */
export function raftCheckers(): Checker[] {
  return [
    new PersistedSurvives(),
    new DamageRemembered(),
    new DurableBeforeSend(),
    new Monotone(),
    new ElectionSafety(),
    new LeaderAppendOnly(),
    new LogMatching(),
    new CommitQuorum(),
    new ConfigurationOverlap(),
    new LeaderCompleteness(),
    new StateMachineSafety(),
  ];
}
