/**
 * A snapshot is `MAGIC`, then the user's rows in key order, then a row header of `END`. A row is the lengths of its
 * key and value as 32-bit big-endian integers, followed by both. Equal states therefore give equal bytes.
 */

import { ChunkReader } from '../common/chunk-reader.ts';
import { unsupportedFormat } from '../node/persistence/unsupported-format.ts';
import type { Row, Scan } from './checked-database.ts';

const FORMAT = 1;
const MAGIC = Buffer.from(`kontiki-level-${FORMAT}\n`);
const ROW_HEADER_BYTES = 8;
const END = Buffer.alloc(ROW_HEADER_BYTES, 0xff);
const ROWS_PER_CHUNK = 1000;

/** Encodes the rows of a scan without the first `prefixBytes` of each key, and closes the scan. */
export function encodeSnapshot(scan: Scan, prefixBytes: number): AsyncIterableIterator<Uint8Array> {
  async function* generate(): AsyncGenerator<Uint8Array> {
    try {
      yield Buffer.from(MAGIC);
      for (
        let rows = await scan.next(ROWS_PER_CHUNK);
        rows.length > 0;
        rows = await scan.next(ROWS_PER_CHUNK)
      )
        yield Buffer.concat(rows.flatMap(([key, value]) => encodeRow(key.subarray(prefixBytes), value)));
      yield Buffer.from(END);
    } finally {
      await scan.close();
    }
  }
  const chunks = generate();
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    next: () => chunks.next(),
    // A generator that has not started skips its `finally` block.
    return: () => chunks.return(undefined).finally(() => scan.close()),
  };
}

/** Yields the rows of a snapshot, and ends only after `chunks` has ended without an error. */
export async function* decodeSnapshot(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Row> {
  const reader = new ChunkReader(chunks);
  const found = /^kontiki-level-(\d+)/.exec((await reader.take(MAGIC.length))?.toString('latin1') ?? '')?.[1];
  if (found === undefined) throw invalid('kontiki/level did not write it');
  if (Number(found) !== FORMAT) throw unsupportedFormat('the Level snapshot', { found, supported: FORMAT });
  for (;;) {
    const header = await reader.take(ROW_HEADER_BYTES);
    if (header?.equals(END) === true) break;
    const keyBytes = header?.readUInt32BE(0) ?? 0;
    const row = header && (await reader.take(keyBytes + header.readUInt32BE(4)));
    if (row === null) throw invalid('it ends too early');
    yield [row.subarray(0, keyBytes), row.subarray(keyBytes)];
  }
  if ((await reader.take(1)) !== null) throw invalid('bytes follow its last row');
}

function encodeRow(key: Buffer, value: Buffer): Buffer[] {
  const header = Buffer.allocUnsafe(ROW_HEADER_BYTES);
  header.writeUInt32BE(key.length, 0);
  header.writeUInt32BE(value.length, 4);
  return [header, key, value];
}

function invalid(reason: string): Error {
  return new Error(`the snapshot is not one of a Level database: ${reason}`);
}
