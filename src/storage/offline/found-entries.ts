import { messageOf } from '../../platform/thrown-value.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { LiveBlocks } from '../disk/log/live-blocks.ts';
import type { StoredBlock } from '../disk/log/stored-block.ts';
import { voidedBy } from '../disk/recovery/recover.ts';
import { replay } from '../disk/recovery/replay.ts';
import { InspectionRefused } from '../errors.ts';
import type { ClassifiedGroup, StoppedDirectory } from './stopped-directory.ts';

/** A range of log indexes, inclusive at both ends. */
export interface EntryRange {
  readonly from: Index;
  readonly to: Index;
}

/** Either an entry found on disk, or a range of missing entries with the reason. */
export type FoundEntry =
  | { readonly kind: 'entry'; readonly entry: Entry; readonly block: number }
  | { readonly kind: 'missing'; readonly range: EntryRange; readonly why: string };

/**
 * Yields a group's entries in a range, in order. For a damaged log it yields the entries of the intact
 * blocks. Those were once written, but the missing blocks may have truncated some of them.
 *
 * @throws InspectionRefused (`not-a-storage`) if the group does not exist.
 */
export async function* entriesIn(
  stopped: StoppedDirectory,
  group: GroupId,
  { from, to }: EntryRange,
): AsyncGenerator<FoundEntry> {
  if (!stopped.groups.includes(group)) {
    const groups = stopped.groups.join(', ');
    const found = groups === '' ? 'it holds no group yet' : `it holds ${groups}. Choose one with --group`;
    throw new InspectionRefused('not-a-storage', `${stopped.directory} holds no group ${group}; ${found}`);
  }
  const classified = await stopped.classify(group);
  const floorIndex = classified.floor?.index ?? 0;
  if (from <= floorIndex) {
    const range = { from, to: Math.min(to, floorIndex) };
    yield { kind: 'missing', range, why: `compacted into a snapshot: the log begins at ${floorIndex + 1}` };
  }
  let next = Math.max(from, floorIndex + 1);
  for (const { block, firstIndex, lastIndex } of blocksOf(classified).held()) {
    const [first, last] = [Math.max(firstIndex, next), Math.min(lastIndex, to)];
    if (first > last) continue;
    if (first > next)
      yield { kind: 'missing', range: { from: next, to: first - 1 }, why: 'no intact block contains them' };
    stopped.step({ doing: `reading entries of group ${group}`, done: first - from, all: to - from + 1 });
    const { number } = block.header;
    try {
      for (const entry of await stopped.entriesOf(classified.shard, block)) {
        if (entry.index >= first && entry.index <= last) yield { kind: 'entry', entry, block: number };
      }
    } catch (error) {
      const why = `block ${number} cannot be decoded: ${messageOf(error)}`;
      yield { kind: 'missing', range: { from: first, to: last }, why };
    }
    next = last + 1;
  }
  if (next <= to) {
    const isEnd = classified.verdict.kind === 'clean';
    const why = isEnd ? `the log ends at ${classified.verdict.end.index}` : 'no intact block contains them';
    yield { kind: 'missing', range: { from: next, to }, why };
  }
}

/**
 * Returns the blocks to read entries from: those that make up an intact log, or for a damaged log all intact
 * blocks that were neither discarded by an earlier recovery nor compacted away.
 */
function blocksOf({ group, shard, verdict, floor }: ClassifiedGroup): LiveBlocks<StoredBlock> {
  if (verdict.kind === 'clean') return replay(shard.found.liveOf(group, verdict.live), floor).blocks;
  const intactBlocks = shard.found.intactOf(group);
  const blocks = new LiveBlocks<StoredBlock>();
  const isVoid = voidedBy(intactBlocks.map(({ header }) => header));
  for (const block of intactBlocks) {
    const { number, repairs } = block.header;
    if (number < (floor?.lowestNumber ?? 1) || isVoid(number)) continue;
    // Unlike normal recovery, do not call `noteLostBlocks` for missing blocks. That would hide the earlier
    // entries, since a lost block may have truncated them, and this listing should show them.
    if (repairs) blocks.fill(block);
    else blocks.add(block);
  }
  return blocks;
}
