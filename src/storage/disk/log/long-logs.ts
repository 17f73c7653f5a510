import { sizes } from '../../../platform/sizes.ts';
import type { GroupLog } from './group-log.ts';

/**
 * Asks for snapshots of the longest logs if all logs together index more than `sizes.indexedBlocksMax` blocks. A log's
 * first blocks do not count, because a snapshot keeps about as many.
 */
export function shortenLongLogs(logs: Iterable<GroupLog>): void {
  const excessOf = ({ blocks }: GroupLog): number => blocks.length - sizes.indexedBlocksMax / 256;
  const long = [...logs].filter((log) => excessOf(log) > 0);
  if (long.reduce((sum, log) => sum + excessOf(log), 0) <= sizes.indexedBlocksMax) return;
  for (const log of long) if (excessOf(log) > sizes.indexedBlocksMax / long.length) log.tooLong?.();
}
