import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import type { Disk, DiskFile } from '../../../platform/disk.ts';
import { type DecodedRecord, decodeRecord, encodeRecordWithin } from '../format/record.ts';

/**
 * The space for one record in the file: one sector, which a disk writes atomically. If a write is torn
 * anyway, the record's checksum detects it.
 */
const SLOT_BYTES = 512;

/** A file of small records in fixed-size slots, each of which is overwritten in place. */
export class SlotFile {
  readonly #file: DiskFile;
  readonly #seed: number;

  private constructor(file: DiskFile, seed: number) {
    this.#file = file;
    this.#seed = seed;
  }

  /**
   * Opens the file, creating it if it is missing. The caller must sync the directory. If reading fails, the
   * file is closed again.
   *
   * @returns the file and the records in its slots, in order.
   */
  static async open(
    disk: Disk,
    path: string,
    seed: number,
  ): Promise<{ readonly file: SlotFile; readonly records: readonly DecodedRecord[] }> {
    const file = new SlotFile(await disk.open(path, { create: true }), seed);
    try {
      return { file, records: await file.#readAll() };
    } catch (error) {
      await file.close().catch(() => {});
      throw error;
    }
  }

  async #readAll(): Promise<DecodedRecord[]> {
    const all = bufferOf(await this.#file.read(0, await this.#file.size()));
    const slots: DecodedRecord[] = [];
    for (let at = 0; at < all.length; at += SLOT_BYTES) {
      slots.push(decodeRecord(all.subarray(at, at + SLOT_BYTES), this.#seed));
    }
    return slots;
  }

  async endsInsideSlot(): Promise<boolean> {
    return (await this.#file.size()) % SLOT_BYTES !== 0;
  }

  /**
   * Writes a value to a slot. It is not durable until `sync`.
   *
   * @throws RangeError if the value does not fit.
   */
  async write(slot: number, value: unknown): Promise<void> {
    await this.writeEncoded(slot, this.encode(JSON.stringify(value)));
  }

  /**
   * Encodes a value's JSON text for `writeEncoded`.
   *
   * @throws RangeError if the value does not fit.
   */
  encode(json: string): Buffer {
    return encodeRecordWithin(SLOT_BYTES, json, this.#seed);
  }

  /** Writes an encoded value to a slot. It is not durable until `sync`. */
  writeEncoded(slot: number, bytes: Buffer): Promise<void> {
    return this.#file.write(slot * SLOT_BYTES, bytes);
  }

  /** Overwrites a slot with zeros, so that it reads as never written. It is not durable until `sync`. */
  erase(slot: number): Promise<void> {
    return this.writeEncoded(slot, Buffer.alloc(SLOT_BYTES));
  }

  /** Shortens the file to this many slots. It is not durable until `sync`. */
  async truncate(slots: number): Promise<void> {
    if ((await this.#file.size()) > slots * SLOT_BYTES) await this.#file.truncate(slots * SLOT_BYTES);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
