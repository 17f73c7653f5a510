import { type Disk, nullWhenMissing } from '../../../platform/disk.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { LogFloor } from '../../contract.ts';
import { readRecordFile, replaceRecordFile } from '../format/record.ts';

/**
 * A group's floor (compaction point) as stored on disk, with the lowest and highest numbers of the log blocks
 * that the group had when it was written.
 */
export interface FloorRecord extends LogFloor {
  /** The lowest number of a block that is still part of the log. */
  readonly lowestNumber: number;
  /** The highest block number that was durable when this compaction point was written. */
  readonly durableNumber: number;
}

/**
 * Reads a group's compaction point (floor) from its file.
 *
 * @returns null if there is no such file, and `damaged` if it exists but is invalid.
 */
export async function readFloor(
  disk: Disk,
  directory: string,
  group: GroupId,
  seed: number,
): Promise<FloorRecord | null | 'damaged'> {
  const record = await readRecordFile(disk, `${directory}/${nameOf(group)}`, seed);
  if (record.kind === 'blank') return null;
  return record.kind === 'invalid' ? 'damaged' : (record.value as FloorRecord);
}

export function writeFloor(
  disk: Disk,
  target: { readonly directory: string; readonly group: GroupId },
  floor: FloorRecord,
  seed: number,
): Promise<void> {
  return replaceRecordFile(disk, { directory: target.directory, name: nameOf(target.group) }, floor, seed);
}

/** Removes a group's floor file, and the remains of an interrupted write. The caller must sync the directory. */
export async function removeFloor(disk: Disk, directory: string, group: GroupId): Promise<void> {
  for (const suffix of ['~', ''])
    await disk.remove(`${directory}/${nameOf(group)}${suffix}`).catch(nullWhenMissing);
}

function nameOf(group: GroupId): string {
  return `floor-${group}`;
}
