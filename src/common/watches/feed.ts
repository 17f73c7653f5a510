import { parseResult, type WatchedResult, type WatchRequest } from './protocol.ts';
import type { ResultPool } from './result-pool.ts';
import type { Sleeper, Wakeups } from './wakeups.ts';

/** The node or client that connects a `Feed` to a replica. */
export interface FeedSource {
  /** Sends the feed's `request` in place of any earlier one, as soon as there is a replica. */
  renew(): void;
  grant(): void;
  /** Called once, when the feed has ended for any reason. */
  release(): void;
  /** Explains why no replica serves the feed, for the timeout error of a viewer. */
  whyUnserved(): string;
}

export interface FeedViewer extends Sleeper {
  /** The digest of the viewer's latest value, or null before its first. */
  readonly known: string | null;
  setServed(isServed: boolean): void;
  fail(error: unknown): void;
}

/** The parts that the feeds of one node or client share. */
export interface FeedParts {
  readonly wakeups: Wakeups;
  readonly results: ResultPool;
}

/**
 * The one request that all equal watches of a node or client share.
 *
 * **Why no value goes back.** A replica makes a linearizable read after each request, and then answers from states that are at
 * least as late, in their order. A new request voids the messages of the earlier one. Every result that the feed has received
 * was committed before the request was sent, so the read covers it (dissertation 6.4).
 *
 * **Why a first value is linearizable.** A new viewer gets it only from a request that was sent after the viewer had asked.
 */
export class Feed implements Sleeper {
  latest: WatchedResult | null = null;
  isServed = false;
  readonly source: FeedSource;
  readonly #call: Uint8Array;
  readonly #wakeups: Wakeups;
  readonly #results: ResultPool;
  readonly #onEnded: () => void;
  readonly #viewers = new Set<FeedViewer>();
  /** The viewers that need a first value from the next request, and those that get it from the current one. */
  readonly #joining = new Set<FeedViewer>();
  readonly #joined = new Set<FeedViewer>();
  /** The viewers that have `latest`, and wait for another result. */
  readonly #waiting = new Set<FeedViewer>();
  #isFresh = false;
  #hasCredit = false;
  #isEnded = false;

  constructor(call: Uint8Array, parts: FeedParts, sourceOf: (feed: Feed) => FeedSource, onEnded: () => void) {
    this.#call = call;
    this.#wakeups = parts.wakeups;
    this.#results = parts.results;
    this.#onEnded = onEnded;
    this.source = sourceOf(this);
  }

  // ---- the viewers' side

  /** Wakes the viewer once `latest` is a value for it. */
  ask(viewer: FeedViewer): void {
    if (viewer.known === null) {
      this.#viewers.add(viewer);
      this.#joining.add(viewer);
      // The viewers of one event-loop turn share a request.
      if (!this.#isFresh) this.#wakeups.add(this);
    } else if (viewer.known !== this.latest?.digest) this.#wakeups.add(viewer);
    else {
      this.#waiting.add(viewer);
      this.#grant();
    }
  }

  leave(viewer: FeedViewer): void {
    for (const viewers of [this.#viewers, this.#joining, this.#joined, this.#waiting]) viewers.delete(viewer);
    if (this.#viewers.size === 0) this.#end();
  }

  wake(): void {
    if (!this.#isEnded && !this.#isFresh && this.#joining.size > 0) this.source.renew();
  }

  // ---- the source's side

  /** Returns the request with which a replica starts or continues the watch. An earlier credit is void. */
  request(): WatchRequest {
    for (const viewer of this.#joining) this.#joined.add(viewer);
    this.#joining.clear();
    this.#isFresh = this.#joined.size > 0;
    this.#hasCredit = this.#isFresh || this.#waiting.size > 0;
    const known = this.latest?.digest ?? null;
    return { call: this.#call, known, isFresh: this.#isFresh, hasCredit: this.#hasCredit };
  }

  /** Accepts the message of a result. The feed keeps its memory. */
  receive(message: Uint8Array): void {
    if (this.#isEnded) return;
    const result = parseResult(message);
    this.#isFresh = false;
    this.#hasCredit = false;
    if (result.digest !== this.latest?.digest) {
      this.#results.release(this.latest);
      this.latest = this.#results.hold(result);
      this.#wakeAll(this.#waiting);
    }
    this.#wakeAll(this.#joined);
    if (this.#joining.size > 0) this.#wakeups.add(this);
    if (this.#waiting.size > 0) this.#grant();
  }

  /** Reports whether a replica that is current or catching up serves the feed, which stops or starts the viewers' timeouts. */
  setServed(isServed: boolean): void {
    if (isServed === this.isServed) return;
    this.isServed = isServed;
    for (const viewer of this.#viewers) viewer.setServed(isServed);
  }

  fail(error: unknown): void {
    this.#end();
    for (const viewer of this.#viewers) viewer.fail(error);
  }

  #grant(): void {
    if (this.#hasCredit || this.#isEnded) return;
    this.#hasCredit = true;
    this.source.grant();
  }

  #wakeAll(viewers: Set<FeedViewer>): void {
    for (const viewer of viewers) this.#wakeups.add(viewer);
    viewers.clear();
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#results.release(this.latest);
    this.#onEnded();
    this.source.release();
  }
}
