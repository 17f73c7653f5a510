import type { ConfigurationEntry, Index } from '../../../raft/log/entry.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { LogFloor, RecoveredLog, SnapshotMeta } from '../../contract.ts';
import type { LiveBlocks } from '../log/live-blocks.ts';
import { type BlockReader, entriesOf, type StoredBlock } from '../log/stored-block.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { type Records, recover } from './recover.ts';
import { replay } from './replay.ts';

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

/**
 * Returns the latest configuration that is still readable in a log that cannot be opened, to find out which
 * other members exist. It is only a hint, because a newer configuration may be lost.
 *
 * @param found - The log's intact blocks, in number order.
 */
export async function latestReadableConfiguration(
  { records, floor }: { readonly records: Records; readonly floor: FloorRecord | null },
  snapshot: SnapshotMeta | null,
  found: readonly StoredBlock[],
  reader: BlockReader,
): Promise<Configuration | null> {
  const known: { index: Index; configuration: Configuration | null }[] = [];
  for (const one of [floor, snapshot]) if (one !== null) known.push(one);
  const verdict = recover({ ...records, floor, hardState: maxTermHardState });
  if ('live' in verdict) {
    const live = new Set(verdict.live);
    const { blocks, end } = replay(
      found.filter(({ header }) => live.has(header.number)),
      floor,
    );
    const range = { floorIndex: floor?.index ?? 0, lastIndex: end.index };
    known.push(...(await readConfigurations(reader, blocks, range).catch(() => [])));
  }
  const [latest] = known.sort((a, b) => b.index - a.index);
  return latest?.configuration ?? null;
}

/**
 * A placeholder hard state with the highest possible term, which lets `recover` read a log whose real hard
 * state is lost. `votedFor` comes first to give this object its own V8 shape (hidden class). Its term is not
 * a small integer, so sharing a shape would make V8 box the terms of all objects that start with `term`.
 */
const maxTermHardState = {
  kind: 'found',
  hardState: { votedFor: null, term: Number.MAX_SAFE_INTEGER },
} as const;
