import type { ClusterId, GroupId, Incarnation } from '../../../../src/raft/identity.ts';
import type { SnapshotMeta } from '../../../../src/raft/log/snapshot.ts';
import type { WriteRequest } from '../../../../src/storage/contract.ts';
import { emptyLog, type LogState, stepsOf } from './log-state.ts';

/**
 * The state that a storage must recover if it is opened now, derived from its acknowledged and pending
 * writes.
 */
export interface Expectation {
  /**
   * The id that the storage was created with (its incarnation), which it must keep when reopened. Null until
   * an `open` has completed.
   */
  readonly incarnation: Incarnation | null;
  /**
   * The highest boot number that a completed `open` has returned. The boot number counts the openings of a
   * storage, so the next `open` must return a higher one.
   */
  readonly boot: number;
  /**
   * The cluster ids that the storage may report when reopened. There is normally one; while an `adoptCluster`
   * call is pending, both the old and the new id are acceptable.
   */
  readonly clusterIds: readonly (ClusterId | null)[];
  readonly groups: ReadonlyMap<GroupId, GroupExpectation>;
}

export interface GroupExpectation {
  /**
   * The logs that the storage may recover after a crash. The first contains only the acknowledged writes, and
   * each later one adds the next part (hard state, entries or compaction) of the pending writes.
   */
  readonly admissible: readonly {
    readonly log: LogState;
    readonly write: number;
    readonly isComplete: boolean;
  }[];
  /**
   * Every version that the log has ever had, oldest first. If corruption destroys the most recent writes, the
   * storage may fall back to any of these versions.
   */
  readonly past: readonly LogState[];
  /** The last snapshot whose write was acknowledged, or null. */
  readonly snapshot: ExpectedSnapshot | null;
  readonly pendingSnapshots: readonly ExpectedSnapshot[];
  /** Every snapshot ever written. After damage, the storage may fall back to any of them. */
  readonly snapshots: readonly ExpectedSnapshot[];
}

export interface ExpectedSnapshot extends Pick<SnapshotMeta, 'index' | 'term' | 'configuration'> {
  readonly content: Uint8Array;
}

const emptyGroup: GroupExpectation = {
  admissible: [{ log: emptyLog, write: 0, isComplete: true }],
  past: [emptyLog],
  snapshot: null,
  pendingSnapshots: [],
  snapshots: [],
};

/**
 * The state that a storage must have when it is first created. `groups` is empty because a Raft group is
 * added only once its log has been written or recovered.
 */
export const emptyExpectation: Expectation = {
  incarnation: null,
  boot: 0,
  clusterIds: [null],
  groups: new Map(),
};

export function groupOf({ groups }: Expectation, group: GroupId): GroupExpectation {
  return groups.get(group) ?? emptyGroup;
}

/** Returns the log as it will be once all pending writes are durable. */
export function latestLog(expectation: Expectation, group: GroupId): LogState {
  return groupOf(expectation, group).admissible.at(-1)?.log ?? emptyLog;
}

export function submitted(expectation: Expectation, group: GroupId, request: WriteRequest): Expectation {
  const { admissible, past } = groupOf(expectation, group);
  const write = (admissible.at(-1)?.write ?? 0) + 1;
  const steps = stepsOf(latestLog(expectation, group), request);
  const next = steps.map((log, position) => ({ log, write, isComplete: position === steps.length - 1 }));
  return withGroup(expectation, group, { admissible: [...admissible, ...next], past: [...past, ...steps] });
}

export function acknowledged(expectation: Expectation, group: GroupId, write: number): Expectation {
  const { admissible } = groupOf(expectation, group);
  const first = admissible.findIndex((one) => one.write === write && one.isComplete);
  if (first === -1) throw new Error(`write ${write} of group ${group} was acknowledged out of order`);
  return withGroup(expectation, group, { admissible: admissible.slice(first) });
}

/**
 * Returns the updated `Expectation` (the data that a storage must recover) after the storage has been
 * reopened: from now on, the group's log must equal the recovered `log`, and the writes that were pending
 * before the restart are forgotten.
 */
export function withRecoveredLog(expectation: Expectation, group: GroupId, log: LogState): Expectation {
  return withGroup(expectation, group, { admissible: [{ log, write: 0, isComplete: true }] });
}

export function withGroup(
  expectation: Expectation,
  group: GroupId,
  changed: Partial<GroupExpectation>,
): Expectation {
  const groups = new Map(expectation.groups);
  groups.set(group, { ...groupOf(expectation, group), ...changed });
  return { ...expectation, groups };
}
