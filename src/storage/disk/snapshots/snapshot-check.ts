import { crc32 } from '../../../platform/checksum.ts';
import { sha256 } from '../../../platform/digest.ts';
import type { SnapshotMeta } from '../../contract.ts';
import type { SnapshotRange } from '../../snapshot-validation.ts';
import { contentOffset, readSnapshotRecord, snapshotName } from './snapshot-record.ts';

const READ_BYTES = 1024 * 1024;

export type CheckedSnapshot =
  | { readonly isIntact: true; readonly meta: SnapshotMeta; readonly sums: ContentChecksums }
  /** A damaged snapshot. `meta` is its metadata record, or null if that is unreadable too. */
  | { readonly isIntact: false; readonly meta: SnapshotMeta | null; readonly why: string };

/**
 * Verifies a snapshot file: its metadata record must match its name, and its entire content must match the
 * digest.
 */
export async function checkSnapshot(
  name: string,
  seed: number,
  read: (offset: number, length: number) => Promise<Uint8Array>,
): Promise<CheckedSnapshot> {
  const meta = await readSnapshotRecord(read, seed);
  if (meta === null) return corrupt(null, 'its metadata record cannot be read');
  if (snapshotName(meta) !== name)
    return corrupt(meta, `its metadata record belongs to ${snapshotName(meta)}`);
  const contentAt = contentOffset(meta);
  const digest = sha256();
  const sums = new ContentChecksums();
  for (let offset = 0; offset < meta.size; offset += READ_BYTES) {
    const length = Math.min(READ_BYTES, meta.size - offset);
    const bytes = await read(contentAt + offset, length);
    if (bytes.length < length)
      return corrupt(meta, `it ends at byte ${offset + bytes.length} of ${meta.size}`);
    digest.update(bytes);
    sums.add(bytes);
  }
  return digest.finish() === meta.digest
    ? { isIntact: true, meta, sums }
    : corrupt(meta, 'its digest does not match');
}

const corrupt = (meta: SnapshotMeta | null, why: string): CheckedSnapshot => ({ isIntact: false, meta, why });

/**
 * The size of a checksummed piece, which is read in full to verify any part of it. At 4 bytes per checksum, a
 * 1 GiB snapshot needs 64 KiB of memory.
 */
const PIECE_BYTES = 64 * 1024;

/**
 * Per-piece checksums of a snapshot's content, computed while its digest is verified. They allow any range to
 * be verified later without reading everything. Data that has since been corrupted is then not sent to a
 * follower, which would only notice at the end of the transfer.
 */
export class ContentChecksums {
  readonly #sums: number[] = [];
  #length = 0;

  /** Adds the next bytes of the content. */
  add(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      const within = this.#length % PIECE_BYTES;
      const part = bytes.subarray(at, at + PIECE_BYTES - within);
      const before = within === 0 ? 0 : (this.#sums.pop() ?? 0);
      this.#sums.push(crc32(part, before));
      this.#length += part.length;
      at += part.length;
    }
  }

  /** Widens a range to piece boundaries, giving the bytes that must be read to verify it. */
  alignRange({ offset, length }: SnapshotRange): SnapshotRange {
    const from = offset - (offset % PIECE_BYTES);
    const to = Math.min(Math.ceil((offset + length) / PIECE_BYTES) * PIECE_BYTES, this.#length);
    return { offset: from, length: to - from };
  }

  /** @param bytes - One or more complete pieces, starting at content offset `offset`. */
  match(offset: number, bytes: Uint8Array): boolean {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const sum = this.#sums[(offset + at) / PIECE_BYTES];
      if (crc32(bytes.subarray(at, at + PIECE_BYTES)) !== sum) return false;
    }
    return true;
  }
}
