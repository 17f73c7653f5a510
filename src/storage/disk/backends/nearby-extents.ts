import { sizes } from '../../../platform/sizes.ts';
import type { BlockLocation } from './backend.ts';

/** One read, and the blocks that it fetches. */
export interface CombinedRead {
  readonly span: BlockLocation & { length: number };
  readonly parts: BlockLocation[];
}

/**
 * Combines blocks that follow each other closely in one segment file into single reads. A gap holds the blocks of
 * other groups, which read them too. So a gap may be at most twice as long as the block after it, which keeps the
 * work of a restart from growing with the number of groups.
 */
export function nearbyExtents(locations: readonly BlockLocation[]): CombinedRead[] {
  const reads: CombinedRead[] = [];
  for (const part of locations) {
    const last = reads.at(-1);
    if (last !== undefined && isNear(last.span, part)) {
      last.span.length = part.offset + part.length - last.span.offset;
      last.parts.push(part);
    } else reads.push({ span: { ...part }, parts: [part] });
  }
  return reads;
}

function isNear(span: BlockLocation, { container, offset, length }: BlockLocation): boolean {
  const gap = offset - span.offset - span.length;
  if (container !== span.container || gap < 0 || gap > Math.min(2 * length, sizes.readGapBytesMax))
    return false;
  return span.length + gap + length <= sizes.readSpanBytesMax;
}
