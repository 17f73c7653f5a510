import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import type { DiskFile } from '../../../platform/disk.ts';
import { sizes } from '../../../platform/sizes.ts';

/**
 * Reads a segment file through a sliding in-memory window, because the file may be too large for one Node
 * buffer.
 */
export class SegmentBytes {
  readonly size: number;
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #windowBytes: number;
  #window: Buffer = Buffer.alloc(0);
  #from = 0;

  private constructor(file: Pick<DiskFile, 'read'>, size: number, windowBytes: number) {
    this.#file = file;
    this.size = size;
    this.#windowBytes = windowBytes;
  }

  /** Creates a reader for the file, and loads the start of the file into its in-memory window. */
  static async open(
    file: Pick<DiskFile, 'read'>,
    size: number,
    windowBytes = sizes.segmentWindowBytes,
  ): Promise<SegmentBytes> {
    const bytes = new SegmentBytes(file, size, windowBytes);
    await bytes.load(0, 0);
    return bytes;
  }

  /**
   * Returns a byte range of the file if it is currently loaded in memory, and null otherwise. The result is
   * shorter than `length` only at the end of the file.
   */
  cached(offset: number, length: number): Buffer | null {
    const end = Math.min(offset + length, this.size);
    if (offset < this.#from || end > this.#from + this.#window.length) return null;
    return this.#window.subarray(offset - this.#from, end - this.#from);
  }

  /**
   * Loads the part of the file that starts at `offset` into memory, and returns the requested range. Buffers
   * returned earlier by `cached` and `load` remain valid.
   */
  async load(offset: number, length: number): Promise<Buffer> {
    const wanted = Math.max(0, Math.min(Math.max(length, this.#windowBytes), this.size - offset));
    this.#window = bufferOf(await this.#file.read(offset, wanted));
    this.#from = offset;
    return this.#window.subarray(0, length);
  }
}
