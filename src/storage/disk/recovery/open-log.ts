import type { GroupId } from '../../../raft/identity.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { CoveredDamage, LogDamage, SnapshotMeta } from '../../contract.ts';
import { blockRow } from '../backends/block-rows.ts';
import { retryOnIoError } from '../backends/unreadable.ts';
import { GroupLog } from '../log/group-log.ts';
import { isHole, lastBefore } from '../log/live-blocks.ts';
import type { Shard } from '../log/shard.ts';
import { checkBlock, type StoredBlock } from '../log/stored-block.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { coveredUpTo, type LogClassification } from './classify-log.ts';
import { describeHoles, describeLostSnapshot, describeVerdict } from './describe-verdict.ts';
import type { OpenedShard } from './open-shard.ts';
import type { OpenVerdict } from './recover.ts';
import { latestKnownConfiguration, recoveredLog } from './recovered-log.ts';
import { replay } from './replay.ts';

/**
 * Identifies one group's log to open, together with the storage shard that holds it and the blocks found
 * there.
 */
export interface LogSource extends Pick<OpenedShard, 'shard' | 'found'> {
  readonly group: GroupId;
  /** Names the storage shard and the group, for use in error messages and damage reports. */
  readonly label: string;
}

/**
 * Builds a group's in-memory log from the result of `recover`, without changing anything on disk.
 *
 * @throws StorageFailed if a configuration entry cannot be read.
 */
export async function openGroupLog(
  { shard, found, group, label }: LogSource,
  verdict: OpenVerdict,
  { floor, lostFloor, covered }: LogClassification,
): Promise<GroupLog> {
  const { hardState, end, lastIndex, cutFrom, nextNumber, voidFrom } = verdict;
  const { blocks } = replay(
    found.liveOf(group, verdict.live),
    lostFloor ?? floor,
    lostFloor && floor,
    blockRow,
  );
  blocks.cutFrom(cutFrom);
  const { index, term, configuration } = floor ?? emptyStart;
  const coveredDamage =
    covered === null ? {} : { covered: { ...covered, report: `${label}: ${covered.report}` } };
  const failed = (cause: unknown): never => {
    throw shard.host.failLog(`a configuration of group ${group} cannot be read`, cause, shard.backend);
  };
  const lost = lostFloor && {
    floor: lostFloor,
    configuration: await latestKnownConfiguration(shard, blocks, { floor: lostFloor, end }).catch(failed),
  };
  const recovered = await recoveredLog(shard, blocks, {
    hardState,
    floor: { index, term, configuration },
    lastIndex,
    damage: damageOf({ label, unreadable: found.unreadable }, verdict, lost),
    ...coveredDamage,
  }).catch(failed);
  const openRecord = { cutFrom, voidFrom };
  return new GroupLog(shard, group, {
    recovered,
    label,
    blocks,
    end,
    nextNumber,
    // The open record is a marker block that excludes discarded blocks from the log. A log that never had a
    // block needs none.
    openRecord: nextNumber > 1 ? openRecord : null,
    isFloorOnDisk: lostFloor === null && covered === null,
  });
}

function damageOf(
  { label, unreadable }: { readonly label: string; readonly unreadable: string | null },
  verdict: OpenVerdict,
  lost: { readonly floor: FloorRecord; readonly configuration: Configuration | null } | null,
): LogDamage | null {
  if (verdict.kind === 'clean') return null;
  const cause =
    unreadable === null
      ? ''
      : `. Cause: ${unreadable}. The unreadable data will be quarantined in a folder damaged-<number>`;
  const why = lost === null ? '' : `${describeLostSnapshot(lost.floor)}; `;
  const report = `${label}: ${why}${describeVerdict(verdict)}${cause}`;
  const known = lost?.configuration ?? null;
  const configuration = known === null ? {} : { configuration: known };
  if (verdict.kind === 'tail-lost') return { holes: [], end: null, report, ...configuration };
  const { index, term } = verdict.end;
  return { holes: verdict.holes, end: { index, term }, report, ...configuration };
}

const emptyStart = { index: 0, term: 0, configuration: null } as const;

/**
 * Reopens a log that this storage instance has already used. Its state is still in memory, so nothing is
 * scanned and writes to the shard's other logs are not delayed. Blocks that are still unreadable become
 * holes, as they would in a normal open (recover.ts).
 *
 * @param snapshot - See `OpenLogOptions.snapshot`.
 */
export async function reopenGroupLog(
  shard: Shard,
  log: GroupLog,
  snapshot: SnapshotMeta | null | undefined,
): Promise<GroupLog> {
  const { group, label, blocks, end, hardState, nextNumber, openRecord, isFloorOnDisk } = log;
  const common = { label, blocks, end, nextNumber, openRecord, isFloorOnDisk };
  const failed = (cause: unknown): never => {
    throw shard.host.failLog(`a configuration of group ${group} cannot be read`, cause, shard.backend);
  };
  // The blocks with configuration entries are read below, and one that is damaged must not fail every attempt.
  const suspects = [...blocks.held()].filter(
    ({ block }) => log.damaged.has(block.header.number) || block.header.hasConfiguration,
  );
  const unreadable = await unreadableAmong(
    shard,
    suspects.map(({ block }) => block),
  );
  if (log.hasLostTail) {
    // The damage is reported again, since no write has recorded it. An unreadable block adds to the lost tail.
    const { floor, damage } = log.recovered;
    const first =
      suspects.find(({ block }) => unreadable.has(block.header.number))?.firstIndex ??
      Number.POSITIVE_INFINITY;
    const lastIndex = Math.max(floor.index, Math.min(log.recovered.lastIndex, first - 1));
    const recovered = await recoveredLog(shard, blocks, { hardState, floor, lastIndex, damage }).catch(
      failed,
    );
    blocks.cutFrom(lastIndex + 1);
    const cut = openRecord && { ...openRecord, cutFrom: lastIndex + 1 };
    return new GroupLog(shard, group, { ...common, openRecord: cut, recovered });
  }
  for (const number of unreadable) blocks.drop(number, end);
  const isSnapshotLost = snapshot !== undefined && log.floor.index > (snapshot?.index ?? 0);
  if (isSnapshotLost) blocks.commit(log.floor);
  const covered = isSnapshotLost ? null : coveredOf(log, snapshot ?? null);
  const start = isSnapshotLost || covered !== null ? (snapshot ?? emptyStart) : log.floor;
  const { index, term, configuration } = start;
  const holes = blocks.gaps({ floorIndex: index, lastIndex: end.index }).filter(isHole);
  const known: Configuration | null = isSnapshotLost
    ? await latestKnownConfiguration(shard, blocks, { floor: log.floor, end }).catch(failed)
    : null;
  const why = isSnapshotLost ? `${describeLostSnapshot(log.floor)}; ` : '';
  const damage: LogDamage = {
    holes,
    end: { index: end.index, term: end.term },
    report: `${label}: ${why}${describeHoles(holes, { end, missing: [] })}`,
    ...(known === null ? {} : { configuration: known }),
  };
  const recovered = await recoveredLog(shard, blocks, {
    hardState,
    floor: { index, term, configuration },
    lastIndex: lastBefore(holes, end),
    damage: holes.length === 0 ? null : damage,
    ...(covered === null ? {} : { covered }),
  }).catch(failed);
  return new GroupLog(shard, group, {
    ...common,
    isFloorOnDisk: isFloorOnDisk && start === log.floor,
    recovered,
  });
}

/** Returns the numbers of the blocks that are corrupt or cannot be read. An I/O error is retried, since it may pass. */
export async function unreadableAmong(shard: Shard, blocks: readonly StoredBlock[]): Promise<Set<number>> {
  const unreadable = new Set<number>();
  for (const block of blocks) {
    const read = await retryOnIoError(() => checkBlock(block, shard.backend, shard.host.seed)).catch(
      () => ({}),
    );
    if (!('value' in read)) unreadable.add(block.header.number);
  }
  return unreadable;
}

/**
 * Returns the ranges of lost entries (holes) that a snapshot covers, provided the log holds the snapshot's
 * last entry. The log then starts after the snapshot. Returns null if there are none.
 */
function coveredOf(
  { blocks, floor, end, label }: GroupLog,
  snapshot: SnapshotMeta | null,
): CoveredDamage | null {
  const holes = blocks.gaps({ floorIndex: floor.index, lastIndex: end.index }).filter(isHole);
  const [first] = holes;
  if (first === undefined || snapshot === null) return null;
  if (first.from > snapshot.index || blocks.termAt(snapshot.index) !== snapshot.term) return null;
  const covered = coveredUpTo(snapshot.index, holes, end);
  return { ...covered, report: `${label}: ${covered.report}` };
}
