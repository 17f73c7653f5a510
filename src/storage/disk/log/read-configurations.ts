import type { ConfigurationEntry, Index } from '../../../raft/log/entry.ts';
import type { LiveBlocks } from './live-blocks.ts';
import { type BlockReader, entriesOf, type StoredBlock } from './stored-block.ts';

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
