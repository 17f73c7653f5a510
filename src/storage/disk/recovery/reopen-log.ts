import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { CoveredDamage, LogDamage, SnapshotMeta } from '../../contract.ts';
import { retryOnIoError } from '../backends/unreadable.ts';
import { GroupLog } from '../log/group-log.ts';
import { isHole, lastBefore } from '../log/live-blocks.ts';
import type { Shard } from '../log/shard.ts';
import { checkBlock } from '../log/stored-block.ts';
import { coveredUpTo } from './covered-holes.ts';
import { describeHoles, describeLostSnapshot } from './describe-verdict.ts';
import { latestKnownConfiguration, recoveredLog } from './recovered-log.ts';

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
  if (openRecord !== null && openRecord.cutFrom <= end.index) {
    // The log's tail was missing when it was first opened, and nothing has been written since.
    if (log.damaged.size === 0) return new GroupLog(shard, group, { ...common, recovered: log.recovered });
    throw shard.host.fail(`${label}: further blocks of an already damaged log cannot be read`, undefined);
  }
  for (const block of log.damaged) {
    // Check the block again, because the disk error may have been transient.
    const isReadable = await retryOnIoError(() => checkBlock(block, shard.backend, shard.host.seed)).then(
      (read) => 'value' in read,
      () => false,
    );
    if (!isReadable) blocks.drop(block, end);
  }
  const isSnapshotLost = snapshot !== undefined && log.floor.index > (snapshot?.index ?? 0);
  if (isSnapshotLost) blocks.commit(log.floor);
  const covered = isSnapshotLost ? null : coveredOf(log, snapshot ?? null);
  const start = isSnapshotLost || covered !== null ? (snapshot ?? emptyStart) : log.floor;
  const { index, term, configuration } = start;
  const holes = blocks.gaps({ floorIndex: index, lastIndex: end.index }).filter(isHole);
  const failed = (cause: unknown): never => {
    throw shard.host.fail(`a configuration of group ${group} cannot be read`, cause);
  };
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

/**
 * Returns the holes that a snapshot covers, provided the log holds the snapshot's last entry. The log then
 * starts after the snapshot. Returns null if there are none.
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
