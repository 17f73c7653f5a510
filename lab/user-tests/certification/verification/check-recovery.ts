import { createHash } from 'node:crypto';
import type { GroupId } from '../../../../src/raft/identity.ts';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { StorageIdentity } from '../../../../src/storage/contract.ts';
import { StorageFailed, StorageRefused } from '../../../../src/storage/errors.ts';
import { asCheckFailed, CheckFailed } from './check-failed.ts';
import { groups } from './content.ts';
import {
  type Expectation,
  type ExpectedSnapshot,
  emptyExpectation,
  groupOf,
  latestLog,
} from './expectation.ts';
import {
  describeLog,
  emptyLog,
  type LogState,
  lastIndexOf,
  serializeEntry,
  serializeLog,
  termAt,
} from './log-state.ts';
import type { OpenResult, RecoveredGroup, RecoveredSnapshot, RecoveredState } from './recovered-state.ts';

/**
 * How a storage reacted to a corrupted disk:
 *
 * - `clean`: it recovered everything.
 * - `refused`, `failed`: it threw `StorageRefused` or `StorageFailed`.
 * - `holes`, `lost tail`: it reported missing entries in a log whose end is known, or unknown.
 * - `snapshot lost`: its logs are intact, but the latest snapshot is gone.
 * - `made anew`: it held no votes, entries or snapshots, and reopened under a new incarnation (storage id).
 * - `put aside`: it refused to open, and then moved its data to quarantine when asked to.
 */
export type Verdict =
  'clean' | 'refused' | 'put aside' | 'failed' | 'holes' | 'lost tail' | 'snapshot lost' | 'made anew';

/**
 * Checks the recovery from a crash: the storage must open without damage, hold exactly the expected state,
 * and accept further writes.
 *
 * @throws CheckFailed if it does not.
 */
export function checkCrashRecovery(result: OpenResult, expectation: Expectation): void {
  if (result.recovered === null) throw asCheckFailed(result.error);
  if (result.isSecondOpen)
    throw new CheckFailed({ expected: 'a storage that can be read', found: 'the first read failed' });
  checkIntact(result.recovered, expectation);
  if (result.followUpFailure !== null) throw result.followUpFailure;
}

/**
 * Checks the recovery of a stopped storage from a single corruption. The storage must either recover as it
 * would from a crash, or explicitly report a loss. In both cases, everything that it claims to hold must be
 * correct.
 *
 * @throws CheckFailed if it does neither.
 */
export function checkDamageRecovery(result: OpenResult, expectation: Expectation): Verdict {
  const { recovered, error } = result;
  if (recovered === null) {
    if (result.replacement !== null) {
      checkReplacement(result.replacement, expectation);
      return 'put aside';
    }
    if (error instanceof StorageRefused && error.reason === 'damaged') return 'refused';
    if (error instanceof StorageFailed) return 'failed';
    throw asCheckFailed(error);
  }
  if (isUnused(expectation) && recovered.identity.incarnation !== expectation.incarnation) {
    checkCrashRecovery(result, emptyExpectation);
    return 'made anew';
  }
  checkIdentity(expectation, recovered.identity);
  let verdict: Verdict = 'clean';
  for (const [group, one] of recovered.groups) {
    if (one.damage === null) {
      checkLog(expectation, group, one);
      checkStart(group, one);
    } else {
      checkDamagedLog(expectation, group, one);
      verdict = one.damage.end === null ? 'lost tail' : 'holes';
    }
    if (!isNewest(expectation, group, one.snapshot)) {
      if (verdict === 'clean') verdict = 'snapshot lost';
      const known = groupOf(expectation, group).snapshots.some((written) =>
        isSameSnapshot(written, one.snapshot),
      );
      if (one.snapshot !== null && !known) throw neverWritten(group, one.snapshot);
    }
  }
  if (result.followUpFailure !== null) throw result.followUpFailure;
  return verdict;
}

/**
 * Checks the fresh storage that is created after a damaged storage's files were moved aside (quarantined). It
 * must have a new incarnation (storage id), report where the old data was moved, be empty, and not belong to
 * a different cluster.
 */
function checkReplacement(
  { recovered, error, followUpFailure }: NonNullable<OpenResult['replacement']>,
  before: Expectation,
): void {
  if (recovered === null) throw asCheckFailed(error);
  const { incarnation, clusterId, putAside } = recovered.identity;
  if (incarnation === before.incarnation) {
    throw new CheckFailed({
      expected: 'a new incarnation',
      found: `${incarnation} again, although its durable state is lost`,
    });
  }
  if (putAside === undefined)
    throw new CheckFailed({ expected: 'the location of the quarantined data', found: 'nothing' });
  if (clusterId !== null) checkClusterId(before, clusterId);
  checkIntact(recovered, emptyExpectation);
  if (followUpFailure !== null) throw followUpFailure;
}

/**
 * Checks that the storage holds exactly the expected state and reports no damage.
 *
 * @throws CheckFailed if it does not.
 */
export function checkIntact(recovered: RecoveredState, expectation: Expectation): void {
  checkIdentity(expectation, recovered.identity);
  for (const [group, one] of recovered.groups) {
    if (one.damage !== null) {
      throw new CheckFailed({ expected: `an intact log of ${group}`, found: `damage: ${one.damage.report}` });
    }
    checkLog(expectation, group, one);
    if (isNewest(expectation, group, one.snapshot)) continue;
    const { snapshot } = groupOf(expectation, group);
    throw new CheckFailed({
      expected:
        snapshot === null ? 'no snapshot' : `the snapshot of ${group} at ${snapshot.index}, or a newer one`,
      found: one.snapshot === null ? 'none' : `a snapshot at ${one.snapshot.meta.index}`,
    });
  }
}

/**
 * Checks that the reopened storage kept its incarnation (the id it was created with) and its cluster id, and
 * increased its boot number, which counts how often it has been opened.
 */
function checkIdentity(expectation: Expectation, identity: StorageIdentity): void {
  const { incarnation, boot } = expectation;
  if (incarnation === null) return;
  if (identity.incarnation !== incarnation) {
    throw new CheckFailed({
      expected: `incarnation ${incarnation}`,
      found: `incarnation ${identity.incarnation}`,
    });
  }
  if (identity.boot <= boot) {
    throw new CheckFailed({
      expected: `a boot number above ${boot}, which was already used`,
      found: `boot ${identity.boot}`,
    });
  }
  checkClusterId(expectation, identity.clusterId);
}

function checkClusterId({ clusterIds }: Expectation, clusterId: StorageIdentity['clusterId']): void {
  if (clusterIds.includes(clusterId)) return;
  throw new CheckFailed({ expected: `cluster ${clusterIds.join(' or ')}`, found: `cluster ${clusterId}` });
}

/** Checks that the log equals the acknowledged log, possibly with a prefix of the pending writes applied. */
function checkLog(expectation: Expectation, group: GroupId, { log }: RecoveredGroup): void {
  const { admissible } = groupOf(expectation, group);
  const text = serializeLog(log);
  if (admissible.some((one) => serializeLog(one.log) === text)) return;
  const [acknowledged, ...later] = admissible.map((one) => describeLog(one.log));
  const pendingText =
    later.length === 0 ? '' : `, or, with pending writes: ${[...new Set(later)].join(' | ')}`;
  throw new CheckFailed({
    expected: `in ${group}: ${acknowledged}${pendingText}`,
    found: `in ${group}: ${describeLog(log)}`,
  });
}

/**
 * Checks a log for which the storage reports missing entries. The term and vote, the entries that the storage
 * claims to hold, and the reported last entry must all be correct. If the storage does not know where the log
 * ended, the log may be a prefix of any earlier version, because the write that replaced that version may be
 * lost too. If the record of the compaction point (floor) is lost, all entries below that point count as
 * missing. The same holds if the snapshot is lost, except for the entries that an older snapshot covers.
 */
function checkDamagedLog(expectation: Expectation, group: GroupId, recovered: RecoveredGroup): void {
  const { log, damage } = recovered;
  const expected = latestLog(expectation, group);
  const { past: logs, snapshots } = groupOf(expectation, group);
  const past = [...logs, ...snapshots.map(afterSnapshot)];
  const last = lastIndexOf(expected);
  checkStart(group, recovered);
  const isValid = damage?.end === null ? isPrefixOfAny(recovered, past) : isPartOf(recovered, expected, past);
  if (!isSameHardState(log, expected) || !isValid) {
    throw new CheckFailed({
      expected: `in ${group}, a part of: ${describeLog(expected)}`,
      found: `in ${group}: ${describeLog(log)}, reported as intact up to this damage: ${damage?.report}`,
    });
  }
  const end = damage?.end ?? null;
  if (end !== null && (end.index !== last || end.term !== termAt(expected, last))) {
    throw new CheckFailed({
      expected: `the log of ${group} to end at entry ${last}`,
      found: `a reported end at entry ${end.index} of term ${end.term}`,
    });
  }
  for (const [position, { from, to }] of (damage?.holes ?? []).entries()) {
    if (from > (damage?.holes[position - 1]?.to ?? lastIndexOf(log)) && from <= to && to <= last) continue;
    throw new CheckFailed({
      expected: `ranges of missing entries in ascending order, up to entry ${last}`,
      found: `entries ${from} to ${to} reported as missing`,
    });
  }
}

/**
 * Checks that a snapshot covers all entries up to the log's floor (compaction point). A storage that lost its
 * snapshot must instead lower the floor and report the entries as missing.
 */
function checkStart(group: GroupId, { log, snapshot }: RecoveredGroup): void {
  const covered = snapshot?.meta.index ?? 0;
  if (log.floor.index <= covered) return;
  throw new CheckFailed({
    expected: `in ${group}: a snapshot at entry ${log.floor.index} or later, or a report that it is lost`,
    found: `in ${group}: ${snapshot === null ? 'no snapshot' : `a snapshot at entry ${covered}`}, and no such report`,
  });
}

/** Returns an empty log that begins after this snapshot. */
function afterSnapshot({ index, term, configuration }: ExpectedSnapshot): LogState {
  return { ...emptyLog, floor: { index, term, configuration } };
}

function isPrefixOfAny({ log, beyond }: RecoveredGroup, past: readonly LogState[]): boolean {
  const last = lastIndexOf(log);
  const { hardState } = log;
  const isPrefixOf = ({ floor, entries }: LogState): boolean =>
    serializeLog(log) ===
    serializeLog({ hardState, floor, entries: entries.filter(({ index }) => index <= last) });
  return beyond.length === 0 && past.some(isPrefixOf);
}

function isPartOf({ log, beyond }: RecoveredGroup, expected: LogState, past: readonly LogState[]): boolean {
  const isIn = (entry: Entry, { entries }: LogState): boolean =>
    entries.some((one) => one.index === entry.index && serializeEntry(one) === serializeEntry(entry));
  const isHeld = (entry: Entry): boolean =>
    isIn(entry, expected) ||
    (entry.index <= expected.floor.index && past.some((before) => isIn(entry, before)));
  const isFloor = past.some(({ floor }) => JSON.stringify(floor) === JSON.stringify(log.floor));
  return isFloor && [...log.entries, ...beyond].every(isHeld);
}

function isSameHardState({ hardState }: LogState, expected: LogState): boolean {
  return (
    serializeLog({ ...emptyLog, hardState }) === serializeLog({ ...emptyLog, hardState: expected.hardState })
  );
}

/** Returns whether no term, vote, entry or snapshot has been written to the storage for any Raft group. */
function isUnused(expectation: Expectation): boolean {
  return groups.every((group) => {
    const { snapshots } = groupOf(expectation, group);
    return snapshots.length === 0 && serializeLog(latestLog(expectation, group)) === serializeLog(emptyLog);
  });
}

/**
 * Returns whether the snapshot that the reopened storage holds is recent enough: it must be the last one
 * whose write was acknowledged, or a later one whose write was still pending.
 */
function isNewest(expectation: Expectation, group: GroupId, recovered: RecoveredSnapshot | null): boolean {
  const { snapshot, pendingSnapshots } = groupOf(expectation, group);
  if (recovered === null) return snapshot === null;
  return [snapshot, ...pendingSnapshots].some((one) => one !== null && isSameSnapshot(one, recovered));
}

function isSameSnapshot(written: ExpectedSnapshot, recovered: RecoveredSnapshot | null): boolean {
  if (recovered === null) return false;
  const { meta, content } = recovered;
  return (
    written.index === meta.index &&
    written.term === meta.term &&
    JSON.stringify(written.configuration) === JSON.stringify(meta.configuration) &&
    meta.digest === createHash('sha256').update(written.content).digest('hex') &&
    Buffer.compare(written.content, content) === 0
  );
}

function neverWritten(group: GroupId, { meta }: RecoveredSnapshot): CheckFailed {
  const { index, term, size } = meta;
  const found = `a snapshot of ${group} at ${index} of term ${term} with ${size} bytes that was never written`;
  return new CheckFailed({ expected: 'a snapshot that was written', found });
}
