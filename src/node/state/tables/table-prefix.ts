import type { ChunkReader } from '../../../common/chunk-reader.ts';
import { readIntegerLE } from '../../../platform/bytes/read-integer.ts';
import { sortInSteps } from '../../../platform/steps.ts';
import { StorageRefused } from '../../../storage/errors.ts';
import {
  type ActiveVersions,
  encodeTablesPrefix,
  FORMAT_MAX,
  parseTablesPrefix,
  VERSIONS_PREFIX_BYTES,
} from '../../../storage/library-format.ts';
import type { Row } from './library-table.ts';

/** The rows of the library tables that follow table 0, by table number. */
export type TableRows = ReadonlyMap<number, Iterable<Row>>;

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
  const filled: { number: number; rows: Row[]; length: number }[] = [];
  for (const [number, frozen] of [...tables].sort(([a], [b]) => a - b)) {
    const rows: Row[] = [];
    let length = 0;
    for (const row of frozen) {
      rows.push(row);
      length += ROW_HEAD_BYTES + row[0].length + row[1].length;
      yield;
    }
    if (length > 0) filled.push({ number, rows: yield* sortInSteps(rows, byKey), length });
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
  const tables = new Map<number, Row[]>();
  let left = bytes - VERSIONS_PREFIX_BYTES;
  const take = async (length: number, lengthMax: number): Promise<Buffer> => {
    const taken = length > lengthMax ? null : await reader.take(length);
    if (taken === null) throw damaged('they end in the middle of a table');
    left -= length;
    return taken;
  };
  for (let previous = 0; left > 0; ) {
    const tableHead = await take(TABLE_HEAD_BYTES, left);
    const number = tableHead.readUInt8(0);
    const end = left - readIntegerLE(tableHead, 1);
    if (number <= previous || !Number.isSafeInteger(end) || end < 0 || end >= left)
      throw damaged(`table ${number} is out of order or has an invalid length`);
    const rows: Row[] = [];
    while (left > end) {
      const rowHead = await take(ROW_HEAD_BYTES, left - end);
      const key = await take(rowHead.readUInt16LE(0), left - end);
      rows.push([key.toString('latin1'), await take(rowHead.readUInt32LE(2), left - end)]);
    }
    tables.set(number, rows);
    previous = number;
  }
  return { versions, tables, bytes };
}

function byKey(a: Row, b: Row): number {
  return a[0] < b[0] ? -1 : 1;
}

function damaged(detail: string): StorageRefused {
  return new StorageRefused(
    'damaged',
    `the library tables at the start of the snapshot are damaged: ${detail}. ` +
      'If the other members have a leader, move the directory aside so that the replica recovers from them.',
  );
}
