/**
 * The keys and values that the adapter stores. Every key starts with `PREFIX` and one letter:
 *
 * | Letter | Rest of the key   | Value                                            |
 * |--------|-------------------|--------------------------------------------------|
 * | a      |                   | The anchor, which only the first batch writes.   |
 * | g      | generation, d key | The user's data.                                 |
 * | g      | generation, r key | Kontiki's records.                               |
 * | h      | batch number      | The head: the position and the live generation.  |
 *
 * Every value starts with a checksum, because LevelDB does not verify its own when it reads a table.
 *
 * The anchor's first byte is `FORMAT`. A later format must keep the anchor's key and checksum, or this code would
 * take the database for a damaged one and quarantine it.
 */
import type { StatePosition } from '../node/base/persistence.ts';
import { bufferOf } from '../platform/bytes/buffer-of.ts';
import { crc32 } from '../platform/bytes/checksum.ts';

/** The content of the head, which every batch replaces. */
export interface Head {
  /** The number of batches that were written to this database. */
  readonly batches: number;
  /** Selects the data and the records. A restore writes a new generation beside the live one. */
  readonly generation: number;
  /** Null until the first commit or restore. */
  readonly position: StatePosition | null;
}

/** The keys from `gte` (inclusive) to `lt` (exclusive). */
export interface KeySpan {
  readonly gte: Buffer;
  readonly lt: Buffer;
}

export const emptyHead: Head = { batches: 0, generation: 0, position: null };
export const FORMAT = 1;

const PREFIX = '\0kt';
const NUMBER_BYTES = 6;
const CHECKSUM_BYTES = 4;

export const anchorKey: Buffer = keyOf('a');
/** A key that is never stored, and sorts after all that are. */
export const unusedKey: Buffer = keyOf('z');
export const heads: KeySpan = spanOf(keyOf('h'));
export const generations: KeySpan = spanOf(keyOf('g'));
export const ownKeys: KeySpan = spanOf(keyOf(''));

/** The keys of all quarantined states. */
export const quarantines: KeySpan = { gte: Buffer.from('!quarantined-'), lt: Buffer.from('!quarantined.') };

/** Returns the keys of the sublevel `quarantined-<number>`. */
export function quarantinedKeys(number: number): KeySpan {
  return spanOf(Buffer.from(`!quarantined-${number}!`));
}

export function headKey(batches: number): Buffer {
  return keyOf('h', batches);
}

export function generationKey(generation: number): Buffer {
  return keyOf('g', generation);
}

export function dataOf(generation: number): KeySpan {
  return spanOf(Buffer.concat([generationKey(generation), Buffer.from('d')]));
}

export function recordsOf(generation: number): KeySpan {
  return spanOf(Buffer.concat([generationKey(generation), Buffer.from('r')]));
}

/** Returns the stored form of a value. The checksum also covers the stored key. */
export function seal(key: Uint8Array, value: Uint8Array): Buffer {
  const sealed = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length);
  sealed.set(value, CHECKSUM_BYTES);
  sealed.writeUInt32BE(checksumOf(key, sealed));
  return sealed;
}

/** Returns the value inside a stored one, or null if the checksum does not match. */
export function unseal(key: Uint8Array, stored: Uint8Array): Buffer | null {
  const sealed = bufferOf(stored);
  const isIntact = sealed.length >= CHECKSUM_BYTES && sealed.readUInt32BE() === checksumOf(key, sealed);
  return isIntact ? sealed.subarray(CHECKSUM_BYTES) : null;
}

function checksumOf(key: Uint8Array, sealed: Buffer): number {
  const ofKey = crc32(key);
  // zlib ignores the running checksum when it is given a null pointer, which an empty array may have.
  return sealed.length === CHECKSUM_BYTES ? ofKey : crc32(sealed.subarray(CHECKSUM_BYTES), ofKey);
}

function keyOf(letter: string, number?: number): Buffer {
  const start = Buffer.from(PREFIX + letter);
  if (number === undefined) return start;
  const key = Buffer.concat([start], start.length + NUMBER_BYTES);
  key.writeUIntBE(number, start.length, NUMBER_BYTES);
  return key;
}

/** Returns the keys that start with `prefix`, whose last byte must be ASCII. */
function spanOf(prefix: Buffer): KeySpan {
  const lt = Buffer.from(prefix);
  lt[lt.length - 1] = (prefix.at(-1) ?? 0) + 1;
  return { gte: prefix, lt };
}
