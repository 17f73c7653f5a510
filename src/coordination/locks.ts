import { type Pin, unpinned } from '../common/requests/pin.ts';
import type { ReadOptions } from '../index.ts';
import {
  boundsOf,
  checkedText,
  checkOptions,
  invalid,
  joinOptions,
  type KeySelector,
  READ_OPTIONS,
} from './arguments.ts';
import type { Connection } from './connection.ts';
import type { Hold } from './held-locks.ts';
import { contains, successor } from './key-order.ts';
import type { HoldOptions, Lock, LockRunner } from './lock-runner.ts';
import { runSteps, type Steps } from './machine/work.ts';
import { identifiers } from './origins.ts';
import type { QueueRow } from './protocol.ts';

export interface LockOptions extends HoldOptions {
  /** Any number of `shared` requests can hold a lock together. Default: `exclusive`. */
  readonly mode?: Lock['mode'] | undefined;
  /** Calls the callback with null instead of waiting if the lock cannot be granted at once. Default: false. */
  readonly ifAvailable?: boolean | undefined;
}

/** Says who made a request. Both fields are absent until the coordinator uses version 2 of the state machine. */
export interface LockOwner {
  /** The `owner` option of the coordinator that made the request. */
  readonly owner?: string;
  /** When the request was granted or, while it waits, made: milliseconds since 1970 on the owner's clock. */
  readonly since?: number;
}

/** The requests for one lock, in the order of their arrival. */
export interface LockQueue {
  readonly held: readonly (Pick<Lock, 'mode' | 'token' | 'lease'> & LockOwner)[];
  readonly pending: readonly (Pick<Lock, 'mode' | 'lease'> & LockOwner)[];
}

type NamedQueue = LockQueue & { readonly name: string };
type Callback<Argument, Result> = (lock: Argument) => Result | PromiseLike<Result>;

/** Named locks, in the shape of the Web Locks API. They are granted in the order of their requests in the log. */
export class Locks {
  readonly #connection: Connection;
  readonly #runner: LockRunner;

  constructor(connection: Connection, runner: LockRunner) {
    this.#connection = connection;
    this.#runner = runner;
  }

  /**
   * Waits for the lock, and holds it until the callback settles. Then releases it, and settles as the callback did.
   * The callback should stop when its `signal` aborts. Only its `token` can stop a holder that was paused.
   *
   * It waits through outages until `signal` aborts or `timeoutMs` passes, unless it has `ifAvailable` or a `lease` of its own.
   *
   * @throws LeaseLost if the lease ended while the request was waiting, and cannot be replaced.
   * @throws The errors of `propose`, if the request cannot succeed. The callback has not run.
   */
  request<Result>(name: string, callback: Callback<Lock, Result>): Promise<Result>;
  request<Result>(
    name: string,
    options: LockOptions & { readonly ifAvailable?: false | undefined },
    callback: Callback<Lock, Result>,
  ): Promise<Result>;
  request<Result>(
    name: string,
    options: LockOptions,
    callback: Callback<Lock | null, Result>,
  ): Promise<Result>;
  async request<Result>(
    name: string,
    second: LockOptions | Callback<Lock, Result>,
    third?: Callback<Lock, Result>,
  ): Promise<Result> {
    const [options, callback] = typeof second === 'function' ? [{}, second] : [second, third];
    checkOptions(options, ['mode', 'ifAvailable', 'signal', 'timeoutMs', 'ttlMs', 'lease']);
    const { mode = 'exclusive', ifAvailable = false }: LockOptions = options;
    if (mode !== 'exclusive' && mode !== 'shared') invalid("mode: expected 'exclusive' or 'shared'");
    if (typeof callback !== 'function') invalid('expected a callback as the last argument');
    const request = {
      name: checkedText('name', name),
      isShared: mode === 'shared',
      ifAvailable,
      value: null,
    };
    return this.#runner.run(request, options, callback as Callback<Lock | null, Result>);
  }

  /** Lists the requests for one lock. Unless the read is `local`, it reflects this coordinator's earlier requests. */
  async query(name: string, options: ReadOptions = {}): Promise<LockQueue> {
    checkOptions(options, READ_OPTIONS);
    this.#connection.refuseWhenClosed();
    checkedText('name', name);
    const remaining = await this.#afterOwnChanges(options);
    const [holds, pin] = [this.#runner.holds.of(name), unpinned()];
    const rows = await this.#connection.read(['lock', name], remaining, pin);
    const [queue] = await runSteps(this.#connection.clock, this.#decode([[name, rows]], holds, pin));
    const { held, pending } = queue as NamedQueue;
    return { held, pending };
  }

  /**
   * Lists the selected locks and elections that have requests, in the order of their names. A list with more than
   * 10,000 requests or 4 MiB of names takes several reads, so its parts can reflect different moments.
   */
  async list(
    selector: KeySelector & ReadOptions = {},
    options: ReadOptions = {},
  ): Promise<(LockQueue & { readonly name: string })[]> {
    const joined = joinOptions(selector, options, READ_OPTIONS);
    const [first, to] = boundsOf(joined);
    const locks: NamedQueue[] = [];
    const remaining = await this.#afterOwnChanges(joined);
    const [holds, pin] = [this.#runner.holds.all(), unpinned()];
    for (let from = first; ; from = successor(locks.at(-1)?.name ?? from)) {
      this.#connection.refuseWhenClosed();
      const [page, hasMore] = await this.#connection.read(['locks', from, to], remaining, pin);
      const end = hasMore ? successor(page.at(-1)?.[0] ?? from) : to;
      const expected = holds.filter(({ name }) => contains([from, end], name));
      for (const queue of await runSteps(this.#connection.clock, this.#decode(page, expected, pin)))
        locks.push(queue);
      if (!hasMore) return locks;
    }
  }

  /** Resolves with the options that remain for the read. A `local` read must answer during an outage too. */
  async #afterOwnChanges(options: ReadOptions): Promise<ReadOptions> {
    if (options.consistency === 'local') return options;
    return this.#connection.lockChanges.after(options, async (remaining) => ({ ...options, ...remaining }));
  }

  /** @param expected - The holds of this coordinator that the queues must show. */
  *#decode(
    queues: readonly (readonly [name: string, readonly QueueRow[]])[],
    expected: readonly Hold[],
    { clusterId }: Pin,
  ): Steps<NamedQueue[]> {
    const { origins } = this.#connection;
    const tokens = new Set<number>();
    const decoded: NamedQueue[] = [];
    for (const [name, rows] of queues) {
      const held: LockQueue['held'][number][] = [];
      const pending: LockQueue['pending'][number][] = [];
      for (const [lease, isShared, token, owner, since = 0] of rows) {
        tokens.add(token);
        origins.note(identifiers.lease(lease), clusterId);
        if (token !== 0) origins.note(identifiers.token(name, token), clusterId);
        const mode = isShared ? 'shared' : 'exclusive';
        if (token === 0) pending.push(owner === undefined ? { mode, lease } : { mode, lease, owner, since });
        else held.push(owner === undefined ? { mode, token, lease } : { mode, token, lease, owner, since });
        yield 1;
      }
      decoded.push({ name, held, pending });
    }
    this.#runner.holds.lose(expected.filter(({ token }) => !tokens.has(token)));
    return decoded;
  }
}
