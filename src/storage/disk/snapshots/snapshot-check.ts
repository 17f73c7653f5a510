import { sha256 } from '../../../platform/digest.ts';
import type { SnapshotMeta } from '../../contract.ts';
import { ContentChecksums } from './content-checksums.ts';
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
