import type { Disk } from '../../../platform/disk.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Scan, ScannedBlock } from '../backends/backend.ts';
import { scannedBlocks } from '../backends/block-rows.ts';
import type { StrayBytes } from '../backends/stray-bytes.ts';
import type { BlockHeader } from '../format/block-header.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import type { LogFileNames } from '../log-file-names.ts';
import { type FloorRecord, readFloor } from '../metadata/floor-file.ts';
import type { HardStateFiles } from '../metadata/hard-state-file.ts';
import type { WatermarkFile } from '../metadata/watermark-file.ts';
import type { PackedList } from '../packed-list.ts';
import type { IntactBlock, Records } from './recover.ts';

/** The directory and the open metadata files from which `readRecords` collects a group's on-disk state. */
export interface RecordSources {
  readonly disk: Disk;
  readonly directory: string;
  readonly seed: number;
  readonly fileNames: LogFileNames;
  readonly hardStates: HardStateFiles;
  readonly marks: WatermarkFile;
  /** See `isBlank`. */
  readonly wasBlank: boolean;
}

/**
 * Returns the Raft groups that have any data on disk, sorted. `shards` holds the log blocks found in each
 * storage shard at startup.
 */
export function groupsIn(
  { hardStates, marks }: Pick<RecordSources, 'hardStates' | 'marks'>,
  shards: readonly { readonly found: FoundBlocks }[],
): GroupId[] {
  const found = shards.flatMap((shard) => shard.found.groups);
  return [...new Set([...hardStates.groups, ...marks.groups, ...found])].sort();
}

/**
 * Whether a storage has neither a block nor a watermark. It syncs a watermark before its first hard state, so a blank
 * storage with a term has lost data. One log without both shows nothing, because its group may only have voted.
 */
export function isBlank(marks: WatermarkFile, shards: readonly { readonly found: FoundBlocks }[]): boolean {
  return marks.groups.length === 0 && shards.every(({ found }) => found.groups.length === 0);
}

/**
 * Collects one group's on-disk state as input for `recover`. Also returns the floor (compaction point), which
 * is null if it is absent or damaged.
 */
export async function readRecords(
  group: GroupId,
  { disk, directory, seed, fileNames, hardStates, marks, wasBlank }: RecordSources,
  found: FoundBlocks,
): Promise<{ readonly records: Records; readonly floor: FloorRecord | null }> {
  const mark = marks.find(group);
  const record = await readFloor(disk, directory, fileNames.floor(group), seed);
  // The `mark` file also records the lowest block kept by the last compaction. If that is higher than in the
  // compaction point (floor) file, the floor file is lost or stale.
  const isLost = record !== 'damaged' && (record?.lowestNumber ?? 0) < mark.lowestNumber;
  const floor = isLost ? 'damaged' : record;
  const hardState = hardStates.find(group);
  const isEmptied = wasBlank && hardState.kind === 'found' && hardState.hardState.term > 0;
  const firstNumber = floor === null || floor === 'damaged' ? 1 : floor.lowestNumber;
  const records: Records = {
    blocks: Array.from(found.of(group), (block) => (block.intact ? toIntactBlock(block.header) : block)),
    stray: found.stray.after(group),
    hardState,
    markedNumber: isEmptied ? firstNumber : mark.durableNumber,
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

/**
 * The blocks found on disk by the scan of one storage shard, by group. A group's blocks are dropped from here
 * once its log is open, because the log then tracks its own blocks and most of these will be compacted away.
 */
export class FoundBlocks {
  readonly stray: StrayBytes;
  readonly unreadable: string | null;
  readonly #byGroup = new Map<GroupId, PackedList<ScannedBlock>>();

  constructor({ blocks, stray, unreadable }: Scan) {
    this.stray = stray;
    this.unreadable = unreadable;
    for (const block of blocks) {
      const group = block.intact ? block.header.group : block.group;
      const others = this.#byGroup.get(group);
      if (others === undefined) this.#byGroup.set(group, scannedBlocks([block]));
      else others.push(block);
    }
  }

  get groups(): GroupId[] {
    return [...this.#byGroup.keys()];
  }

  get isEmpty(): boolean {
    return this.#byGroup.size === 0 && this.stray.all === 'none';
  }

  of(group: GroupId): PackedList<ScannedBlock> {
    return this.#byGroup.get(group) ?? scannedBlocks();
  }

  /** Returns a group's intact blocks in number order. */
  intactOf(group: GroupId): StoredBlock[] {
    return [...this.of(group)]
      .filter((block) => block.intact)
      .sort((a, b) => a.header.number - b.header.number);
  }

  /**
   * Returns the blocks that make up a group's log, in order, given the block numbers that `recover` reported
   * as live.
   */
  liveOf(group: GroupId, numbers: readonly number[]): StoredBlock[] {
    const live = new Set(numbers);
    return this.intactOf(group).filter(({ header }) => live.has(header.number));
  }

  /** Records that blocks which the scan found intact have been damaged since. */
  markDamaged(group: GroupId, damaged: ReadonlySet<number>): void {
    const checked = Array.from(
      this.of(group),
      (block): ScannedBlock =>
        block.intact && damaged.has(block.header.number)
          ? { intact: false, group, number: block.header.number, torn: false }
          : block,
    );
    this.#byGroup.set(group, scannedBlocks(checked));
  }

  release(group: GroupId): void {
    this.#byGroup.delete(group);
  }
}
