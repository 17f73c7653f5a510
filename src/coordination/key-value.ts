import { Compacted, type ReadOptions, type RequestOptions } from '../index.ts';
import {
  boundsOf,
  checkedText,
  checkOptions,
  invalid,
  type KeySelector,
  READ_OPTIONS,
  REQUEST_OPTIONS,
  SELECTOR_OPTIONS,
} from './arguments.ts';
import type { Connection } from './connection.ts';
import { CoordinationRefused } from './errors.ts';
import { successor } from './key-order.ts';
import { type Condition, LIMITS, type Step, type StepResult } from './protocol.ts';
import {
  conditionOf,
  type Fence,
  type LeaseReference,
  stepOf,
  type Transaction,
  type TransactionResult,
} from './transactions.ts';
import { type Entry, entryOf } from './values.ts';
import { Watch, type WatchOptions } from './watch.ts';

export interface GetOptions extends ReadOptions {
  /** Reads the store as it was at this revision, which must still be in the history. Default: the current one. */
  readonly revision?: number | undefined;
}

export interface RangeOptions extends KeySelector, GetOptions {
  /** The most entries to return, from 0 to 10,000 (the default). A page also ends at 4 MiB. */
  readonly limit?: number | undefined;
}

export interface Listing<Value> {
  readonly entries: readonly Entry<Value>[];
  /** The revision that the entries reflect. To follow their changes, watch from the next one. */
  readonly revision: number;
}

export interface Page<Value> extends Listing<Value> {
  /** The number of keys in the range, whatever the `limit`. */
  readonly count: number;
  /** The options that read the next page at the same revision, or null if this is the last page. */
  readonly next: RangeOptions | null;
}

/** If a condition does not hold, the call fails with `CoordinationRefused` and the reason `condition-failed`. */
export interface WriteOptions extends RequestOptions {
  /** Requires the key's `modRevision` to equal this. 0 requires that the key does not exist. */
  readonly ifRevision?: number | undefined;
  /** Requires that this lock is still held with this token. */
  readonly ifLock?: Fence | undefined;
  /** Returns the replaced or deleted entries. Default: false. */
  readonly previous?: boolean | undefined;
}

export interface PutOptions extends WriteOptions {
  /** Deletes the key when this lease ends. A put without a lease detaches the key from its former lease. */
  readonly lease?: LeaseReference | null | undefined;
}

const GET_OPTIONS = [...READ_OPTIONS, 'revision'];
const LIST_OPTIONS = [...GET_OPTIONS, ...SELECTOR_OPTIONS];
const RANGE_OPTIONS = [...LIST_OPTIONS, 'limit'];
const WRITE_OPTIONS = [...REQUEST_OPTIONS, 'ifRevision', 'ifLock', 'previous'];
const PUT_OPTIONS = [...WRITE_OPTIONS, 'lease'];

/** An ordered key-value store with etcd's data model. Every write that changes a key makes one new revision. */
export class KeyValueStore<Value> {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Resolves with the key's entry, or with null if it does not exist. */
  async get(key: string, options: GetOptions = {}): Promise<Entry<Value> | null> {
    checkOptions(options, GET_OPTIONS);
    if (options.revision !== undefined) return (await this.range({ ...options, key })).entries[0] ?? null;
    this.#connection.refuseWhenClosed();
    const row = await this.#connection.read(['get', checkedText('key', key)], options);
    return row === null ? null : entryOf(row);
  }

  /**
   * Reads one page of entries, in key order.
   *
   * @throws Compacted if `revision` is no longer in the history.
   */
  async range(options: RangeOptions = {}): Promise<Page<Value>> {
    checkOptions(options, RANGE_OPTIONS);
    const [from, to] = boundsOf(options);
    this.#connection.refuseWhenClosed();
    const { limit = LIMITS.keys, revision: at = 0 } = options;
    if (!Number.isInteger(limit) || limit < 0 || limit > LIMITS.keys)
      invalid(`limit: expected an integer from 0 to ${LIMITS.keys}`);
    if (!Number.isSafeInteger(at) || at < 0) invalid('revision: expected a non-negative integer');
    const [current, oldest, page] = await this.#connection.read(['range', from, to, limit, at], options);
    if (at > current)
      throw new CoordinationRefused('future-revision', `revision ${at} is after the current one, ${current}`);
    if (page === null) throw new Compacted(at, oldest);
    const [count, rows] = page;
    const revision = at || current;
    const last = rows.at(-1);
    const { key: _key, prefix: _prefix, ...rest } = options;
    const hasMore = last !== undefined && rows.length < count;
    const next = hasMore
      ? { ...rest, from: successor(last[0]), ...(to === null ? {} : { to }), revision }
      : null;
    return { entries: rows.map(entryOf<Value>), revision, count, next };
  }

  /**
   * Reads all pages of a range at one revision.
   *
   * @throws Compacted if that revision leaves the history before the last page is read.
   */
  async list(options: KeySelector & GetOptions = {}): Promise<Listing<Value>> {
    checkOptions(options, LIST_OPTIONS);
    let page = await this.range(options);
    const entries = [...page.entries];
    while (page.next !== null) {
      page = await this.range(page.next);
      entries.push(...page.entries);
    }
    return { entries, revision: page.revision };
  }

  /** Sets a key. `previous` is null unless the option of that name is set and the key existed. */
  async put(
    key: string,
    value: Value,
    options: PutOptions = {},
  ): Promise<{ readonly revision: number; readonly previous: Entry<Value> | null }> {
    checkOptions(options, PUT_OPTIONS);
    const step = stepOf({ put: key, value, lease: options.lease, previous: options.previous });
    if (step[0] === 'put' && !step[4] && options.ifRevision === undefined && options.ifLock === undefined) {
      this.#connection.refuseWhenClosed();
      return {
        revision: await this.#connection.propose(['put', key, step[2], step[3]], options),
        previous: null,
      };
    }
    const [revision, [, [before]]] = await this.#write(step, key, options);
    return { revision, previous: before === undefined ? null : entryOf(before) };
  }

  /** Deletes one key, or a range of at most 10,000 keys. Deleting nothing makes no revision. */
  async delete(
    keys: string | KeySelector,
    options: WriteOptions = {},
  ): Promise<{
    readonly revision: number;
    readonly deleted: number;
    readonly previous: readonly Entry<Value>[];
  }> {
    checkOptions(options, WRITE_OPTIONS);
    const step = stepOf({ delete: keys, previous: options.previous });
    const key = typeof keys === 'string' ? keys : keys.key;
    const [revision, [deleted, rows]] = await this.#write(step, key, options);
    return { revision, deleted, previous: rows.map(entryOf<Value>) };
  }

  /** Compares, and then runs one of two lists of operations, all atomically and in at most one revision. */
  async transaction(
    transaction: Transaction<Value>,
    options: RequestOptions = {},
  ): Promise<TransactionResult<Value>> {
    checkOptions(transaction, ['compare', 'success', 'failure']);
    checkOptions(options, REQUEST_OPTIONS);
    this.#connection.refuseWhenClosed();
    const { compare = [], success = [], failure = [] } = transaction;
    const [revision, succeeded, results] = await this.#connection.propose(
      ['transaction', compare.map(conditionOf), success.map(stepOf), failure.map(stepOf)],
      options,
    );
    return {
      revision,
      succeeded,
      results: results.map(([count, rows]) => ({ count, entries: rows.map(entryOf<Value>) })),
    };
  }

  /** Follows the changes of the selected keys, in order and without gaps or duplicates. */
  watch(options: WatchOptions = {}): Watch<Value> {
    return new Watch(this.#connection, options, (listOptions) => this.list(listOptions));
  }

  async #write(step: Step, key: string | undefined, options: WriteOptions): Promise<[number, StepResult]> {
    this.#connection.refuseWhenClosed();
    const { ifRevision, ifLock } = options;
    const conditions: Condition[] = [];
    if (ifRevision !== undefined)
      conditions.push(['modRevision', key ?? invalid('ifRevision: expected a single key'), '=', ifRevision]);
    if (ifLock !== undefined) conditions.push(conditionOf({ lock: ifLock }));
    const [revision, , [result]] = await this.#connection.propose(
      ['transaction', conditions, [step], []],
      options,
    );
    if (result !== undefined) return [revision, result];
    const causes = [
      ifRevision !== undefined && `the modRevision of ${JSON.stringify(key)} is not ${ifRevision}`,
      ifLock !== undefined && `lock ${JSON.stringify(ifLock.name)} is not held with token ${ifLock.token}`,
    ];
    throw new CoordinationRefused('condition-failed', causes.filter(Boolean).join(', or '));
  }
}
