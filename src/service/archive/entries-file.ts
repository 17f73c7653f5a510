// Reads one file of entries (format.ts), in constant memory. An archive may be appending to it.
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { crc32 } from '../../platform/bytes/checksum.ts';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { sizes } from '../../platform/sizes.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { openBackup } from '../../storage/offline/backup-file.ts';
import {
  ARCHIVE_VERSION,
  HEADER_BYTES,
  type Head,
  MAGIC,
  type Moment,
  parseHeader,
  RecordKind,
} from './format.ts';

export interface Reading {
  readonly disk: Disk;
  readonly folder: string;
  readonly signal?: AbortSignal | undefined;
  /** Gets the size of each piece of a file that was read. */
  readonly onRead?: ((bytes: number) => void) | undefined;
}

export interface StoredRecord {
  readonly kind: number;
  readonly group: number;
  readonly payload: Buffer;
}

export interface FileSurvey {
  /** The moments before the first bad record. */
  readonly moments: readonly Moment[];
  readonly bytes: number;
  /** The offset of a bad record that is not a torn end, or null if there is none. */
  readonly damagedAt: number | null;
}

const HEAD_READ_BYTES = 4096;

/** Returns null if the head is torn or damaged. @throws RecoveryRefused for a later version of the format. */
export async function readHead(reading: Reading, name: string): Promise<Head | null> {
  await using reader = await RecordReader.open(reading, name, HEAD_READ_BYTES);
  const record = await reader.next();
  if (record?.kind !== RecordKind.head) return null;
  const head: Head = JSON.parse(record.payload.toString());
  if (head.version === ARCHIVE_VERSION) return head;
  throw new RecoveryRefused(
    'other-version',
    `${reading.folder}/${name} has archive format ${head.version}, which this version cannot read. Use the version that created it.`,
  );
}

export async function surveyFile(reading: Reading, name: string): Promise<FileSurvey> {
  await using reader = await RecordReader.open(reading, name);
  const moments: Moment[] = [];
  for (let record = await reader.next(); record !== null; record = await reader.next())
    if (record.kind === RecordKind.moment) moments.push(momentIn(record));
  const { offset, size: bytes } = reader;
  return { moments, bytes, damagedAt: (await reader.findsMoment()) ? offset : null };
}

/** Yields the records before the first bad one. */
export async function* recordsIn(reading: Reading, name: string): AsyncGenerator<StoredRecord> {
  await using reader = await RecordReader.open(reading, name);
  for (let record = await reader.next(); record !== null; record = await reader.next()) yield record;
}

export const momentIn = ({ payload }: StoredRecord): Moment => JSON.parse(payload.toString());

class RecordReader implements AsyncDisposable {
  readonly size: number;
  /** The offset of the next record. */
  offset = 0;
  readonly #reading: Reading;
  readonly #file: DiskFile;
  readonly #pieceBytes: number;
  #piece: Buffer = Buffer.alloc(0);
  #pieceAt = 0;

  static async open(
    reading: Reading,
    name: string,
    pieceBytes = sizes.sequentialReadBytes,
  ): Promise<RecordReader> {
    const file = await openBackup(reading.disk, `${reading.folder}/${name}`);
    return new RecordReader(reading, file, await file.size(), pieceBytes);
  }

  private constructor(reading: Reading, file: DiskFile, size: number, pieceBytes: number) {
    this.#reading = reading;
    this.#file = file;
    this.size = size;
    this.#pieceBytes = pieceBytes;
  }

  /** Returns null at the end of the file, and at a bad record. */
  async next(): Promise<StoredRecord | null> {
    const header = parseHeader(await this.#from(this.offset, HEADER_BYTES), this.offset);
    if (header === null) return null;
    const { kind, group, length, checksum } = header;
    const payload = (await this.#from(this.offset + HEADER_BYTES, length)).subarray(0, length);
    if (payload.length < length || crc32(payload) !== checksum) return null;
    this.offset += HEADER_BYTES + length;
    return { kind, group, payload };
  }

  /** Searches the rest of the file for an intact moment. */
  async findsMoment(): Promise<boolean> {
    while (this.offset + HEADER_BYTES <= this.size) {
      const record = await this.next();
      if (record?.kind === RecordKind.moment) return true;
      if (record !== null) continue;
      const rest = await this.#from(this.offset + 1, HEADER_BYTES);
      const at = rest.indexOf(MAGIC);
      this.offset += 1 + (at >= 0 ? at : Math.max(0, rest.length - MAGIC.length));
    }
    return false;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close();
  }

  /** Returns bytes from `offset` on. There are at least `length`, unless the file ends before. */
  async #from(offset: number, length: number): Promise<Buffer> {
    const end = Math.min(this.size, offset + length);
    if (offset < this.#pieceAt || end > this.#pieceAt + this.#piece.length) {
      this.#reading.signal?.throwIfAborted();
      const wanted = Math.min(this.size - offset, Math.max(length, this.#pieceBytes));
      this.#piece = bufferOf(await this.#file.read(offset, wanted));
      this.#pieceAt = offset;
      this.#reading.onRead?.(this.#piece.length);
    }
    return this.#piece.subarray(offset - this.#pieceAt);
  }
}
