import { sizes } from '../../../platform/sizes.ts';

/** The byte range of a block within a segment file. */
export interface FileExtent {
  readonly segment: object;
  readonly offset: number;
  readonly length: number;
}

/**
 * Returns the longest prefix of the byte ranges that lie close enough together in one segment file to be
 * fetched with a single read.
 */
export function nearbyExtents<Extent extends FileExtent>(extents: readonly Extent[]): Extent[] {
  const [first] = extents;
  if (first === undefined) return [];
  let end = first.offset;
  const isFar = ({ segment, offset, length }: Extent): boolean => {
    const gap = offset - end;
    end = offset + length;
    if (segment !== first.segment || gap < 0 || gap > sizes.readGapBytesMax) return true;
    return end - first.offset > sizes.readSpanBytesMax;
  };
  const far = extents.findIndex(isFar);
  return far === -1 ? [...extents] : extents.slice(0, far);
}
