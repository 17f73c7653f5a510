// The writes of a handler or migration, as the log holds them. Each is three texts of one byte per character:
//
//     the name of the table, or nothing if it is that of the previous write
//     the sort key, or nothing for `clear`
//     the encoded row with its hash, or nothing for `delete`
//
// A text follows its length, which takes one byte, or 255 and four more in little-endian order. A write carries its
// key, so a replica needs neither the table's declaration nor its key function.
import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import type { Database } from '../../tables/database.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import type { Store, Write } from '../../tables/store.ts';

const LONG = 255;

/** Leaves out the writes that a later one has replaced, such as those of a counter in a loop. */
export function encodeWrites(writes: readonly Write[]): Buffer {
  const texts: string[] = [];
  let previous: Store | null = null;
  for (const { store, key, row } of writes) {
    // Most commands write one row and its idempotency record, and need no search.
    if (writes.length > 2 && key !== '' && store.content.rows.get(key) !== row) continue;
    texts.push(store === previous ? '' : store.name, key, row ?? '');
    previous = store;
  }
  let size = 0;
  for (const { length } of texts) size += length + (length < LONG ? 1 : 5);
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const text of texts) {
    bytes[at++] = Math.min(text.length, LONG);
    if (text.length >= LONG) at = bytes.writeUInt32LE(text.length, at);
    if (text !== '') at += bytes.write(text, at, 'latin1');
  }
  return bytes;
}

/** Returns a promise only if the writes do not fit into the current slice. */
export function applyWrites(database: Database, encoded: Uint8Array): Promise<void> | undefined {
  return new WriteApplier(database, bufferOf(encoded)).apply();
}

/** Yields the writes without applying them. `key` is empty for `clear`, and `row` is empty for `delete`. */
export function* writesIn(
  encoded: Uint8Array,
): Generator<{ readonly table: string; readonly key: string; readonly row: Encoded }> {
  let table = '';
  for (const texts = new TextReader(bufferOf(encoded)); !texts.isAtEnd;) {
    table = texts.next() || table;
    yield { table, key: texts.next(), row: texts.next() };
  }
}

/** The entry of an ordinary command has fewer writes than this, and so is applied at once. */
const WRITES_PER_STEP = 16;

class WriteApplier {
  readonly #database: Database;
  readonly #texts: TextReader;
  #store: Store | null = null;

  constructor(database: Database, bytes: Buffer) {
    this.#database = database;
    this.#texts = new TextReader(bytes);
  }

  apply(): Promise<void> | undefined {
    for (let count = 1; !this.#texts.isAtEnd; count += 1) {
      this.#applyNext();
      const pause = count % WRITES_PER_STEP === 0 ? this.#database.pause() : undefined;
      if (pause !== undefined) return pause.then(() => this.apply());
    }
  }

  #applyNext(): void {
    const name = this.#texts.next();
    const key = this.#texts.next();
    const row = this.#texts.next();
    if (name !== '' || this.#store === null) this.#store = this.#database.storeOrUndeclared(name);
    if (key === '') this.#store.clear(null);
    else this.#store.write(key, row === '' ? undefined : row, null);
  }
}

class TextReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  next(): string {
    const bytes = this.#bytes;
    const isLong = bytes[this.#at] === LONG;
    const length = isLong ? bytes.readUInt32LE(this.#at + 1) : bytes.readUInt8(this.#at);
    this.#at += length + (isLong ? 5 : 1);
    return length === 0 ? '' : bytes.toString('latin1', this.#at - length, this.#at);
  }
}
