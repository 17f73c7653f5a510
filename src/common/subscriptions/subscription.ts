/** A position in a stream. It is plain data, so it can be stored, and it is valid on every replica of its cluster. */
export interface Cursor {
  /** The cluster id. `kontiki restore` and `kontiki recover` change it, because they can rewind sequences. */
  readonly cluster: string;
  readonly sequence: number;
}

/** The keys from `from` (inclusive) to `to` (exclusive), in UTF-8 byte order. */
export interface KeyRange {
  readonly from: string;
  /** Default: no upper bound. To select only the key `from`, use `from + '\0'`. */
  readonly to?: string;
}

/** The options of `subscribe`. */
export interface SubscribeOptions {
  /**
   * Delivers the events after this position. A number is a sequence of the current cluster, and may lie in the
   * future. Default: the stream's last sequence, found by a linearizable read (see `Subscription.ready`).
   */
  readonly after?: Cursor | number | undefined;
  /** Delivers only events that were emitted with a key in this range. The replica does the filtering. `undefined` is refused. */
  readonly keys?: KeyRange;
  /** Ends the subscription with `ReadFailed`, whose reason is `aborted`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Ends the subscription with `ReadFailed`, whose reason is `timed-out`, once it has been without a replica that
   * is current or catching up for this many milliseconds. Default: it waits for as long as it takes.
   */
  readonly timeoutMs?: number | undefined;
}

/** One event of a subscription. */
export interface Delivery<Event> {
  readonly event: Event;
  /** The position of the event. Pass it as `after` to continue with the next event. */
  readonly cursor: Cursor;
}

/**
 * The events of one stream, in order and without gaps or duplicates. Consume it with `for await`. It starts when it
 * is created, and holds resources until it fails, is closed, or the loop is left.
 *
 * The iteration throws `Compacted`, `ForeignCursor`, `Overloaded`, `ReadFailed`, `InvalidOptions` or `Closed`; see
 * docs/reference/state-machines.md#subscriptions.
 */
export interface Subscription<Event>
  extends AsyncIterableIterator<Delivery<Event>>,
    Disposable,
    AsyncDisposable {
  /**
   * The position from which a new subscription would continue this one, or null until it is ready. It also moves
   * past events that `keys` filters out, but never past an event that the iteration has yet to return.
   */
  readonly cursor: Cursor | null;
  /**
   * Resolves with the starting position once a replica has accepted the subscription. Every matching event of a
   * command that is proposed afterwards is delivered. Rejects if the subscription ends first.
   */
  ready(): Promise<Cursor>;
  /** Releases the subscription. The iteration then ends without an error. Idempotent. */
  close(): void;
}
