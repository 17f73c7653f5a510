import { Compacted, type ReadOptions, type Subscription } from '../index.ts';
import { boundsOf, checkOptions, invalid, type KeySelector, SELECTOR_OPTIONS } from './arguments.ts';
import { abortingOnReturn, type Connection, isTransient } from './connection.ts';
import { contains } from './key-order.ts';
import { type Bounds, KEY_STREAM, type KeyEvent } from './protocol.ts';
import { type Entry, entryOf } from './values.ts';

export interface WatchOptions extends KeySelector {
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
  /** The revision after which the watch starts, unless it starts at the current one. */
  #after: number | undefined;
  #listing: WatchedRevision<Value> | null = null;

  constructor(connection: Connection, options: WatchOptions, list: List<Value>) {
    checkOptions(options, [...SELECTOR_OPTIONS, 'fromRevision', 'initial', 'signal']);
    const { fromRevision, initial, signal, ...selector } = options;
    if (fromRevision !== undefined && (!Number.isSafeInteger(fromRevision) || fromRevision < 1 || initial))
      invalid('fromRevision: expected a positive integer, and not together with `initial`');
    this.#connection = connection;
    this.#bounds = boundsOf(selector);
    this.#signal = signal;
    this.#after = fromRevision === undefined ? undefined : fromRevision - 1;
    this.#open = connection.openWatcher(signal);
    this.#started = this.#start(initial ? (readOptions) => list({ ...selector, ...readOptions }) : null);
    this.#started.catch((error) => this.#open.abort({ error }));
  }

  /** Resolves once the watch is established. It then delivers every change that is proposed afterwards. */
  async ready(): Promise<void> {
    await this.#started;
  }

  [Symbol.asyncIterator](): AsyncGenerator<Change<Value>, void> {
    return abortingOnReturn(this.#open, this.#changes());
  }

  /** Iterates over whole revisions instead. With `initial`, the first item is the listing, even if it is empty. */
  revisions(): AsyncGenerator<WatchedRevision<Value>, void> {
    return abortingOnReturn(this.#open, this.#revisions());
  }

  async *#changes(): AsyncGenerator<Change<Value>, void> {
    for await (const { changes } of this.#revisions()) {
      for (const change of changes) {
        if (this.#open.signal.aborted) break;
        yield change;
      }
    }
  }

  async *#revisions(): AsyncGenerator<WatchedRevision<Value>, void> {
    const { signal: open } = this.#open;
    try {
      const subscription = await this.#started;
      if (this.#listing !== null && !open.aborted) yield this.#listing;
      this.#listing = null;
      for await (const { event, cursor } of subscription) {
        this.#refuseIfBefore(event[0]);
        yield { revision: cursor.sequence, changes: this.#changesOf(event, cursor.sequence) };
      }
    } catch (error) {
      if (!open.aborted || open.reason?.error === error) throw error;
    } finally {
      this.close();
    }
    this.#signal?.throwIfAborted();
  }

  /** Ends the iteration without an error. Idempotent. */
  close(): void {
    this.#open.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #start(list: List<Value> | null): Promise<Subscription<KeyEvent>> {
    const { signal } = this.#open;
    const options = { signal, consistency: 'linearizable' } as const;
    if (list !== null) {
      const { entries, revision } = await this.#throughOutages(() => list(options));
      this.#listing = { revision, changes: entries.map((entry) => ({ type: 'put', revision, ...entry })) };
      this.#after = revision;
    } else if (this.#after !== undefined) {
      const after = this.#after;
      await this.#throughOutages(() => this.#checkStart(after, options));
    }
    const [from, to] = this.#bounds;
    const keys = { from, to: to ?? undefined };
    const subscription = this.#connection.cluster.subscribe<KeyEvent>(KEY_STREAM, {
      after: this.#after,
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
        if (signal.aborted || error instanceof Compacted || !isTransient(error)) throw error;
      }
      await this.#connection.pause(signal);
    }
  }

  async #checkStart(after: number, options: ReadOptions): Promise<void> {
    const [revision, jumpedTo] = await this.#connection.read(['revision'], options);
    this.#refuseIfBefore(jumpedTo);
    if (after <= revision) return;
    // In a restored cluster, a read can precede the jump, but a command cannot.
    await this.#connection.propose(['transaction', [], [], []], options);
    this.#refuseIfBefore((await this.#connection.read(['revision'], options))[1]);
  }

  /** A revision from before a jump may come from the former cluster, whose later changes a restore has undone. */
  #refuseIfBefore(jumpedTo: number): void {
    if (this.#after !== undefined && this.#after < jumpedTo) throw new Compacted(this.#after, jumpedTo);
  }

  #changesOf([, all]: KeyEvent, revision: number): Change<Value>[] {
    const changes: Change<Value>[] = [];
    for (const change of all) {
      const isDeletion = typeof change === 'string';
      if (all.length > 1 && !contains(this.#bounds, isDeletion ? change : change[0])) continue;
      changes.push(
        isDeletion
          ? { type: 'delete', revision, key: change }
          : { type: 'put', revision, ...entryOf<Value>(change) },
      );
    }
    return changes;
  }
}
