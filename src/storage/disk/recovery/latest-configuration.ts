import type { Index } from '../../../raft/log/entry.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { SnapshotMeta } from '../../contract.ts';
import type { BlockReader, StoredBlock } from '../log/stored-block.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { type Records, recover } from './recover.ts';
import { readConfigurations } from './recovered-log.ts';
import { replay } from './replay.ts';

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
 * A hard state whose term no block can exceed. `votedFor` comes first to give this object its own V8 shape.
 * Its term is not a small integer, so sharing a shape would make V8 box the terms of all objects that start
 * with `term`.
 */
const maxTermHardState = {
  kind: 'found',
  hardState: { votedFor: null, term: Number.MAX_SAFE_INTEGER },
} as const;
