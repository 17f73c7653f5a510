import { Cursor, maskedCrc } from './encodings.ts';

/** A table that belongs to the database. Its keys are internal ones, which end with a type and a sequence number. */
export interface LiveTable {
  readonly number: number;
  readonly size: number;
  readonly firstKey: Buffer;
  readonly lastKey: Buffer;
}

const PAGE_BYTES = 32 * 1024;
/** A fragment of a record starts with its checksum (4 bytes), its length (2) and its type (1). */
const HEADER_BYTES = 7;
const Fragment = { whole: 1, last: 4 } as const;
const Tag = { comparator: 1, compactionPointer: 5, deletedTable: 6, newTable: 7 } as const;
const COUNTER_TAGS = [2, 3, 4, 9];

/** Replays a LevelDB manifest. Returns no tables if it has an unknown field, as that of RocksDB does. */
export function liveTables(manifest: Buffer): LiveTable[] {
  const tables = new Map<number, LiveTable>();
  for (const record of recordsOf(manifest)) {
    for (const edit = new Cursor(record); edit.hasMore;) if (!applyField(edit, tables)) return [];
  }
  return [...tables.values()];
}

/** An edit lists its deletions first, so a table that moves to another level stays. */
function applyField(edit: Cursor, tables: Map<number, LiveTable>): boolean {
  const tag = edit.varint();
  // Every field continues with a number: a length, a level or the value of a counter.
  const first = edit.varint();
  if (tag === Tag.comparator) edit.take(first);
  else if (tag === Tag.compactionPointer) edit.take();
  else if (tag === Tag.deletedTable) tables.delete(edit.varint());
  else if (tag === Tag.newTable) {
    const number = edit.varint();
    tables.set(number, { number, size: edit.varint(), firstKey: edit.take(), lastKey: edit.take() });
  } else return COUNTER_TAGS.includes(tag);
  return true;
}

/** Stops at the first invalid fragment. LevelDB ignores it too if a crash has cut it short, and otherwise refuses to open. */
function* recordsOf(manifest: Buffer): Generator<Buffer> {
  const fragments: Buffer[] = [];
  for (let at = 0; at + HEADER_BYTES <= manifest.length;) {
    const end = at + HEADER_BYTES + manifest.readUInt16LE(at + 4);
    const typed = manifest.subarray(at + HEADER_BYTES - 1, end);
    if (maskedCrc(typed) !== manifest.readUInt32LE(at)) return;
    fragments.push(typed.subarray(1));
    if (typed[0] === Fragment.whole || typed[0] === Fragment.last) yield Buffer.concat(fragments.splice(0));
    const left = PAGE_BYTES - (end % PAGE_BYTES);
    at = left < HEADER_BYTES ? end + left : end;
  }
}
