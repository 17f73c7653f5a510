// A snapshot is a header, the database file, and the committed part of the write-ahead log (WAL). SQLite recovers
// these two files as it does after a crash. The header has a tag of 8 bytes and the two lengths, 8 bytes each.
import { unsupportedFormat } from '../node/state/persistence/unsupported-format.ts';
import type { DiskFile } from '../platform/disk.ts';

/** A file that is part of a snapshot, up to `length`. */
export interface SnapshotPart {
  readonly file: Pick<DiskFile, 'read'>;
  readonly length: number;
}

const FORMAT = 1;
const TAG = `ksqlite${FORMAT}`;
const HEADER_BYTES = 24;
const CHUNK_BYTES = 256 * 1024;

export async function* encodeSnapshot(database: SnapshotPart, wal: SnapshotPart): AsyncGenerator<Uint8Array> {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(TAG, 'latin1');
  header.writeBigUInt64BE(BigInt(database.length), 8);
  header.writeBigUInt64BE(BigInt(wal.length), 16);
  yield header;
  for (const { file, length } of [database, wal]) {
    for (let offset = 0; offset < length; offset += CHUNK_BYTES) {
      const wanted = Math.min(CHUNK_BYTES, length - offset);
      const chunk = await file.read(offset, wanted);
      if (chunk.length < wanted) throw new Error('a file of the SQLite database shrank during a snapshot');
      yield chunk;
    }
  }
}

/**
 * Appends the parts of a snapshot to two empty files.
 *
 * @returns the length of the WAL.
 */
export async function decodeSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  files: { readonly database: DiskFile; readonly wal: DiskFile },
): Promise<number> {
  const header = Buffer.alloc(HEADER_BYTES);
  const lengthAt = (at: number): number => Number(header.readBigUInt64BE(at));
  let offset = 0;
  for await (const chunk of chunks) {
    const start = offset;
    offset += chunk.length;
    const between = (from: number, to: number): Uint8Array =>
      chunk.subarray(Math.max(0, from - start), Math.max(0, to - start));
    if (start < HEADER_BYTES) header.set(between(0, HEADER_BYTES), start);
    if (offset < HEADER_BYTES) continue;
    checkTag(header.toString('latin1', 0, TAG.length));
    await files.database.append(between(HEADER_BYTES, HEADER_BYTES + lengthAt(8)));
    await files.wal.append(between(HEADER_BYTES + lengthAt(8), offset));
  }
  const expected = HEADER_BYTES + lengthAt(8) + lengthAt(16);
  if (offset !== expected) throw new Error(`the snapshot has ${offset} bytes, but ${expected} were expected`);
  return lengthAt(16);
}

function checkTag(tag: string): void {
  if (tag === TAG) return;
  const found = /^ksqlite(\d)$/.exec(tag)?.[1];
  if (found === undefined) throw new Error('the snapshot was not written by kontiki/sqlite');
  throw unsupportedFormat('the SQLite snapshot', { found, supported: FORMAT });
}
