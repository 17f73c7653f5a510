import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import type { Clock } from '../../platform/clock.ts';
import type { SubscriptionHub } from '../events/subscription-hub.ts';
import type { WatchHooks } from '../reads/watch-hooks.ts';
import type { NodeSessions } from '../sessions/node-sessions.ts';
import type { ObservedStorage } from './observed-storage.ts';
import type { Replica, ReplicaParts } from './replica.ts';

/** The parts of any node, as seen by those that serve or report it, whatever its command and query types. */
export interface AnyNodeParts extends ReplicaParts {
  readonly clock: Clock;
  readonly replica: Replica;
  readonly weights: WeightLimit;
  readonly storage: ObservedStorage;
  readonly sessions: NodeSessions<unknown, unknown>;
  readonly subscriptions: SubscriptionHub;
  readonly watches: WatchHooks;
  readonly whyUnserved: string | null;
}
