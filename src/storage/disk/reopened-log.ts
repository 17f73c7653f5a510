import type { Configuration } from '../../raft/membership/configuration.ts';
import type { CoveredDamage, LogDamage, SnapshotMeta } from '../contract.ts';
import { persistently } from './backends/unreadable.ts';
import { coveredUpTo } from './covered-holes.ts';
import { describeHoles, describeLostSnapshot } from './describe-verdict.ts';
import { GroupLog } from './group-log.ts';
import { isHole, lastBefore } from './live-blocks.ts';
import { latestKnown, recoveredLog } from './recovered-log.ts';
import type { Shard } from './shard.ts';
import { checkBlock } from './stored-block.ts';

const nothing = { index: 0, term: 0, configuration: null } as const;

/**
 * A log that was used before in this boot. All that is known of it stands in memory, so nothing is scanned, and those who write to other
 * logs of the shard need not wait. What still cannot be read is missing now, as if an opening had found it so (recover.ts).
 *
 * @param snapshot - see `OpenLogOptions`.
 */
export async function reopenedLog(
  shard: Shard,
  log: GroupLog,
  snapshot: SnapshotMeta | null | undefined,
): Promise<GroupLog> {
  const { group, place, blocks, end, hardState, nextNumber, openRecord } = log;
  const { isFloorOnDisk } = log;
  const common = { place, blocks, end, nextNumber, openRecord, isFloorOnDisk };
  if (openRecord !== null && openRecord.cutFrom <= end.index) {
    // Its end was missing when it was opened, and nothing was written since.
    if (log.damaged.size === 0) return new GroupLog(shard, group, { ...common, recovered: log.recovered });
    throw shard.fail(`${place}: more of a damaged log cannot be read`, undefined);
  }
  for (const block of log.damaged) {
    // The disk may have failed for a moment only.
    const isThere = await persistently(() => checkBlock(block, shard)).then(
      (read) => 'value' in read,
      () => false,
    );
    if (!isThere) blocks.drop(block, end);
  }
  const isSnapshotLost = snapshot !== undefined && log.floor.index > (snapshot?.index ?? 0);
  if (isSnapshotLost) blocks.commit(log.floor);
  const covered = isSnapshotLost ? null : coveredOf(log, snapshot ?? null);
  const start = isSnapshotLost || covered !== null ? (snapshot ?? nothing) : log.floor;
  const { index, term, configuration } = start;
  const holes = blocks.gaps({ floorIndex: index, lastIndex: end.index }).filter(isHole);
  const failed = (cause: unknown): never => {
    throw shard.fail(`a configuration of group ${group} cannot be read`, cause);
  };
  const known: Configuration | null = isSnapshotLost
    ? await latestKnown(shard, blocks, { floor: log.floor, end }).catch(failed)
    : null;
  const why = isSnapshotLost ? `${describeLostSnapshot(log.floor)}; ` : '';
  const damage: LogDamage = {
    holes,
    end: { index: end.index, term: end.term },
    report: `${place}: ${why}${describeHoles(holes, { end, missing: [] })}`,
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

/** What is missing within a snapshot whose last entry the log holds: it begins after that. null where nothing is. */
function coveredOf(
  { blocks, floor, end, place }: GroupLog,
  snapshot: SnapshotMeta | null,
): CoveredDamage | null {
  const holes = blocks.gaps({ floorIndex: floor.index, lastIndex: end.index }).filter(isHole);
  const [first] = holes;
  if (first === undefined || snapshot === null) return null;
  if (first.from > snapshot.index || blocks.termAt(snapshot.index) !== snapshot.term) return null;
  const covered = coveredUpTo(snapshot.index, holes, end);
  return { ...covered, report: `${place}: ${covered.report}` };
}
