// A snapshot is a header, the database file, and the committed part of the write-ahead log (WAL). SQLite recovers
// these two files as it does after a crash. The header has a tag of 8 bytes and the two lengths, 8 bytes each.
// The WAL holds earlier versions of pages, with deleted rows, so it is now merged into the database and left empty.
import { unsupportedFormat } from '../../node/persistence/unsupported-format.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { DiskFile } from '../../platform/disk.ts';

/** A file that is part of a snapshot, up to `length`. */
export interface SnapshotPart {
  readonly file: Pick<DiskFile, 'read'>;
  readonly length: number;
}

const FORMAT = 1;
export const SNAPSHOT_TAG = `ksqlite${FORMAT}`;
const HEADER_BYTES = 24;
const CHUNK_BYTES = 256 * 1024;

/** @param database - Its length is that of the committed state, which can differ from that of the file. */
export async function* encodeSnapshot(
  database: SnapshotPart,
  wal: SnapshotPart,
  pageBytes: number,
): AsyncGenerator<Uint8Array> {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(SNAPSHOT_TAG, 'latin1');
  header.writeBigUInt64BE(BigInt(database.length), 8);
  yield header;
  const latest = await latestPagesOf(wal, pageBytes);
  for (let offset = 0; offset < database.length; offset += CHUNK_BYTES) {
    const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, database.length - offset));
    const stored = await database.file.read(offset, chunk.length);
    chunk.set(stored);
    const reads: Promise<void>[] = [];
    for (let at = 0; at < chunk.length; at += pageBytes) {
      const inWal = latest.get(offset + at);
      if (inWal !== undefined)
        reads.push(readFully(wal, inWal, pageBytes).then((page) => chunk.set(page, at)));
    }
    await Promise.all(reads);
    yield chunk;
  }
}

/** Maps the offset of each page in the database to that of its latest version in the WAL. */
async function latestPagesOf(wal: SnapshotPart, pageBytes: number): Promise<Map<number, number>> {
  // The WAL has a header of 32 bytes. Each frame has one of 24 bytes, which begins with the page's number.
  const frameBytes = 24 + pageBytes;
  const stepBytes = 64 * frameBytes;
  const latest = new Map<number, number>();
  for (let offset = 32; offset < wal.length; offset += stepBytes) {
    const frames = await readFully(wal, offset, Math.min(stepBytes, wal.length - offset));
    for (let at = 0; at < frames.length; at += frameBytes)
      latest.set((frames.readUInt32BE(at) - 1) * pageBytes, offset + at + 24);
  }
  return latest;
}

async function readFully({ file }: SnapshotPart, offset: number, length: number): Promise<Buffer> {
  const bytes = await file.read(offset, length);
  if (bytes.length < length) throw new Error('a file of the SQLite database shrank during a snapshot');
  return bufferOf(bytes);
}

/**
 * Appends the parts of a snapshot to two empty files.
 *
 * @returns the length of the WAL.
 */
export async function decodeSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  files: Readonly<Record<'database' | 'wal', Pick<DiskFile, 'append'>>>,
  beforeWriting?: (bytes: number) => Promise<void> | undefined,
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
    checkTag(header.toString('latin1', 0, SNAPSHOT_TAG.length));
    if (start < HEADER_BYTES) await beforeWriting?.(lengthAt(8) + lengthAt(16));
    await files.database.append(between(HEADER_BYTES, HEADER_BYTES + lengthAt(8)));
    await files.wal.append(between(HEADER_BYTES + lengthAt(8), offset));
  }
  const expected = HEADER_BYTES + lengthAt(8) + lengthAt(16);
  if (offset !== expected) throw new Error(`the snapshot has ${offset} bytes, but ${expected} were expected`);
  return lengthAt(16);
}

function checkTag(tag: string): void {
  if (tag === SNAPSHOT_TAG) return;
  const found = /^ksqlite(\d)$/.exec(tag)?.[1];
  if (found === undefined) throw new Error('the snapshot was not written by kontiki/sqlite');
  throw unsupportedFormat('the SQLite snapshot', { found, supported: FORMAT });
}
