/** A byte range within a snapshot's content. */
export interface SnapshotRange {
  readonly offset: number;
  readonly length: number;
}

/**
 * Clamps `range` to a content of `size` bytes. The result is empty if the range starts beyond the end.
 *
 * @throws RangeError if the offset or length is not a non-negative integer.
 */
export function rangeWithin({ offset, length }: SnapshotRange, size: number): SnapshotRange {
  if (!Number.isSafeInteger(offset) || !Number.isSafeInteger(length) || offset < 0 || length < 0) {
    throw new RangeError(
      `invalid snapshot range of ${length} bytes at offset ${offset}: both must be non-negative integers`,
    );
  }
  return { offset, length: Math.max(0, Math.min(length, size - offset)) };
}
