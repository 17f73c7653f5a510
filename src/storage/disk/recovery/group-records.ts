import type { Disk } from '../../../platform/disk.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { BlockHeader } from '../format/block-header.ts';
import { type FloorRecord, readFloor } from '../metadata/floor-file.ts';
import type { HardStateFiles } from '../metadata/hard-state-file.ts';
import type { WatermarkFile } from '../metadata/watermark-file.ts';
import type { FoundBlocks } from './found-blocks.ts';
import type { IntactBlock, Records } from './recover.ts';

/** The directory and open metadata files from which a group's recovery records are read. */
export interface RecordSources {
  readonly disk: Disk;
  readonly directory: string;
  readonly seed: number;
  readonly hardStates: HardStateFiles;
  readonly marks: WatermarkFile;
}

/** Returns the groups that have any data on disk, sorted. `shards` holds the scan result of each shard. */
export function groupsIn(
  { hardStates, marks }: Pick<RecordSources, 'hardStates' | 'marks'>,
  shards: readonly { readonly found: FoundBlocks }[],
): GroupId[] {
  const found = shards.flatMap((shard) => shard.found.groups);
  return [...new Set([...hardStates.groups, ...marks.groups, ...found])].sort();
}

/**
 * Collects one group's on-disk state as input for `recover`. Also returns the floor (compaction point), which
 * is null if it is absent or damaged.
 */
export async function readRecords(
  group: GroupId,
  { disk, directory, seed, hardStates, marks }: RecordSources,
  found: FoundBlocks,
): Promise<{ readonly records: Records; readonly floor: FloorRecord | null }> {
  const mark = marks.find(group);
  const record = await readFloor(disk, directory, group, seed);
  // The floor file is lost or stale if the durability watermark records a later compaction.
  const isLost = record !== 'damaged' && (record?.lowestNumber ?? 0) < mark.lowestNumber;
  const floor = isLost ? 'damaged' : record;
  const records: Records = {
    blocks: found.of(group).map((block) => (block.intact ? toIntactBlock(block.header) : block)),
    stray: found.stray.after(group),
    hardState: hardStates.find(group),
    markedNumber: mark.durableNumber,
    floor,
  };
  return { records, floor: floor === 'damaged' ? null : floor };
}

/**
 * Copies the header fields that recovery needs, one by one. A log may have a million blocks, and object
 * spread would take several times the time and memory.
 */
function toIntactBlock(header: BlockHeader): IntactBlock {
  return {
    intact: true,
    number: header.number,
    firstIndex: header.firstIndex,
    entryCount: header.entryCount,
    runs: header.runs,
    predecessor: header.predecessor,
    repairs: header.repairs,
    hardStateTerm: header.hardStateTerm,
    durableNumber: header.durableNumber,
    voidFrom: header.voidFrom,
  };
}
