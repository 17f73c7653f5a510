import { ProposalDropped } from '../common/errors.ts';
import { type Pin, unpinned } from '../common/requests/pin.ts';
import { Compacted } from '../common/subscriptions/cursor-errors.ts';
import type { ReadOptions, RequestOptions } from '../index.ts';
import {
  boundsOf,
  checkConditions,
  checkedText,
  checkOptions,
  checkWait,
  invalid,
  joinOptions,
  type KeySelector,
  type OriginOptions,
  READ_OPTIONS,
  REQUEST_OPTIONS,
} from './arguments.ts';
import { type Connection, wasForeign } from './connection.ts';
import type { CoordinatorKeeper } from './coordinator-keeper.ts';
import { CoordinationRefused } from './errors.ts';
import type { HeldLocks } from './held-locks.ts';
import { successor } from './key-order.ts';
import { ListWeight } from './list-weight.ts';
import { ASSUMED, foreignRevision, identifiers } from './origins.ts';
import { type ErrorOf, PendingWrites } from './pending-writes.ts';
import { type Condition, LIMITS, type Row, type Step } from './protocol.ts';
import { PutBatcher } from './put-batcher.ts';
import {
  type Comparison,
  conditionOf,
  type Fence,
  type LeaseReference,
  type Operation,
  type OperationResult,
  originOfComparison,
  originOfLease,
  stepOf,
  type Transaction,
  type TransactionResult,
} from './transactions.ts';
import { type Entry, entryOf, type Listing } from './values.ts';
import type { Mirror, Mirrors } from './watches/mirror.ts';
import { Watch, type WatchOptions } from './watches/watch.ts';

export interface GetOptions extends ReadOptions, OriginOptions {
  /** Reads the store as it was at this revision, which must still be in the history. Default: the current one. */
  readonly revision?: number | undefined;
}

export interface RangeOptions extends KeySelector, GetOptions {
  /** The most entries to return, from 0 to 10,000 (the default). A page also ends at 4 MiB. */
  readonly limit?: number | undefined;
}

export interface Page<Value> extends Listing<Value> {
  /** The number of keys in the range, whatever the `limit`. */
  readonly count: number;
  /** The options that read the next page at the same revision of the same cluster, or null if this is the last page. */
  readonly next: RangeOptions | null;
}

/**
 * If a condition does not hold, the call fails with `CoordinationRefused` and the reason `condition-failed`. One that is
 * present but undefined is refused with `InvalidOptions`.
 */
export interface WriteOptions extends RequestOptions, OriginOptions {
  /** Requires the key's `modRevision` to equal this. 0 requires that the key does not exist. */
  readonly ifRevision?: number;
  /** Requires that this lock is still held with this token. */
  readonly ifLock?: Fence;
  /** Returns the replaced or deleted entries. Default: false. */
  readonly previous?: boolean | undefined;
}

export interface PutOptions extends WriteOptions {
  /** Deletes the key when this lease ends. A put without a lease detaches the key from its former lease. */
  readonly lease?: LeaseReference | null | undefined;
}

export interface UpdateOptions extends RequestOptions, Pick<WriteOptions, 'ifLock'> {
  /** Attaches the key to this lease or, with null, detaches it. Default: the key keeps its lease. */
  readonly lease?: LeaseReference | null | undefined;
}

/** Is given the current value, or undefined if the key does not exist. Returning undefined leaves the key as it is. */
type Updater<Value> = (value: Value | undefined) => Value | undefined | PromiseLike<Value | undefined>;

const GET_OPTIONS = [...READ_OPTIONS, 'revision', 'clusterId'];
const RANGE_OPTIONS = [...GET_OPTIONS, 'limit'];
const WATCH_OPTIONS = [...REQUEST_OPTIONS, 'fromRevision', 'initial', 'clusterId'];
const TRANSACTION_OPTIONS = [...REQUEST_OPTIONS, 'clusterId'];
const WRITE_OPTIONS = [...TRANSACTION_OPTIONS, 'ifRevision', 'ifLock', 'previous'];
const PUT_OPTIONS = [...WRITE_OPTIONS, 'lease'];

const LIST_ATTEMPTS = 3;
const UPDATE_ATTEMPTS = 1000;

const functionPending: ErrorOf = (interruption) =>
  new ProposalDropped('the update was not proposed: its function had not returned', interruption);

/** An ordered key-value store with etcd's data model. Every write that changes a key makes one new revision. */
export class KeyValueStore<Value> {
  readonly #connection: Connection;
  readonly #keeper: CoordinatorKeeper;
  readonly #holds: HeldLocks;
  readonly #puts: PutBatcher;
  readonly #mirrors: Mirrors;
  /** The updates of each key run in turn. Otherwise n concurrent ones would take n² attempts. */
  readonly #updates = new Map<string, PendingWrites>();

  constructor(keeper: CoordinatorKeeper, holds: HeldLocks, mirrors: Mirrors) {
    this.#mirrors = mirrors;
    this.#connection = keeper.connection;
    this.#keeper = keeper;
    this.#holds = holds;
    this.#puts = new PutBatcher(keeper.connection);
  }

  /** Resolves with the key's entry, or with null if it does not exist. */
  get(key: string, options?: GetOptions): Promise<Entry<Value> | null>;
  /** @typeParam Found - The type of this key's value, as in `get<number>`. It is not checked at run time. */
  get<Found extends Value>(key: string, options?: GetOptions): Promise<Entry<Found> | null>;
  async get(key: string, options: GetOptions = {}): Promise<Entry<Value> | null> {
    checkOptions(options, GET_OPTIONS);
    if (options.revision !== undefined) return (await this.range({ ...options, key })).entries[0] ?? null;
    this.#connection.refuseWhenClosed();
    const pin = unpinned();
    const row = await this.#connection.read(['get', checkedText('key', key)], options, pin);
    return row === null ? null : this.#entryOf(row, pin);
  }

  /**
   * Reads one page of entries, in key order.
   *
   * @throws Compacted if `revision` is no longer in the history, or is from another cluster.
   */
  async range(
    selector: RangeOptions = {},
    options: Omit<RangeOptions, keyof KeySelector> = {},
  ): Promise<Page<Value>> {
    const joined = joinOptions(selector, options, RANGE_OPTIONS);
    return this.#range(joined, unpinned(), new ListWeight(this.#connection.cluster));
  }

  /**
   * Reads all pages of a range at one revision, which the replica keeps readable meanwhile.
   *
   * @throws Compacted if `revision` is no longer in the history, or the cluster changes before the last page is read.
   * @throws ReadFailed on a member, if the entries weigh more than `requestWeightMax`. Read them with `range` then.
   */
  async list(selector: KeySelector & GetOptions = {}, options: GetOptions = {}): Promise<Listing<Value>> {
    const joined = joinOptions(selector, options, GET_OPTIONS);
    return this.#list(joined, unpinned(), new ListWeight(this.#connection.cluster));
  }

  /** Sets a key. `previous` is null unless the option of that name is set and the key existed. */
  async put(
    key: string,
    value: Value,
    options: PutOptions = {},
  ): Promise<{ readonly revision: number; readonly previous: Entry<Value> | null }> {
    checkOptions(options, PUT_OPTIONS);
    checkConditions(options);
    const { lease, previous, ifRevision, ifLock } = options;
    const operation = { put: key, value, lease, previous };
    if (previous === true || ifRevision !== undefined || ifLock !== undefined) {
      const [revision, { entries }] = await this.#write(operation, key, options);
      return { revision, previous: entries[0] ?? null };
    }
    const [, , stored, leaseId] = stepOf(operation) as Extract<Step, { 0: 'put' }>;
    this.#connection.refuseWhenClosed();
    const pin = { clusterId: originOfLease(lease, this.#connection.originsIn(options)) };
    try {
      const revision = await this.#puts.put(['put', key, stored, leaseId], options, pin);
      this.#connection.origins.notePut(key, revision, pin.clusterId);
      return { revision, previous: null };
    } catch (error) {
      throw wasForeign(error) ? foreignLease() : await this.#onRefused(error, [leaseId], pin, options);
    }
  }

  /**
   * Replaces a key's value with what `change` returns, and resolves with the value that the key then has. If another
   * write comes in between, `change` is called again with the newer value, so it must have no side effects. `timeoutMs`
   * covers all attempts.
   *
   * @throws CoordinationRefused with the reason `condition-failed` if `ifLock` does not hold, or after 1,000 conflicts.
   */
  update(key: string, change: Updater<Value>, options?: UpdateOptions): Promise<Value | undefined>;
  /** @typeParam Found - The type of this key's value, as in `update<number>`. It is not checked at run time. */
  update<Found extends Value>(
    key: string,
    change: Updater<Found>,
    options?: UpdateOptions,
  ): Promise<Found | undefined>;
  async update(key: string, change: Updater<Value>, options: UpdateOptions = {}): Promise<Value | undefined> {
    checkOptions(options, [...REQUEST_OPTIONS, 'ifLock', 'lease']);
    checkConditions(options);
    checkWait({ timeoutMs: options.timeoutMs });
    if (typeof change !== 'function') invalid('expected a function as the second argument');
    const queue = this.#updates.get(checkedText('key', key)) ?? new PendingWrites(this.#connection.clock);
    this.#updates.set(key, queue);
    // The queue calls back in the async context of the previous update, and `then` in that of this caller.
    const result = queue
      .after(options, async (remaining) => remaining)
      .then((remaining) => this.#update(key, change, { ...options, ...remaining }));
    queue.add(result);
    return result.finally(() => {
      if (queue.isEmpty && this.#updates.get(key) === queue) this.#updates.delete(key);
    });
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
    checkConditions(options);
    const key = typeof keys === 'string' ? keys : keys?.key;
    const operation = { delete: keys, previous: options.previous };
    const [revision, { count, entries }] = await this.#write(operation, key, options);
    return { revision, deleted: count, previous: entries };
  }

  /**
   * Compares, and then runs one of two lists of operations, all atomically and in at most one revision. A comparison
   * with another cluster's revision, lease or lock does not hold.
   */
  async transaction(
    transaction: Transaction<Value>,
    options: RequestOptions & OriginOptions = {},
  ): Promise<TransactionResult<Value>> {
    checkOptions(transaction, ['compare', 'success', 'failure']);
    checkConditions(transaction);
    checkOptions(options, TRANSACTION_OPTIONS);
    const result = await this.#transact(transaction, options);
    return (
      result ?? { ...(await this.transaction({ success: transaction.failure }, options)), succeeded: false }
    );
  }

  /** Follows the changes of the selected keys, in order and without gaps or duplicates. */
  watch(selector: WatchOptions = {}, options: Omit<WatchOptions, keyof KeySelector> = {}): Watch<Value> {
    const joined = joinOptions(selector, options, WATCH_OPTIONS);
    return new Watch(this.#connection, joined, (listOptions, pin) => this.#list(listOptions, pin));
  }

  /**
   * Resolves with a read-only map of the keys that start with `prefix`, which stays current until it or the coordinator
   * is closed. The first load waits through outages, and the options bound only that wait.
   */
  mirror(prefix: string, options?: RequestOptions): Promise<Mirror<Value>>;
  /** @typeParam Found - The type of these keys' values, as in `mirror<boolean>`. It is not checked at run time. */
  mirror<Found extends Value>(prefix: string, options?: RequestOptions): Promise<Mirror<Found>>;
  async mirror(prefix: string, options: RequestOptions = {}): Promise<Mirror<Value>> {
    checkOptions(options, REQUEST_OPTIONS);
    checkWait(options);
    this.#connection.refuseWhenClosed();
    return this.#mirrors.load(checkedText('prefix', prefix), (range, pin) => this.#list(range, pin), options);
  }

  /** @param pin - Is set to the cluster that the page comes from. */
  async #range(
    options: RangeOptions,
    pin: Pin,
    weight?: ListWeight,
    mayReadNearby = false,
  ): Promise<Page<Value>> {
    const connection = this.#connection;
    const [from, to] = boundsOf(options);
    connection.refuseWhenClosed();
    const { limit = LIMITS.keys, revision: at = 0 } = options;
    if (!Number.isInteger(limit) || limit < 0 || limit > LIMITS.keys)
      invalid(`limit: expected an integer from 0 to ${LIMITS.keys}`);
    if (!Number.isSafeInteger(at) || at < 0) invalid('revision: expected a non-negative integer');
    if (at > 1) pin.clusterId = connection.originOfRevision(options, at);
    const [current, oldest, page] = await connection
      .read(['range', from, to, limit, at], options, pin, mayReadNearby)
      .catch((error: unknown) => {
        throw wasForeign(error) ? foreignRevision(at, pin.clusterId) : error;
      });
    if (at > current)
      throw new CoordinationRefused('future-revision', `revision ${at} is after the current one, ${current}`);
    if (page === null) throw new Compacted(at, oldest);
    const [count, rows] = page;
    const revision = at || current;
    const { clusterId } = pin;
    const entries = rows.map((row) => {
      const entry = this.#entryOf(row, pin);
      weight?.add(entry, row);
      return entry;
    });
    connection.origins.note(revision, clusterId);
    const last = rows.at(-1);
    const { key: _key, prefix: _prefix, ...rest } = options;
    const hasMore = last !== undefined && rows.length < count;
    const next = hasMore
      ? { ...rest, from: successor(last[0]), ...(to === null ? {} : { to }), revision, clusterId }
      : null;
    return { entries, revision, count, next };
  }

  /** @param weight - A mirror or a watch has none. It would stop for good if a later load were refused. */
  async #list(options: KeySelector & GetOptions, pin: Pin, weight?: ListWeight): Promise<Listing<Value>> {
    for (let attempt = 1; ; attempt += 1) {
      // A client may change its nearby member between two pages, so only a listing that can start again uses one.
      const mayReadNearby = attempt === 1 && !options.revision;
      weight?.reset();
      let page = await this.#range(options, pin, weight, mayReadNearby);
      const entries = [...page.entries];
      try {
        while (page.next !== null) {
          page = await this.#range(page.next, pin, weight, mayReadNearby);
          entries.push(...page.entries);
        }
        return { entries, revision: page.revision };
      } catch (error) {
        // Only the replica that served the first page has kept the revision, and a client may have moved to another.
        const isSameCluster = pin.clusterId === this.#connection.currentCluster();
        if (!(error instanceof Compacted) || options.revision || !isSameCluster || attempt === LIST_ATTEMPTS)
          throw error;
      }
    }
  }

  async #update(key: string, change: Updater<Value>, options: UpdateOptions): Promise<Value | undefined> {
    const connection = this.#connection;
    const { ifLock, timeoutMs, signal } = options;
    const deadline = connection.clock.now() + (timeoutMs ?? 0);
    const limits = (): RequestOptions => {
      const remainingMs = timeoutMs && deadline - connection.clock.now();
      if (remainingMs === undefined || remainingMs > 0) return { timeoutMs: remainingMs, signal };
      throw new ProposalDropped(`the update did not succeed within ${timeoutMs} ms`, { reason: 'timed-out' });
    };
    const fence = ifLock === undefined ? [] : [{ lock: ifLock }];
    for (let attempt = 1; attempt <= UPDATE_ATTEMPTS; attempt += 1) {
      connection.refuseWhenClosed();
      const pin = unpinned();
      const row = await connection.read(['get', key], { ...limits(), consistency: 'linearizable' }, pin);
      const entry = row && this.#entryOf(row, pin);
      // A function that hangs must not hold up the key's later updates beyond this one's timeout or signal.
      const [remaining, changed] = [limits(), Promise.resolve(change(entry?.value))];
      const wait = new PendingWrites(connection.clock, functionPending);
      wait.add(changed);
      const value = await wait.after(remaining, () => changed);
      // `change` may have modified its argument.
      if (value === undefined) return row === null ? undefined : entryOf<Value>(row).value;
      const { lease = entry?.lease ? { id: entry.lease, clusterId: pin.clusterId } : null } = options;
      const compare = [{ key, modRevision: entry?.modRevision ?? 0 }, ...fence];
      const write = this.#transact({ compare, success: [{ put: key, value, lease }] }, limits(), pin);
      const outcome = await write.catch(async (error: unknown) => {
        // The key's own lease has ended, and the key is about to be deleted.
        const isExpiring = error instanceof CoordinationRefused && error.reason === 'lease-not-found';
        if (!isExpiring || options.lease !== undefined) throw error;
        await connection.pause(signal);
        return null;
      });
      if (outcome?.succeeded) return value;
      // A write that changes nothing shows whether the lock was the cause, and throws if so.
      if (ifLock !== undefined) await this.#write({ get: key, limit: 0 }, key, { ...limits(), ifLock });
    }
    const why = `other writes changed ${JSON.stringify(key)} during each of ${UPDATE_ATTEMPTS} attempts to update it`;
    throw new CoordinationRefused('condition-failed', why);
  }

  async #write(
    operation: Operation<Value>,
    key: string | undefined,
    options: WriteOptions,
  ): Promise<[revision: number, OperationResult<Value>]> {
    const { ifRevision, ifLock } = options;
    const compare: Comparison<Value>[] = [];
    if (ifRevision !== undefined)
      compare.push({ key: key ?? invalid('ifRevision: expected a single key'), modRevision: ifRevision });
    if (ifLock !== undefined) compare.push({ lock: ifLock });
    const outcome = await this.#transact({ compare, success: [operation] }, options);
    if (outcome?.succeeded) return [outcome.revision, outcome.results[0] as OperationResult<Value>];
    const failure = outcome === null ? 'is from another cluster' : null;
    const causes = [
      ifRevision !== undefined &&
        (failure === null
          ? `the modRevision of ${JSON.stringify(key)} is not ${ifRevision}`
          : `revision ${ifRevision} of ${JSON.stringify(key)} ${failure}`),
      ifLock !== undefined &&
        `lock ${JSON.stringify(ifLock.name)} ${failure ?? `is not held with token ${ifLock.token}`}`,
    ];
    throw new CoordinationRefused('condition-failed', causes.filter(Boolean).join(', or '));
  }

  /**
   * Resolves with null, and changes nothing, if the operand of a comparison is from another cluster.
   *
   * @param readFrom - The cluster in which the caller has read the operand of the first comparison.
   */
  async #transact(
    { compare = [], success = [], failure = [] }: Transaction<Value>,
    options: RequestOptions & OriginOptions,
    readFrom?: Pin,
  ): Promise<TransactionResult<Value> | null> {
    const connection = this.#connection;
    const conditions = compare.map(conditionOf);
    const command = ['transaction', conditions, success.map(stepOf), failure.map(stepOf)] as const;
    connection.refuseWhenClosed();
    const originOf = connection.originsIn(options);
    const compared = compare.flatMap(
      (comparison, at) =>
        (at === 0 ? readFrom?.clusterId : null) ?? originOfComparison(comparison, originOf) ?? [],
    );
    const attached = [...success, ...failure].flatMap(
      (operation) => ('put' in operation ? originOfLease(operation.lease, originOf) : null) ?? [],
    );
    const origins = [...compared, ...attached];
    const known = new Set(origins.filter((origin) => origin !== ASSUMED));
    const pin = { clusterId: [...known, ...origins][0] ?? null };
    const answer =
      known.size > 1
        ? null
        : await connection.propose(command, options, pin).catch(async (error: unknown) => {
            if (wasForeign(error)) return null;
            const leases = [...command[2], ...command[3]].flatMap((step) =>
              step[0] === 'put' ? step[3] : [],
            );
            throw await this.#onRefused(error, leases, pin, options);
          });
    if (answer === null) {
      const current = known.size > 1 ? await connection.findCluster(options) : null;
      if (compared.some((origin) => origin !== current && origin !== ASSUMED)) return null;
      throw foreignLease();
    }
    const [revision, succeeded, steps] = answer;
    if (!succeeded) this.#onComparisonFailed(conditions);
    this.#noteWrite(revision, succeeded ? success : failure, pin);
    const results = steps.map(([count, rows]) => ({
      count,
      entries: rows.map((row) => this.#entryOf(row, pin)),
    }));
    return { revision, succeeded, results };
  }

  /** The failure shows that a lock is lost if nothing else was compared. Otherwise a read finds out. */
  #onComparisonFailed(conditions: readonly Condition[]): void {
    const holds = conditions.flatMap(([target, name, token]) =>
      target === 'lock' ? this.#holds.of(name).filter((hold) => hold.token === token) : [],
    );
    if (conditions.length === 1) this.#holds.lose(holds);
    else for (const { lease } of holds) this.#keeper.get(lease.id, lease.pin).catch(() => {});
  }

  /** Resolves with the error, once the lease that it concerns has ended here too. Of several leases, reads find out which one that is. */
  async #onRefused(
    error: unknown,
    leases: readonly number[],
    pin: Pin,
    { signal, timeoutMs }: RequestOptions = {},
  ): Promise<unknown> {
    if (!(error instanceof CoordinationRefused) || error.reason !== 'lease-not-found') return error;
    const ids = [...new Set(leases)].filter((id) => id !== 0);
    const held = ids.flatMap((id) => this.#keeper.find(id, pin) ?? []);
    if (ids.length === 1) held[0]?.end('not-found');
    else
      await Promise.allSettled(
        held.map((lease) => this.#keeper.get(lease.id, lease.pin, { signal, timeoutMs })),
      );
    return error;
  }

  #noteWrite(revision: number, operations: readonly Operation<Value>[], { clusterId }: Pin): void {
    const { origins } = this.#connection;
    origins.note(revision, clusterId);
    for (const operation of operations)
      if ('put' in operation) origins.note(identifiers.keyRevision(operation.put, revision), clusterId);
  }

  #entryOf(row: Row, { clusterId }: Pin): Entry<Value> {
    const entry = entryOf<Value>(row);
    this.#connection.origins.noteEntry(entry, clusterId);
    return entry;
  }
}

const foreignLease = (): CoordinationRefused =>
  new CoordinationRefused('lease-not-found', 'the lease of a put is from another cluster');
