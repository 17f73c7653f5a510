import type { ConfigurationEntry, Index } from '../../../raft/log/entry.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { LogFloor, RecoveredLog } from '../../contract.ts';
import type { LiveBlocks } from '../log/live-blocks.ts';
import { type BlockReader, entriesOf, type StoredBlock } from '../log/stored-block.ts';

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

/**
 * Returns the configuration entries after `floorIndex` up to `lastIndex`, in order. Only blocks that contain
 * one are read.
 *
 * @throws Error if such a block cannot be read.
 */
export async function readConfigurations(
  reader: BlockReader,
  blocks: LiveBlocks<StoredBlock>,
  range: { readonly floorIndex: Index; readonly lastIndex: Index },
): Promise<ConfigurationEntry[]> {
  const configurations: ConfigurationEntry[] = [];
  for (const { block, firstIndex, lastIndex } of blocks.held()) {
    if (!block.header.hasConfiguration || firstIndex > range.lastIndex) continue;
    const from = Math.max(firstIndex, range.floorIndex + 1);
    const to = Math.min(lastIndex, range.lastIndex);
    for (const entry of await entriesOf(block, reader)) {
      if (entry.kind === 'configuration' && entry.index >= from && entry.index <= to) {
        configurations.push(entry);
      }
    }
  }
  return configurations;
}
