// The functions with which a definition declares its state, and the types through which handlers see it.
import { CommandRefused, InvalidOptions } from '../../common/errors.ts';
import type { StreamOptions } from '../../node/base/timed-hooks.ts';
import { copyData } from '../base/data.ts';

/** Numbers sort before strings, strings by their UTF-8 bytes, and lists part by part. */
export type Key = string | number | readonly [string | number, ...(string | number)[]];

/** The leading parts of a key, as a list. */
type Prefix<Of> = Of extends readonly [...infer Head, unknown]
  ? Readonly<Of> | Prefix<Head>
  : Of extends string | number
    ? readonly [Of]
    : never;

/** Selects rows by their keys, or by their keys in an index. All given conditions must hold. For no bound, leave it out: `undefined` is an error. */
export interface TableRange<Of> {
  /** The leading parts of the key. It matches whole parts, and not the beginning of a string. */
  readonly prefix?: Prefix<Of>;
  /** The lowest key, inclusive. */
  readonly from?: Of | Prefix<Of>;
  /** The end of the range, exclusive. */
  readonly to?: Of | Prefix<Of>;
  /** If true, the rows come in descending order. */
  readonly reverse?: boolean | undefined;
  /** The most rows to return. Default: all. */
  readonly limit?: number | undefined;
}

interface PageRange<Of> extends TableRange<Of> {
  /** The most rows in the page, at least 1. */
  readonly limit: number;
  /** The `cursor` of the previous page. Without one, the page is the first. */
  readonly cursor?: string | null | undefined;
}

/**
 * Makes a bound that may be undefined a type error, also without `exactOptionalPropertyTypes`. `Given` is the type of the argument.
 * The second alternative is always `never`, and lets the compiler infer that type without accepting a misspelled field.
 */
type WithoutUndefinedBounds<Range, Given> =
  | (Range & { readonly [Field in keyof Given as Field & ('prefix' | 'from' | 'to')]: NonNullable<unknown> })
  | ([Given] extends [never] ? Given : never);

/** A table as a query sees it. Every row that it returns is a copy. */
export interface ReadonlyTable<Row, RowKey, IndexKeys> {
  /** The number of rows. */
  readonly size: number;
  /** Returns the row with this key, or undefined if there is none. A change to it takes effect only through `put`. */
  get(key: RowKey): Row | undefined;
  /**
   * Returns rows in the order of their keys. It decodes them all in one go, and fails its call as `too-large` if they weigh more than
   * `requestWeightMax`. So give a large table a `limit`, or use `scan`.
   */
  list<Given = unknown>(
    range?: WithoutUndefinedBounds<TableRange<RowKey> & { readonly index?: undefined }, Given>,
  ): Row[];
  /** Returns rows in the order of an index, and then of their own keys. */
  list<Name extends keyof IndexKeys, Given = unknown>(
    range: WithoutUndefinedBounds<{ readonly index: Name } & TableRange<IndexKeys[Name]>, Given>,
  ): Row[];
  /**
   * Yields the rows that `list` would return now, one at a time, so their number has no limit unless the handler keeps them. The loop
   * may change the table, and does not see those changes. The iterator works only while its handler runs.
   */
  scan<Given = unknown>(
    range?: WithoutUndefinedBounds<TableRange<RowKey> & { readonly index?: undefined }, Given>,
  ): IteratorObject<Row, undefined>;
  scan<Name extends keyof IndexKeys, Given = unknown>(
    range: WithoutUndefinedBounds<{ readonly index: Name } & TableRange<IndexKeys[Name]>, Given>,
  ): IteratorObject<Row, undefined>;
  /**
   * Returns the next `limit` rows of a range. The cursor is safe in a URL, and null on the last page. It stays valid on every
   * member, also after its row has been deleted. It is encrypted, except with `replicate: 'commands'`.
   *
   * @throws CommandRefused if the cursor is malformed, or belongs to another table or index.
   */
  page<Given = unknown>(
    range: WithoutUndefinedBounds<PageRange<RowKey> & { readonly index?: undefined }, Given>,
  ): { rows: Row[]; cursor: string | null };
  page<Name extends keyof IndexKeys, Given = unknown>(
    range: WithoutUndefinedBounds<{ readonly index: Name } & PageRange<IndexKeys[Name]>, Given>,
  ): { rows: Row[]; cursor: string | null };
  /** Returns the number of rows that `list` would, without decoding any. */
  count<Given = unknown>(
    range?: WithoutUndefinedBounds<TableRange<RowKey> & { readonly index?: undefined }, Given>,
  ): number;
  count<Name extends keyof IndexKeys, Given = unknown>(
    range: WithoutUndefinedBounds<{ readonly index: Name } & TableRange<IndexKeys[Name]>, Given>,
  ): number;
}

/** A table as a command, timer or migration sees it. */
export interface Table<Row, RowKey, IndexKeys> extends ReadonlyTable<Row, RowKey, IndexKeys> {
  /**
   * Stores a copy of the row, in place of any row with the same key, and returns `row`.
   *
   * @throws CommandRefused if the row is not data or exceeds 1 MiB, if its key is invalid or exceeds 1,024 bytes, or if
   *   another row has its key in a unique index. The table is then unchanged.
   */
  put(row: Row): Row;
  /** Returns whether there was such a row. */
  delete(key: RowKey): boolean;
  /** Deletes all rows, in constant time. */
  clear(): void;
}

/** A single value. `get` returns a copy. */
export interface Cell<Value> {
  get(): Value;
  /** Stores a copy of the value, and returns `value`. */
  set(value: Value): Value;
  /** Returns the cell to its initial value. */
  clear(): void;
}

/** The result of `table`. */
export interface TableDeclaration<Row, RowKey, IndexKeys> {
  readonly kind: 'table';
  key(row: Row): RowKey;
  readonly indexes: { readonly [Name in keyof IndexKeys]: (row: Row) => IndexKeys[Name] | null | undefined };
}

/** The result of `cell`. */
export interface CellDeclaration<Value> {
  readonly kind: 'cell';
  readonly initial: Value;
}

export type Declaration =
  TableDeclaration<never, unknown, Record<string, unknown>> | CellDeclaration<unknown>;

/** The functions that give a row its keys. They are the user's code, and may return anything. */
export interface DeclaredKeys {
  key(row: never): unknown;
  readonly indexes: Readonly<Record<string, (row: never) => unknown>>;
  /** A field that none of these functions reads, such as the payload of a task. A write does not decode it. */
  readonly unread?: string;
}

/** The result of `stream`. */
export interface StreamDeclaration<Event> {
  readonly kind: 'stream';
  readonly options: StreamOptions;
  /** Carries the type of the events. It is never set. */
  readonly event?: Event;
}

/** Replaces each part of a type that is not data with `never`. */
type Data<Value> = unknown extends Value
  ? Value
  : Value extends string | number | boolean | bigint | null | undefined | Date | Uint8Array
    ? Value
    : Value extends ((...parameters: never[]) => unknown) | symbol
      ? never
      : Value extends readonly (infer Item)[]
        ? readonly Data<Item>[]
        : { [Field in keyof Value]: Data<Value[Field]> };

type OnlyData<Value> = [Value] extends [Data<Value>]
  ? unknown
  : 'expected plain objects, arrays, primitives, dates and bytes';

/**
 * An alternative to a key function that exists only so that the compiler prints it. It is `never` for a function that
 * returns a key, so the type of such a parameter stays callable.
 */
type KeyAdvice<Returned> = Returned extends Key
  ? never
  : PartAdvice<Returned extends readonly [unknown, ...unknown[]] ? Returned[number] : Returned>;

type PartAdvice<Part> = Part extends Date | boolean
  ? 'a key holds strings and numbers: write Number(value) for a date or a boolean'
  : Part extends null | undefined
    ? 'no part of a key is optional: give it a default with ??, or let an index return null for such a row'
    : Part extends readonly unknown[]
      ? 'a row has one key, and not one for each item of a list: put the items, such as tags, in a table of their own'
      : never;

/** An index may return no key. An optional date has its own advice, because `Number(null)` would index it as 1970. */
type IndexAdvice<Returned> = [Extract<Returned, null | undefined>] extends [never]
  ? KeyAdvice<Returned>
  : Returned extends Date
    ? 'a key holds strings and numbers: write value?.getTime() for an optional date'
    : KeyAdvice<NonNullable<Returned>>;

/**
 * Is always `never`, but lets the compiler infer `Returned` from a function. The inferred key cannot choose the advice,
 * because the compiler replaces an invalid one with `Key`.
 */
type InferReturned<Row, Returned> = [Returned] extends [never] ? ((row: Row) => Returned) & Returned : never;

/**
 * Declares a table, which holds plain objects in the order of their keys.
 *
 * @param key - Returns the key of a row. To change it once the table has rows, migrate them.
 */
export function table<
  Row extends object,
  RowKey extends Key,
  IndexKeys extends Record<string, Key> = Record<never, never>,
>(key: ((row: Row) => RowKey) & OnlyData<Row>): TableDeclaration<Row, RowKey, IndexKeys>;
/**
 * Declares a table with indexes.
 *
 * ```ts
 * table((booking: Booking) => booking.id, { byRoom: (booking) => [booking.room, booking.from] })
 * ```
 *
 * @param key - Returns the key of a row. To change it once the table has rows, migrate them.
 * @param indexes - Each function returns the key of a row in one index. Several rows may have the same one, unless the index
 *   is `unique`. A row for which it returns no key, such as `null` or `undefined`, is left out of the index.
 * @typeParam Returned - Only chooses the advice in a type error, as `ReturnedByIndex` does. Leave both out.
 */
export function table<
  Row extends object,
  RowKey extends Key,
  // biome-ignore lint/suspicious/noExplicitAny: the compiler uses this after an error in one index, and then reports no more.
  IndexKeys extends Record<string, Key> = Record<string, any>,
  Returned = never,
  ReturnedByIndex = unknown,
>(
  key: (((row: Row) => RowKey) & OnlyData<Row>) | KeyAdvice<Returned> | InferReturned<Row, Returned>,
  indexes?: {
    readonly [Name in keyof IndexKeys]:
      | ((row: Row) => IndexKeys[Name] | null | undefined)
      | IndexAdvice<ReturnedByIndex[Name & keyof ReturnedByIndex]>;
  } & {
    readonly [Name in keyof ReturnedByIndex]:
      | ((row: Row) => Key | null | undefined)
      | IndexAdvice<ReturnedByIndex[Name]>
      | InferReturned<Row, ReturnedByIndex[Name]>;
  } & Record<string, (row: Row) => Key | null | undefined>,
): TableDeclaration<Row, RowKey, IndexKeys>;
export function table(key: unknown, indexes?: object): object {
  return { kind: 'table', key, indexes: indexes ?? {} };
}

/** This symbol is registered, because a program can hold two copies of the library. */
const UNIQUE = Symbol.for('kontiki.unique');

/**
 * Makes `put` refuse a row that would gain the key of another row in this index. It needs `replicate: 'writes'`.
 *
 * ```ts
 * table((user: User) => user.id, { email: unique((user) => user.email.toLowerCase()) })
 * ```
 *
 * @typeParam Returned - Only chooses the advice in a type error. Leave it out.
 * @throws InvalidOptions if `index` is not a function.
 */
export function unique<Row, IndexKey extends Key, Returned = never>(
  index: ((row: Row) => IndexKey | null | undefined) | IndexAdvice<Returned> | InferReturned<Row, Returned>,
): (row: Row) => NoInfer<IndexKey> | null | undefined;
export function unique(index: unknown): (row: unknown) => unknown {
  if (typeof index !== 'function')
    throw new InvalidOptions(['unique: expected the function of an index, as in unique((row) => row.email)']);
  // The same function may also serve an index that is not unique, so the mark goes on a copy.
  return Object.assign((row: unknown) => index(row), { [UNIQUE]: index });
}

/** Returns the function that was passed to `unique`, or undefined for any other value. */
export function uniqueFunctionOf(index: unknown): unknown {
  return Reflect.get(Object(index), UNIQUE);
}

/**
 * Declares a single value, such as a counter. It is `initial` until a handler sets it.
 *
 * @param initial - A replay begins with it, so it must be equal in every process and in every release.
 * @throws InvalidOptions if `initial` is not data.
 */
export function cell<Value>(initial: Value): CellDeclaration<Value> {
  try {
    return { kind: 'cell', initial: copyData(initial, 'initial') };
  } catch (error) {
    throw error instanceof CommandRefused ? new InvalidOptions([`cell: ${error.message}`]) : error;
  }
}

/** Declares a stream of events, as in `stream<Booking>()`. */
export function stream<Event>(options: StreamOptions = {}): StreamDeclaration<Event> {
  return { kind: 'stream', options };
}
