import type { AbstractSnapshot } from 'abstract-level';
import { blameValue, refuseIfBlamed } from '../common/apply-outcome.ts';
import { ValueRefused } from '../common/errors.ts';
import { bufferOf } from '../platform/bytes/buffer-of.ts';
import { ownCopy } from '../platform/bytes/own-copy.ts';
import { sizes } from '../platform/sizes.ts';
import { codeOf, isError } from '../platform/thrown-value.ts';
import type { CheckedDatabase } from './checked-database.ts';
import type { KeySpan } from './layout.ts';
import type { Overlay } from './level-store.ts';

/** Selects keys in the byte order of their encoded form. All given bounds apply. In a query, one that is `undefined` is refused. */
export interface LevelRange<Key> {
  readonly gt?: Key | undefined;
  readonly gte?: Key | undefined;
  readonly lt?: Key | undefined;
  readonly lte?: Key | undefined;
  readonly reverse?: boolean | undefined;
  /** The most entries to return. Default, or if negative: no limit. */
  readonly limit?: number | undefined;
}

/** Reads one consistent state. It is valid only until the function that received it has settled. */
export interface LevelReader<Key, Value> {
  /** Returns undefined if the key does not exist. */
  get(key: Key): Promise<Value | undefined>;
  /** Iterates over the range as it is now. Later puts and deletions do not affect the iterator. */
  iterator(range?: LevelRange<Key>): AsyncIterable<[Key, Value]>;
}

/** The changes of one command. Its reads see them at once, and they are dropped if the command throws. */
export interface LevelTransaction<Key, Value> extends LevelReader<Key, Value> {
  put(key: Key, value: Value): void;
  del(key: Key): void;
}

/** The members of a Level encoding that are used here. */
interface Encoding<T> {
  readonly format: string;
  encode(value: T): unknown;
  decode(encoded: unknown): T;
}

/** The state that a transaction starts from. */
export interface Base {
  readonly database: CheckedDatabase;
  readonly data: KeySpan;
  readonly uncommitted?: Overlay;
  readonly snapshot?: AbstractSnapshot | undefined;
}

/** A key, with one character per byte, and its value. Null marks a deletion. */
type Pair = readonly [key: string, value: Buffer | null];

const READ_ROWS_MAX = 1024;

export class Transaction<Key, Value> implements LevelTransaction<Key, Value> {
  readonly #base: Base;
  readonly #keys: Encoding<Key>;
  readonly #values: Encoding<Value>;
  readonly #writes: Overlay = new Map();
  readonly #closers = new Set<() => Promise<void>>();
  #failure: { readonly error: unknown } | null = null;
  #hasEnded = false;

  constructor(base: Base) {
    this.#base = base;
    this.#keys = base.database.level.keyEncoding() as Encoding<Key>;
    this.#values = base.database.level.valueEncoding() as Encoding<Value>;
  }

  /** Runs `work`, and keeps its writes if it succeeds. */
  async run<T>(work: (transaction: this) => T | Promise<T>): Promise<T> {
    let result: T;
    try {
      result = await work(this);
    } catch (error) {
      await this.#end();
      refuseIfBlamed(error);
      throw error;
    }
    await this.#end();
    for (const [key, value] of this.#writes) this.#base.uncommitted?.set(key, value);
    return result;
  }

  async get(key: Key): Promise<Value | undefined> {
    this.#requireRunning();
    const { database, uncommitted, snapshot } = this.#base;
    const name = this.#nameOf(key);
    let value = this.#writes.has(name) ? this.#writes.get(name) : uncommitted?.get(name);
    if (value === undefined) value = await database.get(this.#storedKey(name), snapshot).catch(this.#fail);
    return value === undefined || value === null ? undefined : decode(this.#values, value);
  }

  iterator(range: LevelRange<Key> = {}): AsyncIterable<[Key, Value]> {
    this.#requireRunning();
    if (range === null) throw blameValue(new TypeError('a range cannot be null'));
    // The log may hold commands with such a bound, which must replay as they first did.
    if (this.#base.uncommitted === undefined) checkBounds(range);
    const { reverse = false, limit = -1 } = range;
    const { from, to } = this.#boundsOf(range);
    const changed = new Map<string, Buffer | null>();
    for (const overlay of [this.#base.uncommitted ?? [], this.#writes])
      for (const [name, value] of overlay)
        if (name >= from && (to === null || name < to)) changed.set(name, value);
    const sorted = [...changed].sort(([a], [b]) => (a < b !== reverse ? -1 : 1));
    return this.#decoded(
      merge(this.#stored(from, to, reverse), sorted, reverse),
      blaming(() => limit < 0) ? Infinity : limit,
    );
  }

  put(key: Key, value: Value): void {
    this.#requireWritable();
    this.#writes.set(this.#nameOf(key), Buffer.from(encode(this.#values, value, 'value')));
  }

  del(key: Key): void {
    this.#requireWritable();
    this.#writes.set(this.#nameOf(key), null);
  }

  /** Rethrows the error of a failed read, even if `work` caught it: the other replicas did not see that error. */
  async #end(): Promise<void> {
    this.#hasEnded = true;
    for (const close of this.#closers) await close();
    if (this.#failure !== null) throw this.#failure.error;
  }

  readonly #fail = (error: unknown): never => {
    this.#failure ??= { error };
    throw error;
  };

  async *#decoded(pairs: AsyncIterable<Pair>, limit: number): AsyncGenerator<[Key, Value]> {
    let left = limit;
    if (left < 1) return;
    for await (const [name, value] of pairs) {
      if (value === null) continue;
      yield [decode(this.#keys, Buffer.from(name, 'latin1')), decode(this.#values, value)];
      this.#requireRunning();
      left = blaming(() => left - 1);
      if (left < 1) return;
    }
  }

  async *#stored(from: string, to: string | null, reverse: boolean): AsyncGenerator<Pair> {
    this.#requireRunning();
    if (to !== null && from >= to) return;
    const { database, data, snapshot } = this.#base;
    const lt = to === null ? data.lt : this.#storedKey(to);
    const scan = database.scan({ gte: this.#storedKey(from), lt, reverse, snapshot });
    this.#closers.add(scan.close);
    try {
      for (let count = sizes.firstScanRows; ; count = Math.min(2 * count, READ_ROWS_MAX)) {
        const rows = await scan.next(count).catch(this.#fail);
        if (rows.length === 0) return;
        for (const [key, value] of rows) yield [key.toString('latin1', data.gte.length), value];
      }
    } finally {
      this.#closers.delete(scan.close);
      await scan.close();
    }
  }

  /** Converts a range to the names from `from` (inclusive) to `to` (exclusive, or null for no bound). */
  #boundsOf({ gt, gte, lt, lte }: LevelRange<Key>): { from: string; to: string | null } {
    const at = (key?: Key): string[] => (key === undefined ? [] : [this.#nameOf(key)]);
    const after = (key?: Key): string[] => at(key).map((name) => `${name}\0`);
    return {
      from: [...at(gte), ...after(gt)].sort().at(-1) ?? '',
      to: [...at(lt), ...after(lte)].sort()[0] ?? null,
    };
  }

  #nameOf(key: Key): string {
    return encode(this.#keys, key, 'key').toString('latin1');
  }

  #storedKey(name: string): Buffer {
    return Buffer.concat([this.#base.data.gte, Buffer.from(name, 'latin1')]);
  }

  #requireRunning(): void {
    if (this.#hasEnded)
      throw new Error('the database was used after the function that received it had ended');
  }

  #requireWritable(): void {
    this.#requireRunning();
    if (this.#base.uncommitted === undefined) throw new TypeError('a query cannot change the database');
  }
}

/** Merges two sequences that are sorted in the same direction. A change replaces the stored pair with its key. */
async function* merge(
  stored: AsyncIterable<Pair>,
  changes: readonly Pair[],
  reverse: boolean,
): AsyncGenerator<Pair> {
  let at = 0;
  for await (const pair of stored) {
    let isReplaced = false;
    for (let change = changes[at]; change !== undefined && !isReplaced; change = changes[at]) {
      isReplaced = change[0] === pair[0];
      if (!isReplaced && change[0] < pair[0] === reverse) break;
      at += 1;
      yield change;
    }
    if (!isReplaced) yield pair;
  }
  yield* changes.slice(at);
}

function encode<T>(encoding: Encoding<T>, value: T, what: string): Buffer {
  return blaming(() => {
    if (value === undefined || value === null) throw new TypeError(`a ${what} cannot be ${value}`);
    const encoded = encoding.encode(value);
    return typeof encoded === 'string' ? Buffer.from(encoded) : bufferOf(encoded as Uint8Array);
  });
}

function checkBounds(range: LevelRange<unknown>): void {
  for (const bound of ['gt', 'gte', 'lt', 'lte'] as const)
    if (bound in Object(range) && range[bound] === undefined)
      throw blameValue(
        new TypeError(
          `${bound} is undefined, so it would exclude no key. If the bound is optional, leave it out`,
        ),
      );
}

/**
 * Converts an argument that may come from a command, and blames it for the errors that mean a wrong type or range.
 * That excludes other `RangeError`s, with which JavaScript reports a lack of stack or memory.
 */
function blaming<T>(convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    if (!isError(error)) throw error;
    const isInvalid =
      error.name === 'TypeError' || error instanceof ValueRefused || codeOf(error) === 'ERR_OUT_OF_RANGE';
    throw isInvalid ? blameValue(error) : error;
  }
}

/** Decodes a copy, so that the caller cannot change an uncommitted value through the result. */
function decode<T>(encoding: Encoding<T>, bytes: Buffer): T {
  return encoding.decode(encoding.format === 'utf8' ? bytes.toString() : ownCopy(bytes));
}
