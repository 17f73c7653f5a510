import { type Disk, nullWhenMissing } from '../../../platform/disk.ts';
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
  name: string,
  seed: number,
): Promise<FloorRecord | null | 'damaged'> {
  const record = await readRecordFile(disk, `${directory}/${name}`, seed);
  if (record.kind === 'blank') return null;
  return record.kind === 'invalid' ? 'damaged' : (record.value as FloorRecord);
}

export function writeFloor(
  disk: Disk,
  target: { readonly directory: string; readonly name: string },
  floor: FloorRecord,
  seed: number,
): Promise<void> {
  return replaceRecordFile(disk, target, floor, seed);
}

/** Removes a group's floor file, and the remains of an interrupted write. The caller must sync the directory. */
export async function removeFloor(disk: Disk, directory: string, name: string): Promise<void> {
  for (const suffix of ['~', '']) await disk.remove(`${directory}/${name}${suffix}`).catch(nullWhenMissing);
}
