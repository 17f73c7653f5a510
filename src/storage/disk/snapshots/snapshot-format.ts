import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import { crc32 } from '../../../platform/bytes/checksum.ts';
import { sha256 } from '../../../platform/bytes/digest.ts';
import { sizes } from '../../../platform/sizes.ts';
import type { SnapshotMeta } from '../../contract.ts';
import { StorageFailed } from '../../errors.ts';
import type { SnapshotRange } from '../../snapshot-validation.ts';
import { decodeRecord, encodeRecord, RECORD_HEAD_BYTES, recordLength } from '../format/record.ts';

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
  const { sequentialReadBytes } = sizes;
  for (let offset = 0; offset < meta.size; offset += sequentialReadBytes) {
    const length = Math.min(sequentialReadBytes, meta.size - offset);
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
 * Per-piece checksums of a snapshot's content, computed while its digest is verified. They allow any range to
 * be verified later without reading everything. Data that has since been corrupted is then not sent to a
 * follower, which would only notice at the end of the transfer.
 */
export class ContentChecksums {
  readonly #pieceBytes = sizes.snapshotPieceBytes;
  readonly #sums: number[] = [];
  #length = 0;

  /** Feeds the next bytes of the snapshot's content into the checksums. */
  add(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const within = this.#length % this.#pieceBytes;
      const part = bytes.subarray(at, at + this.#pieceBytes - within);
      const before = within === 0 ? 0 : (this.#sums.pop() ?? 0);
      this.#sums.push(crc32(part, before));
      this.#length += part.length;
      at += part.length;
    }
  }

  /** Widens a byte range to whole checksummed pieces, giving the bytes that must be read to verify it. */
  alignRange({ offset, length }: SnapshotRange): SnapshotRange {
    const from = offset - (offset % this.#pieceBytes);
    const to = Math.min(Math.ceil((offset + length) / this.#pieceBytes) * this.#pieceBytes, this.#length);
    return { offset: from, length: to - from };
  }

  /**
   * Whether bytes read from the snapshot match the recorded checksums.
   *
   * @param bytes - One or more complete checksummed pieces, starting at content offset `offset`.
   */
  match(offset: number, bytes: Uint8Array): boolean {
    for (let at = 0; at < bytes.length; at += this.#pieceBytes) {
      const sum = this.#sums[(offset + at) / this.#pieceBytes];
      if (crc32(bytes.subarray(at, at + this.#pieceBytes)) !== sum) return false;
    }
    return true;
  }
}

const NAME = /^\d{16}-\d{16}\.snapshot$/;
const TEMP_NAME = /^\d{16}-\d{16}\.snapshot\.\d+\.new$/;
const RECORD_SPACE_BYTES = 64 * 1024;
/**
 * The maximum length of a snapshot's metadata record. A longer declared length must be corrupt, so it is not
 * read into memory.
 */
const RECORD_BYTES_MAX = 1024 * 1024;

/** The part of a snapshot's metadata that is known before its content is written. */
export type SnapshotPosition = Pick<SnapshotMeta, 'index' | 'term' | 'configuration'>;

/** Returns a snapshot's file name. The names sort by index, then by term. */
export function snapshotName({ index, term }: { readonly index: number; readonly term: number }): string {
  const padded = (value: number): string => String(value).padStart(16, '0');
  return `${padded(index)}-${padded(term)}.snapshot`;
}

/** Extracts the index and term from a snapshot's file name. */
export function parseSnapshotName(name: string): { readonly index: number; readonly term: number } {
  const [index = 0, term = 0] = name.split('-').map((part) => Number.parseInt(part, 10));
  return { index, term };
}

export function isSnapshotName(name: string): boolean {
  return NAME.test(name);
}

/** Whether this is the name of a snapshot that is still being written, or whose write was interrupted. */
export function isTempSnapshotName(name: string): boolean {
  return TEMP_NAME.test(name);
}

/**
 * Returns the file offset of a snapshot's content. The metadata record precedes the content but is written
 * last, once size and digest are known, so space is reserved for its longest possible form.
 *
 * @throws StorageFailed if the configuration is too large for a record.
 */
export function contentOffset({ index, term, configuration }: SnapshotPosition): number {
  const longest = { index, term, configuration, size: Number.MAX_SAFE_INTEGER, digest: '0'.repeat(64) };
  const { length } = encodeRecord(longest, 0);
  if (length <= RECORD_BYTES_MAX) return Math.ceil(length / RECORD_SPACE_BYTES) * RECORD_SPACE_BYTES;
  throw new StorageFailed(
    `the configuration takes ${length} bytes, but a snapshot allows at most ${RECORD_BYTES_MAX}. Shorten the ` +
      'metadata of the members.',
  );
}

/** Reads the metadata record at the start of a snapshot file. Returns null if it is missing or corrupt. */
export async function readSnapshotRecord(
  read: (offset: number, length: number) => Promise<Uint8Array>,
  seed: number,
): Promise<SnapshotMeta | null> {
  const head = bufferOf(await read(0, RECORD_SPACE_BYTES));
  if (head.length < RECORD_HEAD_BYTES) return null;
  const length = recordLength(head);
  if (length > RECORD_BYTES_MAX) return null;
  const record = decodeRecord(length <= head.length ? head : bufferOf(await read(0, length)), seed);
  return record.kind === 'value' ? (record.value as SnapshotMeta) : null;
}
