import { isError } from '../../thrown-value.ts';
import { Cursor, decompress, maskedCrc } from './encodings.ts';
import type { LiveTable } from './manifest.ts';

/**
 * What is required of a table's data blocks. With `checksums`, they must be intact. With `key-order`, a damaged block passes
 * if LevelDB can still search and merge it, and the caller must find wrong values and keys by itself.
 */
export type TableCheck = 'checksums' | 'key-order';

interface Block {
  readonly stored: Buffer;
  readonly isCompressed: boolean;
  readonly isIntact: boolean;
}

type Row = readonly [key: Buffer, value: Buffer];

const FOOTER_BYTES = 48;
const MAGIC = 0xdb4775248b80fb57n;
/** An internal key ends with its type (0 for a deletion, 1 for a put) and 7 bytes of sequence number. */
const KEY_SUFFIX_BYTES = 8;

/**
 * Checks a LevelDB table. Its footer locates two indexes, which locate the filters and the data blocks. A large batch
 * becomes one large table, so the check yields after each data block.
 */
export function* isTableUsable(file: Buffer, table: LiveTable, check: TableCheck): Generator<void, boolean> {
  try {
    if (file.readBigUInt64LE(table.size - 8) !== MAGIC) return false;
    const footer = new Cursor(file.subarray(table.size - FOOTER_BYTES));
    const [filters, index] = [blockAt(file, footer), blockAt(file, footer)];
    if (!filters.isIntact || !index.isIntact) return false;
    if (![...rowsOf(filters)].every(([, handle]) => blockAt(file, new Cursor(handle)).isIntact)) return false;
    let after: Buffer | undefined;
    for (const [limit, handle] of rowsOf(index)) {
      const block = blockAt(file, new Cursor(handle));
      if (!block.isIntact && !(check === 'key-order' && isOrdered(block, table, after, limit))) return false;
      after = limit;
      yield;
    }
    return true;
  } catch (error) {
    if (isError(error) && error.name === 'RangeError') return false;
    throw error;
  }
}

/** A handle is an offset and a size. One byte for the compression and a checksum follow the block. */
function blockAt(file: Buffer, handle: Cursor): Block {
  const from = handle.varint();
  const to = from + handle.varint();
  const isIntact = file.readUInt32LE(to + 1) === maskedCrc(file.subarray(from, to + 1));
  return { stored: file.subarray(from, to), isCompressed: file[to] !== 0, isIntact };
}

/**
 * Each key is stored without the prefix that it shares with the previous one. The block ends with the offsets of the
 * whole keys, at which a search can start, and with their count.
 */
function* rowsOf({ stored, isCompressed }: Block): Generator<Row> {
  const bytes = isCompressed ? decompress(stored) : stored;
  const countAt = bytes.length - 4;
  let restartAt = countAt - 4 * bytes.readUInt32LE(countAt);
  if (restartAt === countAt || bytes.readUInt32LE(restartAt) !== 0) throw new RangeError('no first key');
  const cursor = new Cursor(bytes.subarray(0, restartAt));
  for (let key = Buffer.alloc(0); cursor.hasMore;) {
    const isRestart = restartAt < countAt && bytes.readUInt32LE(restartAt) === cursor.at;
    if (isRestart) restartAt += 4;
    const [shared, own, valueBytes] = [cursor.varint(), cursor.varint(), cursor.varint()];
    if (shared > (isRestart ? 0 : key.length)) throw new RangeError('a prefix is too long');
    key = Buffer.concat([key.subarray(0, shared), cursor.take(own)]);
    yield [key, cursor.take(valueBytes)];
  }
  if (cursor.at > 0 && restartAt !== countAt) throw new RangeError('an offset leads to no key');
}

/** Whether the keys ascend, and lie in the ranges that the index and the manifest give them. */
function isOrdered(block: Block, table: LiveTable, after: Buffer | undefined, limit: Buffer): boolean {
  if (block.isCompressed) return false;
  return [...rowsOf(block)].every(([key], at, rows) => {
    const previous = rows[at - 1]?.[0] ?? after;
    return (
      key.readUInt8(key.length - KEY_SUFFIX_BYTES) <= 1 &&
      (previous === undefined ? key.equals(table.firstKey) : compareKeys(previous, key) < 0) &&
      compareKeys(key, limit) <= 0 &&
      compareKeys(key, table.lastKey) <= 0
    );
  });
}

/** Internal keys are sorted by the user's key, and then from the newest to the oldest. */
function compareKeys(one: Buffer, other: Buffer): number {
  const suffixOf = (key: Buffer): bigint => key.readBigUInt64LE(key.length - KEY_SUFFIX_BYTES);
  const byUserKey = one.subarray(0, -KEY_SUFFIX_BYTES).compare(other.subarray(0, -KEY_SUFFIX_BYTES));
  return byUserKey || Number(suffixOf(other) - suffixOf(one));
}
