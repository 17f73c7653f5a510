import type { Clock } from '../../platform/clock.ts';
import type { Heap } from '../../platform/heap.ts';
import type { SubscribeOptions, Subscription } from '../subscriptions/subscription.ts';
import { Feed, type FeedSource } from './feed.ts';
import { type HeldValues, heldValuesOf } from './held-values.ts';
import { keyOfCall, watchedCall } from './protocol.ts';
import { ResultPool } from './result-pool.ts';
import { Viewer, type ViewerParts } from './viewer.ts';
import { Wakeups } from './wakeups.ts';

export type WatchingOptions = SubscribeOptions & { readonly [watchedCall]: Uint8Array };

export function isWatching(options: SubscribeOptions): options is WatchingOptions {
  return watchedCall in Object(options);
}

/** The watches that a program has opened on one node or client. Equal ones share a feed. */
export class Feeds implements ViewerParts {
  readonly clock: Clock;
  readonly wakeups: Wakeups;
  readonly values: HeldValues | null;
  readonly results = new ResultPool();
  readonly #sourceOf: (feed: Feed) => FeedSource;
  readonly #feeds = new Map<string, Feed>();

  /** @param heap - Null in a simulation that has no heap. */
  constructor(clock: Clock, heap: Heap | null, sourceOf: (feed: Feed) => FeedSource) {
    this.values = heap && heldValuesOf(heap);
    this.clock = clock;
    this.wakeups = new Wakeups(clock);
    this.#sourceOf = sourceOf;
  }

  /** The events of the subscription are `WatchedResult`s. */
  watch<Event>(options: WatchingOptions): Subscription<Event> {
    return new Viewer(this, options[watchedCall], options) as Subscription<unknown> as Subscription<Event>;
  }

  feedOf(call: Uint8Array): Feed {
    const key = keyOfCall(call);
    const feed = this.#feeds.get(key) ?? new Feed(call, this, this.#sourceOf, () => this.#feeds.delete(key));
    this.#feeds.set(key, feed);
    return feed;
  }
}
