import type { ChunkReader } from '../../common/chunk-reader.ts';
import { readIntegerLE } from '../../platform/bytes/read-integer.ts';
import { runAtOnce, type Steps, sortInSteps } from '../../platform/steps.ts';
import { StorageRefused } from '../../storage/errors.ts';
import {
  type ActiveVersions,
  encodeTablesPrefix,
  FORMAT_MAX,
  parseTablesPrefix,
  VERSIONS_PREFIX_BYTES,
} from '../../storage/library-format.ts';
import type { FrozenRows, Row } from '../base/library-table.ts';

/** The rows of the library tables that follow table 0, by table number. */
export type TableRows = ReadonlyMap<number, FrozenRows>;

const TABLE_HEAD_BYTES = 9;
const ROW_HEAD_BYTES = 6;

/**
 * Encodes the prefix of a snapshot (see `storage/library-format.ts`). Tables and rows are sorted, and empty tables
 * are left out, so that equal states give equal bytes. It yields undefined after a step that produces none.
 */
export function* encodePrefix(
  versions: ActiveVersions,
  tables: TableRows = new Map(),
): Generator<Uint8Array | undefined, void, void> {
  const filled: { number: number; rows: Iterable<Row>; length: number }[] = [];
  for (const [number, frozen] of [...tables].sort(([a], [b]) => a - b)) {
    const rows = yield* frozen.sorted?.() ?? sortRows(frozen);
    let length = 0;
    for (const [key, bytes] of rows) {
      length += ROW_HEAD_BYTES + key.length + bytes.length;
      yield;
    }
    if (length > 0) filled.push({ number, rows, length });
  }
  yield encodeTablesPrefix(
    versions,
    filled.reduce((sum, { length }) => sum + TABLE_HEAD_BYTES + length, 0),
  );
  for (const { number, rows, length } of filled) {
    const head = Buffer.allocUnsafe(TABLE_HEAD_BYTES);
    head.writeUInt8(number, 0);
    head.writeDoubleLE(length, 1);
    yield head;
    for (const [key, bytes] of rows) {
      const start = Buffer.allocUnsafe(ROW_HEAD_BYTES + key.length);
      start.writeUInt16LE(key.length, 0);
      start.writeUInt32LE(bytes.length, 2);
      start.write(key, ROW_HEAD_BYTES, 'latin1');
      yield start;
      yield bytes;
    }
  }
}

/**
 * Reads the prefix of a snapshot, of which the caller has already taken the first bytes, `head`.
 *
 * @returns the content of the prefix, and its total size.
 * @throws StorageRefused
 */
export async function readPrefix(
  head: Buffer,
  reader: ChunkReader,
  contentBytes: number,
): Promise<{ versions: ActiveVersions; tables: TableRows; bytes: number }> {
  const rest = await reader.take(VERSIONS_PREFIX_BYTES - head.length);
  const versions = rest === null ? null : parseTablesPrefix(Buffer.concat([head, rest]));
  if (versions === null) throw damaged('the active versions are invalid');
  if (versions.format > FORMAT_MAX) {
    throw new StorageRefused(
      'other-format',
      `the snapshot has version ${versions.format} of Kontiki's replicated format, but this release supports only up to ` +
        `${FORMAT_MAX}. Upgrade this replica.`,
    );
  }
  const bytes = head.length + readIntegerLE(head, 5);
  if (!Number.isSafeInteger(bytes) || bytes < VERSIONS_PREFIX_BYTES || bytes > contentBytes)
    throw damaged(`their declared length is ${bytes}, in a snapshot of ${contentBytes} bytes`);
  const tables = new Map<number, Iterable<Row>>();
  let left = bytes - VERSIONS_PREFIX_BYTES;
  const take = async (length: number): Promise<Buffer> => {
    const taken = length > left ? null : await reader.take(length);
    if (taken === null) throw cutOff();
    left -= length;
    return taken;
  };
  for (let previous = 0; left > 0;) {
    const tableHead = await take(TABLE_HEAD_BYTES);
    const number = tableHead.readUInt8(0);
    const end = left - readIntegerLE(tableHead, 1);
    if (number <= previous || !Number.isSafeInteger(end) || end < 0 || end >= left)
      throw damaged(`table ${number} is out of order or has an invalid length`);
    // The rows stay encoded, because an object for each would take several times the memory of the table itself.
    const encoded = await take(left - end);
    if (reader.slices === undefined) runAtOnce(checkRows(encoded));
    else await reader.slices.run(checkRows(encoded));
    tables.set(number, { [Symbol.iterator]: () => rowsIn(encoded) });
    previous = number;
  }
  return { versions, tables, bytes };
}

function* sortRows(frozen: Iterable<Row>): Steps<Row[]> {
  const rows: Row[] = [];
  for (const row of frozen) {
    rows.push(row);
    yield;
  }
  return yield* sortInSteps(rows, (a, b) => (a[0] < b[0] ? -1 : 1));
}

/** @throws StorageRefused unless the bytes consist of complete rows. */
function* checkRows(encoded: Buffer): Steps {
  for (let at = 0; at < encoded.length; at = endOfRow(encoded, at)) yield;
}

function* rowsIn(encoded: Buffer): Generator<Row> {
  for (let at = 0; at < encoded.length;) {
    const keyAt = at + ROW_HEAD_BYTES;
    const bytesAt = keyAt + encoded.readUInt16LE(at);
    at = endOfRow(encoded, at);
    yield [encoded.toString('latin1', keyAt, bytesAt), encoded.subarray(bytesAt, at)];
  }
}

function endOfRow(encoded: Buffer, at: number): number {
  if (at + ROW_HEAD_BYTES > encoded.length) throw cutOff();
  const end = at + ROW_HEAD_BYTES + encoded.readUInt16LE(at) + encoded.readUInt32LE(at + 2);
  if (end > encoded.length) throw cutOff();
  return end;
}

function cutOff(): StorageRefused {
  return damaged('they end in the middle of a table');
}

const damaged = (detail: string): StorageRefused =>
  damagedHead(`the library tables at the start of the snapshot are damaged: ${detail}`);

export function damagedHead(problem: string): StorageRefused {
  const remedy =
    'If the other members have a leader, move the directory aside so that the replica recovers from them.';
  return new StorageRefused('damaged', `${problem}. ${remedy}`);
}
