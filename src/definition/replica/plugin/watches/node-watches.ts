import type { Subscription } from '../../../../common/subscriptions/subscription.ts';
import { Feeds, type WatchingOptions } from '../../../../common/watches/feeds.ts';
import type { PluginMetrics } from '../../../../metrics/plugin-metrics.ts';
import type { ChannelWatches, WatchChannel, WatchHooks } from '../../../../node/reads/watch-hooks.ts';
import type { PluginNode } from '../../../../node/runtime/plugin.ts';
import type { DefinedHooks } from '../internals.ts';
import { LocalWatch } from './local-watch.ts';
import { ServedWatches } from './served-watches.ts';
import { WatchHub } from './watch-hub.ts';

/** Creates the components of a node's watches at their first use, because a host can have thousands of groups without any. */
export class NodeWatches implements WatchHooks {
  readonly #node: PluginNode;
  readonly #defined: DefinedHooks;
  #hub: WatchHub | null = null;
  #feeds: Feeds | null = null;

  constructor(node: PluginNode, defined: DefinedHooks) {
    this.#node = node;
    this.#defined = defined;
  }

  watch<Event>(options: WatchingOptions): Subscription<Event> {
    const { clock, weights } = this.#node;
    this.#feeds ??= new Feeds(clock, weights.heap, (feed) => new LocalWatch(this.#usedHub(), feed));
    return this.#feeds.watch(options);
  }

  serve(channel: WatchChannel): ChannelWatches {
    return new ServedWatches(this.#usedHub(), channel);
  }

  metrics(): Partial<PluginMetrics> {
    if (this.#hub === null) return {};
    const { size, budget, runs } = this.#hub;
    return {
      raft_watches: size,
      raft_watch_bytes: budget.bytes,
      raft_watch_runs_total: runs.count,
      raft_watch_run_seconds_total: runs.totalMs / 1000,
    };
  }

  #usedHub(): WatchHub {
    this.#hub ??= new WatchHub(this.#node, this.#defined);
    return this.#hub;
  }
}
