import type { Subscription } from '../../../common/subscriptions/subscription.ts';
import { Feeds, type WatchingOptions } from '../../../common/watches/feeds.ts';
import type { SubscriptionHub } from '../subscriptions/subscription-hub.ts';
import { LocalWatch } from './local-watch.ts';
import { WatchHub, type WatchHubParts } from './watch-hub.ts';

type Parts = WatchHubParts & { readonly subscriptions: SubscriptionHub };
type WatchCounts = Pick<WatchHub, 'size' | 'bytes' | 'runs' | 'runMs'>;

const UNUSED: WatchCounts = { size: 0, bytes: 0, runs: 0, runMs: 0 };

/** Creates the components of a node's watches at their first use, because a host can have thousands of groups without any. */
export class NodeWatches {
  readonly #parts: Parts;
  readonly #query: (call: unknown) => unknown;
  readonly #watchersMax: number | undefined;
  #hub: WatchHub | null = null;
  #feeds: Feeds | null = null;

  constructor(parts: Parts, query: (call: unknown) => unknown, watchersMax: number | undefined) {
    this.#parts = parts;
    this.#query = query;
    this.#watchersMax = watchersMax;
  }

  get hub(): WatchHub {
    this.#hub ??= new WatchHub(this.#parts, this.#query, this.#watchersMax);
    return this.#hub;
  }

  get counts(): WatchCounts {
    return this.#hub ?? UNUSED;
  }

  /** Watches this replica for the node's own process. */
  watch<Event>(options: WatchingOptions): Subscription<Event> {
    const { clock, subscriptions } = this.#parts;
    this.#feeds ??= new Feeds(clock, (feed) => new LocalWatch(this.hub, subscriptions, feed));
    return this.#feeds.watch(options);
  }
}
