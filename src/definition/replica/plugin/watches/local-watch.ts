import type { Feed, FeedSource } from '../../../../common/watches/feed.ts';
import type { WatchHub } from './watch-hub.ts';
import type { Watcher, WatchOutlet } from './watched-query.ts';

/**
 * Connects a feed to the replica of its own process. The feed cannot move to another replica, so it keeps waiting while this
 * one has no leader or is stuck.
 */
export class LocalWatch implements FeedSource, WatchOutlet {
  readonly #hub: WatchHub;
  readonly #feed: Feed;
  readonly #stopListening: () => void;
  #watcher: Watcher | null = null;
  #wasAccepted = false;

  constructor(hub: WatchHub, feed: Feed) {
    this.#hub = hub;
    this.#feed = feed;
    this.#stopListening = hub.subscriptions.listen(() => this.#reportServed());
  }

  renew(): void {
    if (this.#watcher !== null) this.#hub.remove(this.#watcher);
    try {
      this.#watcher = this.#hub.add(0, this, this.#feed.request());
    } catch (error) {
      this.#feed.fail(error);
    }
  }

  grant(): void {
    if (this.#watcher !== null) this.#hub.grant(this.#watcher);
  }

  release(): void {
    this.#stopListening();
    if (this.#watcher !== null) this.#hub.remove(this.#watcher);
  }

  whyUnserved(): string {
    return this.#hub.subscriptions.whyUnserved();
  }

  postpones(): boolean {
    return false;
  }

  send(_watcher: Watcher, message: Uint8Array): void {
    this.#wasAccepted = true;
    if (message.length === 0) this.#reportServed();
    else this.#feed.receive(message);
  }

  onFailed(_watcher: Watcher, error: unknown): void {
    this.#feed.fail(error);
  }

  #reportServed(): void {
    this.#feed.setServed(this.#wasAccepted && this.#hub.subscriptions.isServing);
  }
}
