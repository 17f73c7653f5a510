import type { BlockContent } from '../format/block.ts';
import type { GroupLog, OpenRecord } from './group-log.ts';

/**
 * Builds a log's open record, the empty block that voids the blocks which recovery discarded.
 *
 * @param commitOffset - The offset of the block within its commit.
 */
export function openRecordContent(
  log: GroupLog,
  { cutFrom, voidFrom }: OpenRecord,
  commitOffset: number,
): BlockContent {
  return {
    group: log.group,
    number: log.nextNumber,
    firstIndex: cutFrom,
    predecessor: log.end,
    hardStateTerm: log.hardState.term,
    durableNumber: voidFrom - 1,
    voidFrom,
    repairs: false,
    commitOffset,
    entries: [],
  };
}
