import type { BlockContent } from '../format/block.ts';
import type { GroupLog, OpenRecord } from './group-log.ts';
import { nextBlockPosition } from './next-blocks.ts';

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
  const position = nextBlockPosition(log, { firstIndex: cutFrom, repairs: false, commitOffset });
  return { ...position, durableNumber: voidFrom - 1, voidFrom, entries: [] };
}
