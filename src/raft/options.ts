import { formatValue } from './option-validation.ts';

/** The timeouts and limits of one replica's Raft core. */
export interface RaftOptions {
  /**
   * The minimum election timeout, in milliseconds. It is also how long a follower refuses to vote after a
   * heartbeat, which read leases rely on.
   *
   * A restarted replica honours that hold-off by not voting for this long after it starts. Restarting with a
   * smaller value can therefore cut short a hold-off given under the larger one. If you use lease reads,
   * disable them on all replicas (`clockDriftMaxRatio: null`) while you lower this value.
   */
  readonly electionTimeoutMinMs: number;
  /**
   * The maximum election timeout in milliseconds, exclusive. Each timeout is chosen at random between the
   * minimum and the maximum.
   */
  readonly electionTimeoutMaxMs: number;
  readonly heartbeatIntervalMs: number;
  /**
   * Makes a replica check that it could win before it campaigns. Slow disks need it: without it, they can prevent an
   * election.
   */
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  /**
   * Whether a follower starts an election as soon as the transport reports that the leader's process is gone,
   * instead of waiting for its election timeout. It has no effect if `preVote` is off or `clockDriftMaxRatio` is
   * set. A follower on which it has an effect does not support the lease of a leader. Default: true.
   */
  readonly fastFailover?: boolean;
  /**
   * The maximum drift between the clocks of any two members, as a ratio. With 0.1, while one clock advances
   * 1,000 ms, every other advances between 900 and 1,111 ms.
   *
   * Setting it allows the leader to serve reads under a lease, without a heartbeat round (dissertation
   * 6.4.1). A clock that drifts more can make those reads stale. Null disables leases.
   */
  readonly clockDriftMaxRatio: number | null;
  /**
   * The replica's priority in elections, from 0 to 100. Below 100, it waits longer before it campaigns, by up
   * to `electionTimeoutMaxMs` at priority 0. The extra delay halves after each timeout in which no leader
   * appeared. A leader prefers successors with a higher priority, and hands over to one after a few election
   * timeouts, unless it was itself named in `transferLeadership`.
   */
  readonly electionPriority: number;
  /**
   * The threshold for detecting a paused process or a clock jump, in milliseconds. The Raft core assumes one
   * of the two if it runs more than this long after one of its timers was due.
   */
  readonly clockGapMs: number;
  /**
   * The maximum bytes of entries in one AppendEntries message. A message can always hold at least one entry.
   */
  readonly messageBytesMax: number;
  /** The maximum number of AppendEntries messages in flight to one peer. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** The maximum number of entries passed to the state machine in one batch. */
  readonly applyEntriesMax: number;
  /**
   * The maximum bytes of entries passed to the state machine in one batch. A batch can always hold at least
   * one entry.
   */
  readonly applyBytesMax: number;
  /**
   * The maximum bytes that the leader has appended but not yet committed. Beyond this, it refuses proposals.
   */
  readonly uncommittedBytesMax: number;
  /**
   * The maximum bytes of entries waiting to be written to the local disk. Beyond this, a leader refuses
   * proposals and a follower stops accepting entries. It must cover what one leader can have in flight:
   * `inflightBytesMax` plus `messageBytesMax`.
   */
  readonly diskBacklogBytesMax: number;
  /**
   * The maximum bytes of recent entries cached in memory. Entries that are not durable yet are kept even
   * beyond this limit.
   */
  readonly cacheBytesMax: number;
  /** The size of one snapshot chunk, in bytes. */
  readonly snapshotChunkBytes: number;
  /** The maximum number of snapshot chunks in flight to one peer. */
  readonly snapshotChunksInflightMax: number;
  /**
   * The maximum rate at which a leader sends snapshot data to all peers combined, in bytes per second. 0
   * means unlimited.
   */
  readonly snapshotBytesPerSecondMax: number;
  /**
   * The maximum number of extra entries kept from compaction for a peer that is receiving an older snapshot,
   * so that it can continue from the log afterwards. A transfer that falls further behind restarts with the
   * latest snapshot.
   */
  readonly snapshotPinnedEntriesMax: number;
  /**
   * How long a new member may go without catch-up progress before its membership change is aborted, in
   * milliseconds. A leader keeps the snapshot of a transfer that makes no progress for the same time.
   */
  readonly catchUpTimeoutMs: number;
  /**
   * How a member that restarts with a wiped disk is readmitted. With `automatic`, the leader replaces the
   * member's old identity (incarnation) with the new one without intervention. With `approved`, an operator
   * must request the replacement.
   */
  readonly replacement: 'automatic' | 'approved';
}

export const defaultRaftOptions: RaftOptions = {
  electionTimeoutMinMs: 500,
  electionTimeoutMaxMs: 1000,
  heartbeatIntervalMs: 100,
  preVote: true,
  checkQuorum: true,
  fastFailover: true,
  clockDriftMaxRatio: null,
  electionPriority: 100,
  clockGapMs: 250,
  messageBytesMax: 256 * 1024,
  inflightMessagesMax: 64,
  inflightBytesMax: 4 * 1024 * 1024,
  applyEntriesMax: 1024,
  applyBytesMax: 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  diskBacklogBytesMax: 64 * 1024 * 1024,
  cacheBytesMax: 16 * 1024 * 1024,
  snapshotChunkBytes: 256 * 1024,
  snapshotChunksInflightMax: 4,
  snapshotBytesPerSecondMax: 0,
  snapshotPinnedEntriesMax: 1_000_000,
  catchUpTimeoutMs: 60_000,
  replacement: 'automatic',
};

/** Returns whether a replica acts on reports that its leader is gone; see election/failover.ts. */
export function failsOverFast({ fastFailover = true, preVote, clockDriftMaxRatio }: RaftOptions): boolean {
  return fastFailover && preVote && clockDriftMaxRatio === null;
}

/**
 * The core's source of randomness. `integer` returns a uniform integer between `from` (inclusive) and `to`
 * (exclusive).
 */
export interface RandomSource {
  integer(from: number, to: number): number;
}

/**
 * The upper limit for `messageBytesMax` and `snapshotChunkBytes`, so that no transport has to carry a larger
 * payload.
 */
const MESSAGE_BYTES_LIMIT = 16 * 1024 * 1024;

/** Validates the options. Returns one message per problem, or an empty list if they are valid. */
export function validateRaftOptions(options: RaftOptions): string[] {
  const problems: string[] = [];
  const invalid = new Set<keyof RaftOptions>();
  const atLeast = (name: keyof RaftOptions, min: number): void => {
    const value = options[name];
    if (Number.isSafeInteger(value) && (value as number) >= min) return;
    invalid.add(name);
    problems.push(`${name} must be an integer of at least ${min}; it is ${formatValue(value)}`);
  };
  /**
   * Checks a constraint that involves several options. The check is skipped if one of those options has
   * already been reported as invalid.
   */
  const checkCombination = (
    names: readonly (keyof RaftOptions)[],
    holds: () => boolean,
    message: () => string,
  ): void => {
    if (!names.some((name) => invalid.has(name)) && !holds()) problems.push(message());
  };
  for (const name of ['preVote', 'checkQuorum', 'fastFailover'] as const) {
    if (name === 'fastFailover' && options[name] === undefined) continue;
    if (typeof options[name] !== 'boolean')
      problems.push(`${name} must be true or false; it is ${formatValue(options[name])}`);
  }
  atLeast('electionTimeoutMinMs', 2);
  atLeast('electionTimeoutMaxMs', 3);
  atLeast('heartbeatIntervalMs', 1);
  atLeast('clockGapMs', 1);
  atLeast('messageBytesMax', 1);
  atLeast('inflightMessagesMax', 1);
  atLeast('inflightBytesMax', 1);
  atLeast('applyEntriesMax', 1);
  atLeast('applyBytesMax', 1);
  atLeast('uncommittedBytesMax', 1);
  atLeast('diskBacklogBytesMax', 1);
  atLeast('cacheBytesMax', 0);
  atLeast('snapshotChunkBytes', 1);
  atLeast('snapshotChunksInflightMax', 1);
  atLeast('snapshotBytesPerSecondMax', 0);
  atLeast('snapshotPinnedEntriesMax', 0);
  atLeast('catchUpTimeoutMs', 1);
  if (options.replacement !== 'automatic' && options.replacement !== 'approved') {
    problems.push(`replacement must be "automatic" or "approved"; it is ${formatValue(options.replacement)}`);
  }
  atLeast('electionPriority', 0);
  checkCombination(
    ['electionPriority'],
    () => options.electionPriority <= 100,
    () => `electionPriority must be at most 100; it is ${options.electionPriority}`,
  );
  problems.push(...validateLeaseOptions(options));
  const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = options;
  const { messageBytesMax, inflightBytesMax, diskBacklogBytesMax } = options;
  for (const name of ['messageBytesMax', 'snapshotChunkBytes'] as const) {
    checkCombination(
      [name],
      () => options[name] <= MESSAGE_BYTES_LIMIT,
      () => `${name} (${options[name]}) must be at most ${MESSAGE_BYTES_LIMIT}`,
    );
  }
  checkCombination(
    ['inflightBytesMax', 'messageBytesMax'],
    () => inflightBytesMax >= messageBytesMax,
    () =>
      `inflightBytesMax (${inflightBytesMax}) must be at least messageBytesMax (${messageBytesMax}), ` +
      'or a full message would not fit in the flow-control window',
  );
  checkCombination(
    ['diskBacklogBytesMax', 'inflightBytesMax', 'messageBytesMax'],
    () => diskBacklogBytesMax >= inflightBytesMax + messageBytesMax,
    () =>
      `diskBacklogBytesMax (${diskBacklogBytesMax}) must be at least inflightBytesMax + messageBytesMax ` +
      `(${inflightBytesMax + messageBytesMax}), or followers would drop entries that the leader's flow control allows`,
  );
  checkCombination(
    ['electionTimeoutMaxMs', 'electionTimeoutMinMs'],
    () => electionTimeoutMaxMs > electionTimeoutMinMs,
    () =>
      `electionTimeoutMaxMs (${electionTimeoutMaxMs}) must be greater than electionTimeoutMinMs ` +
      `(${electionTimeoutMinMs}), or elections would repeatedly end in split votes`,
  );
  checkCombination(
    ['heartbeatIntervalMs', 'electionTimeoutMinMs'],
    () => heartbeatIntervalMs * 2 <= electionTimeoutMinMs,
    () =>
      `heartbeatIntervalMs (${heartbeatIntervalMs}) must be at most half of electionTimeoutMinMs ` +
      `(${electionTimeoutMinMs}), or followers would campaign against a healthy leader`,
  );
  return problems;
}

function validateLeaseOptions({ clockDriftMaxRatio: ratio, checkQuorum }: RaftOptions): string[] {
  if (ratio === null) return [];
  if (typeof ratio !== 'number' || !(ratio >= 0 && ratio < 1)) {
    return [`clockDriftMaxRatio must be null, or at least 0 and less than 1; it is ${formatValue(ratio)}`];
  }
  return checkQuorum
    ? []
    : [
        'clockDriftMaxRatio requires checkQuorum: lease reads are safe only if followers refuse to vote while they have a leader',
      ];
}
