import type { GroupId } from '../../../raft/identity.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { LogDamage } from '../../contract.ts';
import { GroupLog } from '../log/group-log.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import type { LogClassification } from './classify-log.ts';
import { describeLostSnapshot, describeVerdict } from './describe-verdict.ts';
import type { OpenedShard } from './open-shard.ts';
import type { OpenVerdict } from './recover.ts';
import { latestKnownConfiguration, recoveredLog } from './recovered-log.ts';
import { replay } from './replay.ts';

/** Identifies one group's log, together with its shard and that shard's scan result. */
export interface LogSource extends Pick<OpenedShard, 'shard' | 'found'> {
  readonly group: GroupId;
  /** Names the shard and group in messages for an operator. */
  readonly label: string;
}

/**
 * Builds the in-memory log from a recovery verdict, without changing anything on disk.
 *
 * @throws StorageFailed if a configuration entry cannot be read.
 */
export async function openGroupLog(
  { shard, found, group, label }: LogSource,
  verdict: OpenVerdict,
  { floor, lostFloor, covered }: LogClassification,
): Promise<GroupLog> {
  const { hardState, end, lastIndex, cutFrom, nextNumber, voidFrom } = verdict;
  const live = found.liveOf(group, verdict.live);
  const { blocks } = lostFloor === null ? replay(live, floor) : replay(live, lostFloor, floor);
  blocks.cutFrom(cutFrom);
  const { index, term, configuration } = floor ?? { index: 0, term: 0, configuration: null };
  const coveredDamage =
    covered === null ? {} : { covered: { ...covered, report: `${label}: ${covered.report}` } };
  const failed = (cause: unknown): never => {
    throw shard.host.fail(`a configuration of group ${group} cannot be read`, cause);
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
    // A log that never had a block needs no open record.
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
