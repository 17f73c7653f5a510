import type { Index, Term } from '../../../raft/log/entry.ts';
import { type BlockContent, type BlockPosition, type SealedBlock, seal } from '../format/block.ts';
import type { Draft } from './batch.ts';
import type { GroupLog, OpenRecord } from './group-log.ts';

/** One block that is about to be written, together with the log it belongs to. */
export interface NextBlock {
  readonly log: GroupLog;
  readonly block: SealedBlock;
}

/**
 * Turns each log's encoded writes (its draft) into that log's next block by adding the header, and advances
 * the log's end. Only the storage shard's write loop may call this.
 */
export function sealDrafts(drafts: readonly Draft[], seed: number): NextBlock[] {
  const sealed: NextBlock[] = [];
  let commitOffset = 0;
  for (const { log, firstIndex, entries, body } of drafts) {
    if (firstIndex === null) continue;
    if (body === null)
      throw new Error(
        `cannot write the header of a log block of group ${log.group} before its entries are encoded`,
      );
    const position = nextBlockPosition(log, { firstIndex, repairs: false, commitOffset });
    const block = seal(position, body, seed);
    const last = entries.at(-1);
    const index = last?.index ?? firstIndex - 1;
    log.nextNumber += 1;
    log.end = { number: position.number, index, term: last?.term ?? termBefore(log, firstIndex) };
    sealed.push({ log, block });
    commitOffset += block.bytes.length;
  }
  return sealed;
}

/**
 * Returns the header fields of a log's next block that depend on the log's current state, such as the block
 * number and where the log ends.
 */
export function nextBlockPosition(
  log: GroupLog,
  { firstIndex, repairs, commitOffset }: Pick<BlockPosition, 'firstIndex' | 'repairs' | 'commitOffset'>,
): BlockPosition {
  return {
    group: log.group,
    number: log.nextNumber,
    firstIndex,
    predecessor: log.end,
    hardStateTerm: log.hardState.term,
    durableNumber: log.durableNumber,
    voidFrom: 0,
    repairs,
    commitOffset,
  };
}

export function termBefore(log: GroupLog, index: Index): Term {
  return log.termAt(index - 1) ?? 0;
}

/**
 * Builds a log's open record: the empty block, written first after opening, which declares that the blocks
 * discarded by recovery are not part of the log.
 *
 * @param commitOffset - The byte offset of the block among those written with the same sync.
 */
export function openRecordContent(
  log: GroupLog,
  { cutFrom, voidFrom }: OpenRecord,
  commitOffset: number,
): BlockContent {
  const position = nextBlockPosition(log, { firstIndex: cutFrom, repairs: false, commitOffset });
  return { ...position, durableNumber: voidFrom - 1, voidFrom, entries: [] };
}
