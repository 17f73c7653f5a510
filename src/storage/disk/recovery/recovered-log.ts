import type { Index } from '../../../raft/log/entry.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { LogFloor, RecoveredLog } from '../../contract.ts';
import type { LiveBlocks } from '../log/live-blocks.ts';
import { readConfigurations } from '../log/read-configurations.ts';
import type { BlockReader, StoredBlock } from '../log/stored-block.ts';

/**
 * Builds the `RecoveredLog` up to `lastIndex`, the entry before the first missing one. Reads the blocks that
 * contain configuration entries.
 *
 * @throws Error if such a block cannot be read.
 */
export async function recoveredLog(
  reader: BlockReader,
  blocks: LiveBlocks<StoredBlock>,
  known: Omit<RecoveredLog, 'runs' | 'configurations'>,
): Promise<RecoveredLog> {
  const range = { floorIndex: known.floor.index, lastIndex: known.lastIndex };
  const configurations = await readConfigurations(reader, blocks, range);
  return { ...known, runs: blocks.runs(range), configurations };
}

/**
 * Returns the latest known configuration of a log whose snapshot is lost: the last one among the entries
 * after the floor (compaction point), or else the floor's own.
 *
 * @throws Error if a block with a configuration entry cannot be read.
 */
export async function latestKnownConfiguration(
  reader: BlockReader,
  blocks: LiveBlocks<StoredBlock>,
  { floor, end }: { readonly floor: LogFloor; readonly end: { readonly index: Index } },
): Promise<Configuration | null> {
  const range = { floorIndex: floor.index, lastIndex: end.index };
  const configurations = await readConfigurations(reader, blocks, range);
  return configurations.at(-1)?.configuration ?? floor.configuration;
}
