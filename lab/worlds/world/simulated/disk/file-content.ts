import type { SimulatedRandom } from '../engine/random.ts';
import { sampleFates } from './fate.ts';
import { GrowingBytes } from './growing-bytes.ts';

/**
 * The contents of one simulated file: the bytes that programs see (the page cache), the bytes that are
 * durable on the device, and the ordered list of unsynced changes between the two. Only a sync guarantees
 * that a change becomes durable.
 */
export class FileContent {
  /** Whether every read of the file fails, as on a disk with bad sectors. */
  isUnreadable = false;
  readonly #cached = new GrowingBytes();
  readonly #durable = new GrowingBytes();
  #unsynced: NumberedChange[] = [];
  #lastChange = 0;
  /**
   * Whether a failed fsync discarded writes that are still visible in the page cache but will never reach the
   * disk.
   */
  #cacheHasDroppedChanges = false;
  /**
   * The byte range that the last sync made durable. Simulated bit rot never zeroes a sector in this range,
   * because the storage could not tell that from an interrupted write.
   */
  #lastSynced: ByteRange = { from: 0, to: 0 };

  get size(): number {
    return this.#cached.length;
  }

  /**
   * The sequence number of the file's latest write or truncation. A sync reads this number when it is called,
   * and makes the changes up to that number durable.
   */
  get lastChange(): number {
    return this.#lastChange;
  }

  read(offset: number, length: number): Uint8Array {
    return this.#cached.slice(offset, offset + length);
  }

  /** Writes to the page cache. `data` is retained, so the caller must pass a copy. */
  write(offset: number, data: Uint8Array): void {
    this.#change({ kind: 'write', offset, data });
  }

  truncate(length: number): void {
    this.#change({ kind: 'resize', length });
  }

  /**
   * Makes the file's writes and truncations durable, up to and including the one with sequence number
   * `upToChange`.
   */
  sync(upToChange: number): void {
    const later: NumberedChange[] = [];
    let synced: ByteRange | null = null;
    for (const one of this.#unsynced) {
      if (one.number > upToChange) {
        later.push(one);
        continue;
      }
      applyChange(this.#durable, one.change);
      synced = unionOf(synced, rangeOf(one.change));
    }
    this.#unsynced = later;
    if (synced !== null) this.#lastSynced = synced;
  }

  /**
   * Simulates a failed fsync as Linux handles it ("fsyncgate"). Each change up to `upToChange` becomes
   * durable, stays unsynced, or is dropped and marked clean. A dropped change remains visible in the page
   * cache and a later sync succeeds, but the change never reaches the device.
   */
  failSync(upToChange: number, random: SimulatedRandom): void {
    const left: NumberedChange[] = [];
    for (const one of this.#unsynced) {
      const outcome = one.number <= upToChange ? random.integer(0, 3) : 0;
      if (outcome === 0) left.push(one);
      else if (outcome === 1) applyChange(this.#durable, one.change);
      else this.#cacheHasDroppedChanges = true;
    }
    this.#unsynced = left;
  }

  /** Randomly evicts the page cache, so that changes dropped by a failed sync disappear from reads. */
  maybeEvict(random: SimulatedRandom): void {
    if (!this.#cacheHasDroppedChanges || !random.chance(500)) return;
    this.#cached.copyFrom(this.#durable);
    for (const { change } of this.#unsynced) applyChange(this.#cached, change);
    this.#cacheHasDroppedChanges = false;
  }

  /** Simulates a power loss: each unsynced change is kept, lost or torn, and the page cache is discarded. */
  losePower(random: SimulatedRandom): void {
    const fates = sampleFates(this.#unsynced.length, random);
    const last = fates.findLastIndex((fate) => fate !== 'lost');
    this.#unsynced.forEach(({ change }, i) => {
      if (fates[i] === 'kept') applyChange(this.#durable, change);
      else if (fates[i] === 'torn') tear(this.#durable, change, random, i === last);
    });
    this.#unsynced = [];
    this.#cached.copyFrom(this.#durable);
    this.#cacheHasDroppedChanges = false;
  }

  /** Returns the bytes that a power loss would leave if it tore every unsynced write. The file is unchanged. */
  readTorn(random: SimulatedRandom): Uint8Array {
    const bytes = new GrowingBytes();
    bytes.copyFrom(this.#durable);
    for (const one of this.#unsynced) tear(bytes, one.change, random, one === this.#unsynced.at(-1));
    return bytes.slice(0, bytes.length);
  }

  /**
   * Flips bits of one byte, both in the cache and on the device.
   *
   * @throws RangeError if the offset is beyond the end of the file.
   */
  damage(offset: number, xor: number): void {
    for (const bytes of [this.#cached, this.#durable]) {
      const [byte] = bytes.slice(offset, offset + 1);
      if (byte !== undefined) bytes.write(offset, Uint8Array.of(byte ^ xor));
      else if (bytes === this.#cached)
        throw new RangeError(`the file has no byte at offset ${offset}: its size is ${bytes.length} bytes`);
    }
  }

  get durableSize(): number {
    return this.#durable.length;
  }

  /**
   * Simulates bit rot in the durable data at `offset`, visibly to every reader: either one bit flips or the
   * entire sector reads as zeros. A sector written by the last sync is never zeroed: the storage may have no
   * other evidence of that sync yet, and so could not tell the damage from an interrupted write
   * (docs/internals/decisions/0005).
   *
   * @returns false, without corrupting anything, if an unsynced write covers the byte and would overwrite it
   *   anyway.
   */
  rot(offset: number, random: SimulatedRandom): boolean {
    const isZeroed = random.chance(300);
    const xor = 1 << random.integer(0, 8);
    const sector = { from: offset - (offset % SECTOR_BYTES), to: 0 };
    sector.to = Math.min(sector.from + SECTOR_BYTES, this.#durable.length);
    if (this.#unsynced.some(({ change }) => overlap(rangeOf(change), { from: offset, to: offset + 1 })))
      return false;
    const isSectorClean = !this.#unsynced.some(({ change }) => overlap(rangeOf(change), sector));
    const bytes = this.#durable.slice(sector.from, sector.to);
    if (isZeroed && isSectorClean && !overlap(this.#lastSynced, sector) && bytes.some((byte) => byte !== 0)) {
      for (const content of [this.#cached, this.#durable])
        content.write(sector.from, new Uint8Array(bytes.length));
    } else this.damage(offset, xor);
    return true;
  }

  /** Inverts every byte of the file, and returns the number of durable bytes. */
  rotAll(): number {
    for (const content of [this.#cached, this.#durable]) {
      content.write(
        0,
        content.slice(0, content.length).map((byte) => byte ^ 0xff),
      );
    }
    return this.#durable.length;
  }

  #change(change: Change): void {
    this.#lastChange += 1;
    applyChange(this.#cached, change);
    this.#unsynced.push({ number: this.#lastChange, change });
  }
}

type Change = WriteChange | { readonly kind: 'resize'; readonly length: number };
type WriteChange = { readonly kind: 'write'; readonly offset: number; readonly data: Uint8Array };
type NumberedChange = { readonly number: number; readonly change: Change };

/** A byte range. `to` is exclusive. */
interface ByteRange {
  readonly from: number;
  readonly to: number;
}

/** Returns the range of the file's bytes that a write or truncation affects. */
function rangeOf(change: Change): ByteRange {
  if (change.kind === 'resize') return { from: change.length, to: Number.POSITIVE_INFINITY };
  return { from: change.offset, to: change.offset + change.data.length };
}

function unionOf(one: ByteRange | null, other: ByteRange): ByteRange {
  if (one === null) return other;
  return { from: Math.min(one.from, other.from), to: Math.max(one.to, other.to) };
}

function overlap(one: ByteRange, other: ByteRange): boolean {
  return one.from < other.to && other.from < one.to;
}

function applyChange(bytes: GrowingBytes, change: Change): void {
  if (change.kind === 'write') bytes.write(change.offset, change.data);
  else bytes.resize(change.length);
}

/**
 * Applies part of a write: a prefix, a random subset of its sectors, or only the new file size. A truncation
 * is a single metadata update and cannot be torn.
 *
 * @param isLast - Whether no later change reaches the disk. Only then can the write stop inside a sector,
 *   because the end of the file is what cuts that sector short.
 */
function tear(bytes: GrowingBytes, change: Change, random: SimulatedRandom, isLast: boolean): void {
  if (change.kind === 'resize') return;
  const { offset, data } = change;
  const variant = random.integer(0, 3);
  if (variant === 0) {
    const fileBytes = isLast ? bytes.length : Number.POSITIVE_INFINITY;
    const length = roundDownToSector({ offset, length: random.integer(0, data.length + 1) }, fileBytes);
    bytes.write(offset, data.subarray(0, length));
  } else if (variant === 1) {
    for (let from = 0; from < data.length;) {
      const to = Math.min(data.length, from + SECTOR_BYTES - ((offset + from) % SECTOR_BYTES));
      if (random.chance(500)) bytes.write(offset + from, data.subarray(from, to));
      from = to;
    }
  } else if (offset + data.length > bytes.length) {
    // Simulate a torn write in which the file's new size reached the disk, but the data did not.
    bytes.resize(offset + data.length);
  }
}

const SECTOR_BYTES = 512;

/**
 * Returns how many bytes of an interrupted write reach the disk, given that it stopped after `length` bytes.
 * A write that stops inside the existing file is rounded down to a sector boundary, because a sector is
 * written completely or not at all. One that extends the file can stop at any byte.
 */
export function roundDownToSector(
  { offset, length }: { readonly offset: number; readonly length: number },
  fileBytes: number,
): number {
  const end = offset + length;
  return end < fileBytes ? Math.max(0, length - (end % SECTOR_BYTES)) : length;
}
