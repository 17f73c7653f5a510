import { Buffer } from 'node:buffer';
import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import { crc32 } from '../../../platform/bytes/checksum.ts';
import type { Disk, DiskFile } from '../../../platform/disk.ts';
import { codeOf } from '../../../platform/thrown-value.ts';

const MAGIC = 0x4b_52_45_43;
export const RECORD_HEAD_BYTES = 12;

/**
 * Encodes a small JSON value, prefixed with magic, length and checksum. `seed` is the checksum's initial
 * value.
 */
export function encodeRecord(value: unknown, seed: number): Buffer {
  return encode(JSON.stringify(value), seed, 0);
}

/**
 * Like `encodeRecord`, but takes the value's JSON text, and pads the result with zeros to `size` bytes.
 *
 * @throws RangeError if the record does not fit.
 */
export function encodeRecordWithin(size: number, json: string, seed: number): Buffer {
  const bytes = encode(json, seed, size);
  if (bytes.length > size)
    throw new RangeError(
      `a record of ${bytes.length} bytes does not fit into the ${size} bytes reserved for it`,
    );
  return bytes;
}

function encode(text: string, seed: number, sizeMin: number): Buffer {
  const end = RECORD_HEAD_BYTES + Buffer.byteLength(text);
  // Zero only the padding. `Buffer.alloc` would bypass Node's buffer pool, and this is a hot path: a record
  // is written after every log sync, to note how far the log is durable.
  const bytes = Buffer.allocUnsafe(Math.max(end, sizeMin)).fill(0, end);
  bytes.write(text, RECORD_HEAD_BYTES);
  bytes.writeUInt32LE(MAGIC, 0);
  bytes.writeUInt32LE(end - RECORD_HEAD_BYTES, 4);
  bytes.writeUInt32LE(crc32(bytes.subarray(RECORD_HEAD_BYTES, end), seed), 8);
  return bytes;
}

export type DecodedRecord =
  | { readonly kind: 'value'; readonly value: unknown }
  /** The bytes are all zero or absent: no record was ever written there. */
  | { readonly kind: 'blank' }
  | { readonly kind: 'invalid' };

/**
 * Returns the total length that the record at the start of `bytes` declares. `bytes` must include the
 * record's fixed-size prefix.
 */
export function recordLength(bytes: Buffer): number {
  return RECORD_HEAD_BYTES + bytes.readUInt32LE(4);
}

/** Decodes the record at the start of `bytes`. Bytes after the record are ignored. */
export function decodeRecord(bytes: Buffer, seed: number): DecodedRecord {
  if (bytes.every((byte) => byte === 0)) return { kind: 'blank' };
  if (bytes.length < RECORD_HEAD_BYTES || bytes.readUInt32LE(0) !== MAGIC) return { kind: 'invalid' };
  const end = recordLength(bytes);
  if (end > bytes.length) return { kind: 'invalid' };
  const text = bytes.subarray(RECORD_HEAD_BYTES, end);
  if (crc32(text, seed) !== bytes.readUInt32LE(8)) return { kind: 'invalid' };
  return { kind: 'value', value: JSON.parse(text.toString('utf8')) };
}

/**
 * Atomically replaces a file with one record: writes a temporary file, syncs it, renames it, and syncs the
 * directory. A crash leaves either the old or the new record.
 */
export async function replaceRecordFile(
  disk: Disk,
  target: { readonly directory: string; readonly name: string },
  value: unknown,
  seed: number,
): Promise<void> {
  const path = `${target.directory}/${target.name}`;
  // Group names cannot contain `~`, so the temporary name cannot collide with another group's file.
  const tempPath = `${path}~`;
  const file = await disk.open(tempPath, { create: true });
  try {
    await file.truncate(0);
    await file.write(0, encodeRecord(value, seed));
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(tempPath, path);
  await disk.syncDirectory(target.directory);
}

/** Reads the record in a file. The result is `blank` if the file does not exist. */
export async function readRecordFile(disk: Disk, path: string, seed: number): Promise<DecodedRecord> {
  const bytes = await readWholeFile(disk, path);
  if (bytes === null) return { kind: 'blank' };
  const record = decodeRecord(bytes, seed);
  // The file is created atomically with its record, so blank content means damage.
  return record.kind === 'blank' ? { kind: 'invalid' } : record;
}

/** Whether a file begins like a record, whatever its checksum seed. False for a folder or a missing file. */
export async function isRecordFile(disk: Disk, path: string): Promise<boolean> {
  let file: DiskFile | undefined;
  try {
    file = await disk.open(path, { readOnly: true });
    const head = bufferOf(await file.read(0, RECORD_HEAD_BYTES));
    return head.length === RECORD_HEAD_BYTES && head.readUInt32LE(0) === MAGIC;
  } catch (error) {
    if (codeOf(error) === 'EISDIR' || codeOf(error) === 'ENOENT') return false;
    throw error;
  } finally {
    await file?.close();
  }
}

/** Reads all bytes of a file, or returns null if it does not exist. */
export async function readWholeFile(disk: Disk, path: string): Promise<Buffer | null> {
  let file: Awaited<ReturnType<Disk['open']>>;
  try {
    file = await disk.open(path);
  } catch (error) {
    if ((error as { code?: unknown }).code === 'ENOENT') return null;
    throw error;
  }
  try {
    return bufferOf(await file.read(0, await file.size()));
  } finally {
    await file.close();
  }
}
