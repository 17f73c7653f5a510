import { bufferOf } from '../../../platform/buffer-of.ts';
import type { SnapshotMeta } from '../../contract.ts';
import { StorageFailed } from '../../errors.ts';
import { decodeRecord, encodeRecord, RECORD_HEAD_BYTES, recordLength } from '../format/record.ts';

const NAME = /^\d{16}-\d{16}\.snapshot$/;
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
