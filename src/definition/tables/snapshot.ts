// The snapshot of a defined state machine is a list of items (common/items/items.ts), so `decodeItems` can
// read it:
//
//     ['kontiki.tables', 1]
//     for each table that has rows, in the order of the names: [name, number of rows, hash], and its rows in key order
//
// A cell's row is a list of its value. Keys and indexes are not stored: a restore computes them, and so
// builds a new index. The hash covers the keys, and shows if the code would give a row another one.
//
// With `replicate: 'writes'` the format is 2, and each row follows its sort key, as a string with one character for each
// byte. A restore trusts those keys, so it needs neither the declaration of a table nor the key function that wrote it.
import { FRAME_BYTES, forEachItem, ItemChunks, itemsHeader } from '../../common/items/items.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { Database } from './database.ts';
import { decodeRow } from './row-reader.ts';
import { type Encoded, encodeRow, itemOf } from './row-writer.ts';
import { PREFIX_END } from './sort-key.ts';
import type { Content, Store, TableLoader } from './store.ts';

const NAME = 'kontiki.tables';
const FORMAT = 1;
export const KEYED_FORMAT = 2;

/** Takes a time that does not depend on the number of rows. The chunks are made as they are read. */
export function snapshotOf(database: Database): Iterable<Uint8Array> {
  const tables = database
    .filled()
    .map(({ name, content }) => ({ name, rows: content.rows.clone(), hash: content.hash }));
  const { trustsLog } = database.shared;
  return new ItemChunks(() => chunksOf(tables, trustsLog));
}

/** Returns text that is equal for equal states, in a time that does not depend on the number of rows. */
export function digestOf(database: Database): string {
  const tables = database.filled().map(({ name, size, content }) => `${name} ${size} ${content.hash}`);
  return [`${NAME} ${FORMAT}`, ...tables].join('\n');
}

type FrozenTable = Pick<Content, 'rows' | 'hash'> & { readonly name: string };

function* chunksOf(tables: readonly FrozenTable[], isKeyed: boolean): Generator<Uint8Array> {
  yield itemsHeader(tables.reduce((count, { rows }) => count + 1 + rows.size * (isKeyed ? 2 : 1), 1));
  let frame = itemOf(encodeRow([NAME, isKeyed ? KEYED_FORMAT : FORMAT]) as Encoded);
  for (const { name, rows, hash } of tables) {
    frame += itemOf(encodeRow([name, rows.size, hash]) as Encoded);
    const keys = rows.keys();
    for (const row of rows.values('', PREFIX_END)) {
      if (frame.length >= FRAME_BYTES) {
        yield bytesOf(frame);
        frame = '';
      }
      if (isKeyed) frame += itemOf(encodeRow(keys.next().value) as Encoded);
      frame += itemOf(row);
    }
  }
  yield bytesOf(frame);
}

function bytesOf(frame: string): Uint8Array {
  const bytes = Buffer.allocUnsafe(4 + frame.length);
  bytes.write(frame, bytes.writeUInt32BE(frame.length), 'latin1');
  return bytes;
}

/**
 * Replaces all rows, in slices. The old ones are dropped first, so that the heap never holds both. A node
 * reads nothing from a state whose restore has not completed.
 */
export async function restore(database: Database, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for (const store of database.filled()) store.clear(null);
  let table = null as RestoredTable | null;
  let isEmpty = true;
  await forEachItem(chunks, (item) => {
    if (isEmpty) database.shared.trustsLog = checkFormat(item) === KEYED_FORMAT;
    else if (table === null || table.isComplete) table = new RestoredTable(database, item);
    else table.add(item);
    isEmpty = false;
    return table?.isComplete ? table.fillIndexes() : database.pause();
  });
  if (isEmpty) checkFormat(null);
  table?.checkComplete();
}

export function checkFormat(item: unknown): number {
  if (!Array.isArray(item) || item[0] !== NAME)
    throw new Error('the snapshot was not written by a state machine from defineStateMachine');
  if (item[1] !== FORMAT && item[1] !== KEYED_FORMAT)
    throw new Error(
      `the snapshot has format ${item[1]} of defineStateMachine, and this Kontiki reads formats up to ${KEYED_FORMAT}`,
    );
  return item[1];
}

class RestoredTable {
  readonly #database: Database;
  readonly #store: Store;
  readonly #loader: TableLoader;
  readonly #hash: number;
  readonly #isKeyed: boolean;
  /** The sort key of the next row, if it has been read. */
  #key: string | null = null;
  #left: number;

  constructor(database: Database, item: unknown) {
    const [name, size, hash] = item as [string, number, number];
    this.#isKeyed = database.shared.trustsLog;
    const store = this.#isKeyed ? database.storeOrUndeclared(name) : database.store(name);
    if (store === undefined)
      throw new Error(
        `the snapshot has rows of the table ${name}, which this code lacks. Declare the table until a version has cleared it`,
      );
    this.#database = database;
    this.#store = store;
    this.#loader = store.loader();
    this.#left = size;
    this.#hash = hash;
  }

  get isComplete(): boolean {
    return this.#left === 0;
  }

  /** Call it at the end of the snapshot. `add` compares the hash only at the last row, so it cannot notice missing rows. */
  checkComplete(): void {
    if (!this.isComplete)
      throw new Error(`the snapshot ends before the table ${this.#store.name} is complete`);
  }

  add(item: unknown): void {
    if (!this.#isKeyed) this.#addComputingKey(item);
    else if (this.#key === null) this.#key = item as string;
    else this.#addUnder(this.#key, item);
  }

  async fillIndexes(): Promise<void> {
    for (const _ of this.#loader.fillIndexes()) {
      const pause = this.#database.pause();
      if (pause !== undefined) await pause;
    }
    await this.#database.pause();
  }

  #addUnder(key: string, row: unknown): void {
    const store = this.#store;
    this.#loader.add(key, encodeRow(row) as Encoded, row);
    this.#key = null;
    this.#left -= 1;
    if (this.isComplete && store.content.hash !== this.#hash)
      throw new Error(`the rows of the table ${store.name} do not have their stored hash`);
  }

  #addComputingKey(row: unknown): void {
    const store = this.#store;
    try {
      const encoded = store.encode(row);
      // The key function may change its row, as by sorting a list.
      this.#loader.add(
        store.keyOf(row),
        encoded,
        store.content.indexes.length > 0 ? decodeRow(encoded) : row,
      );
    } catch (cause) {
      throw new Error(`the table ${store.name} cannot take one of its stored rows: ${messageOf(cause)}`, {
        cause,
      });
    }
    this.#left -= 1;
    if (this.isComplete && store.content.hash !== this.#hash)
      throw new Error(
        `the table ${store.name} gives its stored rows other keys than before. Keep its key, and migrate the rows to a new table`,
      );
  }
}
