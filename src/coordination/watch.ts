import { Compacted, type Delivery, type ReadOptions, type Subscription } from '../index.ts';
import { onAbort } from '../platform/on-abort.ts';
import {
  boundsOf,
  checkOptions,
  invalid,
  type KeySelector,
  type OriginOptions,
  SELECTOR_OPTIONS,
} from './arguments.ts';
import { type Connection, cursorOf, isTransient, type Pin, unpinned, wasForeign } from './connection.ts';
import { contains } from './key-order.ts';
import { foreignRevision } from './origins.ts';
import { type Bounds, KEY_STREAM, type KeyEvent, type Stored } from './protocol.ts';
import { decodeValue, type Entry } from './values.ts';
import { WatchIterator } from './watch-iterator.ts';

export interface WatchOptions extends KeySelector, OriginOptions {
  /** The first revision to deliver, which may lie in the future. Default: the one after the current revision. */
  readonly fromRevision?: number | undefined;
  /** First delivers the existing entries as puts, and then the changes that follow them. Default: false. */
  readonly initial?: boolean | undefined;
  /** Ends the watch. The iteration then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A put or a deletion. `revision` is the revision that made it or, for an `initial` entry, that of the listing. */
export type Change<Value> =
  | ({ readonly type: 'put'; readonly revision: number } & Entry<Value>)
  | { readonly type: 'delete'; readonly revision: number; readonly key: string };

/** All changes of the watched keys in one revision. */
export interface WatchedRevision<Value> {
  readonly revision: number;
  readonly changes: readonly Change<Value>[];
}

type List<Value> = (
  options: KeySelector & ReadOptions,
  pin: Pin,
) => Promise<{ readonly entries: readonly Entry<Value>[]; readonly revision: number }>;

/**
 * The changes of a range of keys. Consume it once, with `for await`. It starts when it is created, and holds resources
 * until it fails, is closed, or the loop is left.
 *
 * The iteration throws `Compacted` if the next revision is no longer in the history, and `ForeignCursor` if another
 * cluster has replaced this one. In both cases, discard what was derived from it and watch again with `initial`.
 */
export class Watch<Value> implements AsyncIterable<Change<Value>>, Disposable {
  readonly #connection: Connection;
  readonly #bounds: Bounds;
  readonly #signal: AbortSignal | undefined;
  readonly #open: AbortController;
  readonly #started: Promise<Subscription<KeyEvent>>;
  /** Set once the iteration has passed the start and the listing. */
  #subscription: Subscription<KeyEvent> | null = null;
  /** Equals `#open.signal.aborted`, which is much slower to read. */
  #isClosed = false;
  /** The revision after which the watch starts, unless it starts at the current one. */
  #after: number | undefined;
  /** The cluster that `#after` is from. */
  #pin = unpinned();
  #listing: WatchedRevision<Value> | null = null;

  constructor(connection: Connection, options: WatchOptions, list: List<Value>) {
    checkOptions(options, [...SELECTOR_OPTIONS, 'fromRevision', 'initial', 'signal', 'clusterId']);
    const { fromRevision, initial, signal, clusterId, ...selector } = options;
    if (fromRevision !== undefined && (!Number.isSafeInteger(fromRevision) || fromRevision < 1 || initial))
      invalid('fromRevision: expected a positive integer, and not together with `initial`');
    this.#connection = connection;
    this.#bounds = boundsOf(selector);
    this.#signal = signal;
    this.#after = fromRevision === undefined ? undefined : fromRevision - 1;
    // Every cluster starts empty at revision 1. A watch starts at a revision that the program was given, or after one.
    if (fromRevision !== undefined && fromRevision > 2)
      this.#pin.clusterId = connection.originOfRevision({ clusterId }, fromRevision - 1, fromRevision);
    this.#open = connection.openWatcher(signal);
    onAbort(this.#open.signal, () => {
      this.#isClosed = true;
    });
    this.#started = this.#start(
      initial ? (readOptions, pin) => list({ ...selector, ...readOptions }, pin) : null,
    );
    this.#started.catch((error) => this.#open.abort({ error }));
  }

  /** Resolves once the watch is established. It then delivers every change that is proposed afterwards. */
  async ready(): Promise<void> {
    await this.#started;
  }

  [Symbol.asyncIterator](): AsyncGenerator<Change<Value>, void> {
    return this.#iterate(({ changes }) => changes);
  }

  /** Iterates over whole revisions instead. With `initial`, the first item is the listing, even if it is empty. */
  revisions(): AsyncGenerator<WatchedRevision<Value>, void> {
    return this.#iterate((revision) => [revision]);
  }

  /** Ends the iteration without an error. Idempotent. */
  close(): void {
    this.#open.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #iterate<Item>(itemsOf: (revision: WatchedRevision<Value>) => readonly Item[]): AsyncGenerator<Item, void> {
    return new WatchIterator<Delivery<KeyEvent> | WatchedRevision<Value>, Item>({
      isClosed: () => this.#isClosed,
      next: () => this.#subscription?.next() ?? this.#first(),
      itemsOf: (next) => itemsOf('event' in next ? this.#revisionOf(next) : next),
      close: () => this.close(),
      throwIfFailed: (failure) => {
        const { aborted, reason } = this.#open.signal;
        if (failure !== null && (!aborted || reason?.error === failure.error)) throw failure.error;
        this.#signal?.throwIfAborted();
      },
    });
  }

  async #first(): Promise<IteratorResult<Delivery<KeyEvent> | WatchedRevision<Value>, unknown>> {
    this.#subscription = await this.#started;
    const listing = this.#listing;
    this.#listing = null;
    return listing === null ? this.#subscription.next() : { done: false, value: listing };
  }

  async #start(list: List<Value> | null): Promise<Subscription<KeyEvent>> {
    const { signal } = this.#open;
    const options = { signal, consistency: 'linearizable' } as const;
    if (list !== null) {
      const { entries, revision } = await this.#throughOutages(() => {
        this.#pin = unpinned();
        return list(options, this.#pin);
      });
      this.#listing = { revision, changes: entries.map((entry) => ({ type: 'put', revision, ...entry })) };
      this.#after = revision;
    } else if (this.#after !== undefined) {
      const after = this.#after;
      await this.#throughOutages(() => this.#checkStart(after, options));
    }
    const [from, to] = this.#bounds;
    const keys = { from, to: to ?? undefined };
    const subscription = this.#connection.cluster.subscribe<KeyEvent>(KEY_STREAM, {
      after: this.#after === undefined ? undefined : cursorOf(this.#pin, this.#after),
      keys,
      signal,
    });
    await subscription.ready();
    return subscription;
  }

  /** Repeats a step of the start until the cluster answers. An established subscription waits in the same way. */
  async #throughOutages<Result>(step: () => Promise<Result>): Promise<Result> {
    const { signal } = this.#open;
    for (;;) {
      try {
        return await step();
      } catch (error) {
        if (wasForeign(error)) throw foreignRevision(this.#after ?? 0, this.#pin.clusterId);
        if (signal.aborted || error instanceof Compacted || !isTransient(error)) throw error;
      }
      await this.#connection.pause(signal);
    }
  }

  async #checkStart(after: number, options: ReadOptions): Promise<void> {
    const [revision, jumpedTo] = await this.#connection.read(['revision'], options, this.#pin);
    this.#refuseIfBefore(jumpedTo);
    if (after <= revision) return;
    // In a restored cluster, a read can precede the jump, but a command cannot.
    await this.#connection.propose(['transaction', [], [], []], options, this.#pin);
    this.#refuseIfBefore((await this.#connection.read(['revision'], options, this.#pin))[1]);
  }

  /** A revision from before a jump may come from the former cluster, whose later changes a restore has undone. */
  #refuseIfBefore(jumpedTo: number): void {
    if (this.#after !== undefined && this.#after < jumpedTo) throw new Compacted(this.#after, jumpedTo);
  }

  #revisionOf({ event, cursor }: Delivery<KeyEvent>): WatchedRevision<Value> {
    this.#refuseIfBefore(event[0]);
    const revision = cursor.sequence;
    const changes: Change<Value>[] = [];
    // The replica sends an event only if one of its keys is watched.
    const isSingle = event.length === 1 + widthAt(event, 1);
    for (let at = 1; at < event.length; at += widthAt(event, at))
      if (isSingle || contains(this.#bounds, event[at] as string))
        changes.push(changeAt(event, at, revision));
    const { origins } = this.#connection;
    for (const change of changes) {
      if (change.type === 'put') origins.noteEntry(change, cursor.cluster);
      else origins.note(revision, cursor.cluster);
    }
    return { revision, changes };
  }
}

/** Returns the number of fields of the change that starts at `at`. */
const widthAt = (event: KeyEvent, at: number): number => (event[at + 1] === null ? 2 : 6);

function changeAt<Value>(event: KeyEvent, at: number, revision: number): Change<Value> {
  const key = event[at] as string;
  if (event[at + 1] === null) return { type: 'delete', revision, key };
  return {
    type: 'put',
    revision,
    key,
    value: decodeValue(event[at + 1] as Stored),
    createRevision: event[at + 2] as number,
    modRevision: event[at + 3] as number,
    version: event[at + 4] as number,
    lease: (event[at + 5] as number) || null,
  };
}
