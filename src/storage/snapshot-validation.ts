import type { SnapshotMeta } from './contract.ts';
import { SnapshotMismatch } from './errors.ts';

/** The size and digest that the sender of a snapshot announced. */
export type ExpectedContent = Pick<SnapshotMeta, 'size' | 'digest'>;

/**
 * Checks, before each chunk is written, that a snapshot does not exceed its announced size.
 *
 * @throws SnapshotMismatch
 */
export function refuseLongerContent(size: number, expected: ExpectedContent | undefined): void {
  if (expected === undefined || size <= expected.size) return;
  throw new SnapshotMismatch(`the snapshot is longer than the expected ${expected.size} bytes`);
}

/**
 * Checks a completely received snapshot against its announced size and digest.
 *
 * @throws SnapshotMismatch
 */
export function refuseOtherContent(found: ExpectedContent, expected: ExpectedContent | undefined): void {
  if (expected === undefined) return;
  if (found.size !== expected.size) {
    throw new SnapshotMismatch(`the snapshot has ${found.size} bytes, expected ${expected.size}`);
  }
  if (found.digest === expected.digest) return;
  throw new SnapshotMismatch(`the snapshot has digest ${found.digest}, expected ${expected.digest}`);
}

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
