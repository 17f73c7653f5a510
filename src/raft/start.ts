import type { HardState } from './effect.ts';
import { armElectionTimer, fullHeadStartMs } from './election/election-timer.ts';
import { noVoteWait } from './election/slow-votes.ts';
import { noFitness, noStall } from './election/state.ts';
import type { ClusterId, GroupId, ReplicaId } from './identity.ts';
import { InvariantViolation } from './invariant-violation.ts';
import { commitRecoveredPosition } from './log/committed-position.ts';
import type { ConfigurationEntry, Index, Position, Term, TermRun } from './log/entry.ts';
import type { SnapshotMeta } from './log/snapshot.ts';
import type { Configuration } from './membership/configuration.ts';
import { emptyConfiguration } from './membership/configuration.ts';
import { canLeadAlone, isEstablishedMember } from './membership/membership.ts';
import type { RaftOptions, RandomSource } from './options.ts';
import { validateRaftOptions } from './options.ts';
import { noFreshness } from './reads/state.ts';
import { type FoundDamage, missingAtStart } from './replication/damage.ts';
import { noPacing } from './replication/state.ts';
import type { RaftState } from './state.ts';
import { noTimers } from './timers.ts';

/** The identity, options and recovered state from which a core is created. */
export interface RaftStart {
  readonly self: ReplicaId;
  readonly group: GroupId;
  readonly clusterId: ClusterId | null;
  readonly options: RaftOptions;
  readonly now: number;
  readonly recovered: {
    readonly hardState: HardState;
    readonly floor: {
      readonly index: Index;
      readonly term: Term;
      readonly configuration: Configuration | null;
    };
    readonly lastIndex: Index;
    readonly runs: readonly TermRun[];
    readonly configurations: readonly ConfigurationEntry[];
    /**
     * The damage that the storage found in the log, or null or absent if the log is intact. For a damaged
     * log, the other recovered fields describe only the prefix before the first missing entry.
     */
    readonly damage?: FoundDamage | null;
    /** A position that an earlier core knew to be committed; see log/committed-position.ts. */
    readonly committed?: Position;
  };
  /**
   * The latest durable snapshot. It replaces the log if it is ahead of the log or has a different term at its
   * index, which happens after a crash between storing the snapshot and updating the log.
   */
  readonly snapshot: SnapshotMeta | null;
  /**
   * The last index applied to the state machine, or 0 if there is none. The state machine must already have
   * been restored if it was behind the snapshot. The index can be beyond the end of the log if the state
   * machine kept running while the storage was reopened.
   */
  readonly appliedIndex: Index;
}

/**
 * Builds the state of a newly started core. All recovered state is durable. An entry is known to be committed
 * if a snapshot covers it, the state machine has applied it, or it is at or before the recovered committed
 * position.
 */
export function initialState(start: RaftStart, random: RandomSource): RaftState {
  const { self, group, clusterId, options, now, snapshot, appliedIndex } = start;
  const problems = validateRaftOptions(options);
  if (problems.length > 0) throw new RangeError(`invalid Raft options: ${problems.join('; ')}`);
  checkRecovered(start.recovered);
  checkSnapshot(start);

  const recovered = reconcile(start.recovered, snapshot);
  const { floor, lastIndex } = recovered;
  const hardState = hardStateAtStart(start.recovered, recovered.hardState);
  const settledIndex = snapshot?.index ?? floor.index;
  const state: RaftState = {
    self: { ...self },
    group,
    clusterId,
    options: { ...options },
    now,
    clockOffsetMs: 0,
    clockAnomalies: 0,
    expectsPauses: false,
    timers: { ...noTimers },
    hardState,
    role: 'follower',
    leader: null,
    log: {
      floorIndex: floor.index,
      floorTerm: floor.term,
      lastIndex,
      runs: recovered.runs.map((run) => ({ ...run })),
      cache: [],
      bytesThrough: [],
      bytesBefore: 0,
    },
    configurations: [
      { index: floor.index, configuration: floor.configuration ?? emptyConfiguration },
      ...recovered.configurations.map(({ index, configuration }) => ({ index, configuration })),
    ],
    commitIndex: appliedIndex,
    settledIndex,
    recoveredCommit: start.recovered.committed ?? null,
    appliedIndex,
    applyingIndex: appliedIndex,
    snapshot,
    keepFrom: floor.index + 1,
    receiving: null,
    restoring: null,
    verifiedIndex: 0,
    durable: { index: lastIndex, hardState: start.recovered.hardState },
    writes: [],
    issuedBytes: 0,
    persistedBytes: 0,
    unissued:
      hardState === start.recovered.hardState ? null : { hardState: true, cutFrom: null, appendFrom: null },
    lastSequence: 0,
    silentUntil: now,
    headStartMs: fullHeadStartMs(options),
    lostEntries: hardState.missing !== undefined,
    // Fetch holes (entries lost from the middle of the log) from peers only if the recovered log is still in
    // use. If a snapshot replaced that log at startup, its holes no longer matter.
    repairing: recovered === start.recovered && (recovered.damage?.holes.length ?? 0) > 0,
    endAsked: null,
    leaderHeardAt: null,
    failoverTurnAt: null,
    voteWait: { ...noVoteWait },
    votes: [],
    owed: { vote: null, acknowledgement: null },
    progress: [],
    rounds: [],
    lastRound: 0,
    quorumConfirmedAt: null,
    termStartIndex: 0,
    pacing: { ...noPacing },
    reads: [],
    asked: null,
    freshness: { ...noFreshness },
    leadershipTransfer: null,
    leaseForfeited: false,
    campaignsByTransfer: false,
    stall: { ...noStall },
    fitness: { ...noFitness },
    rests: false,
    wokeAt: null,
    leadingSince: null,
    change: null,
    newcomers: [],
    wasMember: false,
    removed: false,
    boots: [],
    drops: {},
    failed: false,
  };
  // The replica was a member if a committed configuration lists it. Every configuration except the latest is
  // committed, because a leader appends a configuration only after the previous one is committed. The
  // bootstrap configuration also counts as committed.
  state.wasMember = state.configurations.some(({ index, configuration }, position, { length }) => {
    const isCommitted = index <= appliedIndex || index <= 1 || position < length - 1;
    return isCommitted && isEstablishedMember(configuration, self);
  });
  // The event is discarded: the commit index with which a core starts has not advanced.
  commitRecoveredPosition({ state, random, effects: [] });
  if (mayOweVoteHoldOff(state)) state.silentUntil = now + options.electionTimeoutMinMs;
  armElectionTimer({ state, random, effects: [] });
  return state;
}

/**
 * Adds to the hard state the last log position that may have been acknowledged, if the disk has lost entries.
 * That record must be durable before the damaged log is overwritten.
 */
function hardStateAtStart(found: RaftStart['recovered'], hardState: HardState): HardState {
  const missing = missingAtStart(found.hardState, found.damage ?? null);
  if (missing === null || missing === found.hardState.missing) return hardState;
  return { ...hardState, missing };
}

/**
 * Returns whether the replica may have promised a leader, just before it restarted, not to vote for a while
 * (dissertation 6.4.1, and CheckQuorum). That promise is not persisted, so the replica honours a possible one
 * by neither voting nor campaigning for `electionTimeoutMinMs` after it starts.
 *
 * There are two exceptions. A replica in term 0 has never responded to a leader, because a response requires
 * a durable term. A sole voter for which `canLeadAlone` is true has no other leader relying on it,
 * unless its disk lost entries, which may have added voters.
 */
function mayOweVoteHoldOff(state: RaftState): boolean {
  return state.hardState.term > 0 && (state.lostEntries || !canLeadAlone(state));
}

/**
 * Replaces the recovered log with the snapshot if the log does not contain the snapshot's last entry. This
 * loses no committed entry: the snapshot covers only committed entries, so any log entries beyond it follow a
 * conflicting prefix and cannot be committed.
 *
 * The snapshot's term can be higher than the stored term, if its last entries were committed by other
 * replicas and applied here before they were durable. This replica then cannot have voted or acknowledged
 * anything in that term, so it is safe to enter the term with no vote.
 */
export function reconcile(
  recovered: RaftStart['recovered'],
  snapshot: SnapshotMeta | null,
): RaftStart['recovered'] {
  if (snapshot === null || recoveredTermAt(recovered, snapshot.index) === snapshot.term) return recovered;
  const { index, term, configuration } = snapshot;
  const { hardState } = recovered;
  return {
    hardState: term > hardState.term ? { ...hardState, term, votedFor: null } : hardState,
    floor: { index, term, configuration },
    lastIndex: index,
    runs: [],
    configurations: [],
  };
}

function recoveredTermAt({ floor, lastIndex, runs }: RaftStart['recovered'], index: Index): Term | null {
  if (index > lastIndex) return null;
  let { term } = floor;
  for (const run of runs) if (run.firstIndex <= index) ({ term } = run);
  return term;
}

/**
 * Checks that the snapshot reaches the compaction point, and that the state machine has reached the snapshot.
 * The first must hold because a compaction point is written only after its snapshot is durable, and a
 * snapshot is only replaced by a later one. Without the second, the state machine would skip the entries that
 * the snapshot covers.
 */
function checkSnapshot({ recovered: { floor }, snapshot, appliedIndex }: RaftStart): void {
  const index = snapshot?.index ?? 0;
  if (appliedIndex < index) {
    throw new InvariantViolation(
      `the state machine has applied entries only up to ${appliedIndex}, and was not restored from the snapshot at ${index}`,
    );
  }
  if (index >= floor.index && (index > floor.index || (snapshot?.term ?? 0) === floor.term)) return;
  throw new InvariantViolation(
    `the log begins after ${floor.index}/${floor.term}, but the latest snapshot is ` +
      (snapshot === null ? 'none' : `${snapshot.index}/${snapshot.term}`),
  );
}

/**
 * Checks that the recovered log is consistent. The storage asserted the same conditions when writing, and
 * starting from a log that violates them would be unsafe.
 */
function checkRecovered({ hardState, floor, lastIndex, runs, configurations }: RaftStart['recovered']): void {
  const refuse = (problem: string): never => {
    throw new InvariantViolation(`the recovered log is inconsistent: ${problem}`);
  };
  if (lastIndex < floor.index) refuse(`it ends at ${lastIndex}, below its compaction point ${floor.index}`);
  let term = floor.term;
  let index = floor.index;
  for (const [position, run] of runs.entries()) {
    const inOrder =
      position === 0 ? run.term >= term && run.firstIndex === index + 1 : run.firstIndex > index;
    if (!inOrder || (position > 0 && run.term <= term)) {
      refuse(`the run of term ${run.term} from ${run.firstIndex} follows term ${term} from ${index}`);
    }
    ({ term, firstIndex: index } = run);
  }
  if (index > lastIndex) refuse(`a term run begins at ${index}, beyond the last index ${lastIndex}`);
  if (runs.length === 0 && lastIndex > floor.index)
    refuse(`it has entries up to ${lastIndex} but no terms for them`);
  if (term > hardState.term)
    refuse(`it has an entry of term ${term}, but the stored term is ${hardState.term}`);
  let previous = floor.index;
  for (const entry of configurations) {
    if (entry.index <= previous || entry.index > lastIndex) {
      refuse(
        `the configuration at ${entry.index} is not after ${previous} and within the log, which ends at ${lastIndex}`,
      );
    }
    previous = entry.index;
  }
}
