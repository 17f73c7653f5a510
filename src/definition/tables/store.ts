import { messageOf } from '../../platform/thrown-value.ts';
import { invalidValue } from '../refusals.ts';
import { finish, hashKey, mix } from './hash.ts';
import { KeyCheck } from './key-check.ts';
import { decodeRow } from './row-reader.ts';
import { type Encoded, encodeRow, hashOf, ROW_BYTES_MAX } from './row-writer.ts';
import { KEY_BYTES_MAX, sortKey } from './sort-key.ts';
import { Tree } from './tree.ts';

/** The functions that give a row its keys. They are the user's code, and may return anything. */
export interface Keys {
  key(row: never): unknown;
  readonly indexes: Readonly<Record<string, (row: never) => unknown>>;
  /** Decodes the part of a row that the indexes need. Default: all of it. */
  readonly indexed?: (row: Encoded) => unknown;
}

/**
 * The steps that take back a handler's writes, when they are called in reverse order. They call no code of
 * the user.
 */
export type Undo = (() => void)[];

/** All that a table holds. Each tree maps sort keys to encoded rows. */
export interface Content {
  readonly rows: Tree;
  readonly indexes: readonly Tree[];
  /**
   * The sum of the rows' hashes, as a signed 32-bit integer. It does not depend on the order of the writes.
   */
  hash: number;
}

/** `key` is empty for `clear`, and `row` is undefined for `delete`. */
export interface Write {
  readonly store: Store;
  readonly key: string;
  readonly row: Encoded | undefined;
}

/** The state that the tables of one database share. */
export interface Shared {
  /** True with `replicate: 'writes'`. Other code may then have written a row, and a replica cannot refuse it. */
  trustsLog: boolean;
  /** Gets every write, while handlers or migrations run on the leader. */
  journal: { push(write: Write): void } | null;
  rowsRead: number;
  /** The first error that an index has thrown in the middle of a write. */
  indexFailure: Error | null;
}

/** An index lists a row from the log under this prefix if it fails for that row. The prefix is beyond all ranges. */
const UNINDEXED = '\x04';
const UNINDEXED_END = '\x05';
/** The memory that a key or a row takes besides its text: the header of a string, its padding, and a place in a leaf. */
const STRING_BYTES = 36;

/** Holds the rows of one table or cell, and keeps its indexes and its hash in step with them. */
export class Store {
  readonly name: string;
  readonly keyCheck: KeyCheck;
  content: Content;
  readonly #keys: Keys;
  readonly #indexNames: readonly string[];
  readonly #shared: Shared;

  constructor(name: string, keys: Keys, shared: Shared) {
    this.#shared = shared;
    this.keyCheck = new KeyCheck((row) => keys.key(row));
    this.name = name;
    this.#keys = keys;
    this.#indexNames = Object.keys(keys.indexes);
    this.content = this.#empty();
  }

  get size(): number {
    return this.content.rows.size;
  }

  get isInternal(): boolean {
    return this.name.startsWith('#');
  }

  /** An estimate. The indexes share the strings of the rows. */
  get memoryBytes(): number {
    const { rows, indexes } = this.content;
    let bytes = rows.keyBytes + rows.valueBytes + 2 * STRING_BYTES * rows.size;
    for (const index of indexes) bytes += index.keyBytes + STRING_BYTES * index.size;
    return bytes;
  }

  get failedIndexes(): string[] {
    return this.#indexNames.filter((_, at) => hasUnindexedRow(this.content.indexes[at] as Tree));
  }

  /** Returns a copy that later writes do not affect, in a time that does not depend on the number of rows. */
  freeze(): Content {
    const { rows, indexes, hash } = this.content;
    return { rows: rows.clone(), indexes: indexes.map((index) => index.clone()), hash };
  }

  /** @throws CommandRefused if `key` is not a key. */
  sortKeyOf(key: unknown, what = 'key'): string {
    const text = sortKey(key);
    if (text !== null && (text !== '' || what !== 'key')) return text;
    throw invalidValue(`${this.name}.${what}`, 'must be a string, a number or a list of those');
  }

  get(key: unknown): unknown {
    const row = this.content.rows.get(this.sortKeyOf(key));
    this.#shared.rowsRead += 1;
    return row === undefined ? undefined : decodeRow(row);
  }

  /** Returns the tree of an index, or that of the rows. */
  treeOf(index: string | undefined): Tree {
    const { rows, indexes } = this.content;
    const tree = index === undefined ? rows : indexes[this.#indexNames.indexOf(index)];
    // This is no refusal, because other replicas may run code that has the index.
    if (tree === undefined) throw new TypeError(`the table ${this.name} has no index ${String(index)}`);
    // A list would silently lack that row.
    if (this.#shared.trustsLog && tree !== rows && !this.isInternal && hasUnindexedRow(tree))
      throw new TypeError(
        `the index ${this.name}.${index} cannot be read, because it fails for a stored row`,
      );
    return tree;
  }

  /**
   * Stores a row. Nothing has changed if this throws a refusal, so a handler may catch one.
   *
   * @param row - A result of `asData` or of decoding. Its key is then the one that a restore computes.
   * @throws CommandRefused if the row or its key is too large, or its key is invalid.
   */
  put(row: unknown, undo: Undo | null): void {
    const encoded = encodeRow(row);
    if (encoded === null)
      throw invalidValue(this.name, `cannot store more than ${ROW_BYTES_MAX} bytes in one row`);
    const key = this.sortKeyOf(this.#keys.key(row as never));
    if (key.length > KEY_BYTES_MAX)
      throw invalidValue(`${this.name}.key`, `has more than ${KEY_BYTES_MAX} bytes`);
    this.write(key, encoded, undo);
  }

  delete(key: unknown, undo: Undo | null): boolean {
    return this.write(this.sortKeyOf(key), undefined, undo);
  }

  clear(undo: Undo | null): void {
    const before = this.content;
    this.content = this.#empty();
    undo?.push(() => {
      this.content = before;
    });
    this.#shared.journal?.push({ store: this, key: '', row: undefined });
  }

  #empty(): Content {
    return { rows: new Tree(), indexes: this.#indexNames.map(() => new Tree()), hash: 0 };
  }

  /** Stores or deletes a row under a sort key, and returns whether that key had a row. */
  write(key: string, encoded: Encoded | undefined, undo: Undo | null): boolean {
    const { content } = this;
    const { rows, indexes, hash } = content;
    const before = rows.swap(key, encoded);
    if (before === encoded) return before !== undefined;
    const keyHash = hashKey(key);
    content.hash = (hash - hashRow(keyHash, before) + hashRow(keyHash, encoded)) | 0;
    undo?.push(() => {
      rows.swap(key, before);
      content.hash = hash;
    });
    this.#shared.journal?.push({ store: this, key, row: encoded });
    if (indexes.length > 0) this.#reindex(key, before, encoded, undo);
    return before !== undefined;
  }

  /** The functions of the indexes get the same decoded row when it is added and when it is removed. */
  #reindex(key: string, before: Encoded | undefined, encoded: Encoded | undefined, undo: Undo | null): void {
    const { indexed = decodeRow } = this.#keys;
    const [oldRow, row] = [before && indexed(before), encoded && indexed(encoded)];
    const { trustsLog, journal } = this.#shared;
    const isLogged = trustsLog && journal === null;
    for (const [at, tree] of this.content.indexes.entries()) {
      const name = this.#indexNames[at] as string;
      const from = oldRow === undefined ? null : this.#indexKey(name, oldRow, key, trustsLog);
      const to = row === undefined ? null : this.#indexKey(name, row, key, isLogged);
      if (from !== null && from !== to && swap(tree, from, undefined, undo) === undefined)
        this.#onSecondKey(name, tree, isLogged);
      if (to !== null) swap(tree, to, encoded, undo);
    }
  }

  /** The row's earlier entry cannot be found, so the index stays unreadable until a restart builds it again. */
  #onSecondKey(name: string, tree: Tree, isLogged: boolean): void {
    if (isLogged) tree.swap(UNINDEXED, '');
    else this.#failIndex(name, 'gave one row two keys. It may depend only on the row');
  }

  /**
   * An index needs no version, so one replica may have it while another does not. It must therefore never
   * cause a refusal: its keys have no limit, and a row without a valid one is left out.
   */
  #indexKey(name: string, row: unknown, rowKey: string, isLogged: boolean): string | null {
    let key: unknown;
    try {
      key = this.#keys.indexes[name]?.(row as never);
    } catch (cause) {
      if (isLogged) return UNINDEXED + rowKey;
      const remedy = 'Make it return undefined for such a row, which may be from before a migration';
      this.#failIndex(name, `threw: ${messageOf(cause)}. ${remedy}`, { cause });
    }
    const text = sortKey(key, rowKey);
    if (text === null && key) warnOfInvalidKey(`${this.name}.${name}`, key);
    return text;
  }

  #failIndex(name: string, problem: string, options?: ErrorOptions): never {
    const error = new Error(`the index ${this.name}.${name} ${problem}`, options);
    this.#shared.indexFailure ??= error;
    throw error;
  }
}

const warnedIndexes = new Set<string>();

/**
 * A falsy part causes no warning, because an index such as `row.isOpen && row.id` means to leave rows out.
 */
function warnOfInvalidKey(index: string, key: unknown): void {
  const parts: readonly unknown[] = Array.isArray(key) ? key : [key];
  const isInvalid = parts.some((part) => part && typeof part !== 'string' && typeof part !== 'number');
  if (!isInvalid || warnedIndexes.has(index)) return;
  warnedIndexes.add(index);
  process.emitWarning(
    `the index ${index} leaves out a row, because its key is not a string, a number or a list of those. ` +
      'Convert a date or a boolean with Number()',
    { type: 'KontikiWarning', code: 'KONTIKI_INDEX_KEY_INVALID' },
  );
}

function hasUnindexedRow(index: Tree): boolean {
  return index.values(UNINDEXED, UNINDEXED_END).next().done !== true;
}

function hashRow(keyHash: number, row: Encoded | undefined): number {
  return row === undefined ? 0 : finish(mix(keyHash, hashOf(row)));
}

function swap(tree: Tree, key: string, value: Encoded | undefined, undo: Undo | null): Encoded | undefined {
  const before = tree.swap(key, value);
  undo?.push(() => tree.swap(key, before));
  return before;
}
