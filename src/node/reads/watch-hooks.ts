import { failed, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import { InvalidOptions } from '../../common/errors.ts';
import type { Subscription } from '../../common/subscriptions/subscription.ts';
import { Feeds, type WatchingOptions } from '../../common/watches/feeds.ts';
import type { WatchRequest } from '../../common/watches/protocol.ts';
import type { Clock } from '../../platform/clock.ts';

/** The part of a `NodePlugin` for a state machine whose queries can be watched. */
export interface WatchHooks {
  /** Watches this replica for the node's own process. */
  watch<Event>(options: WatchingOptions): Subscription<Event>;
  serve(channel: WatchChannel): ChannelWatches;
}

export interface WatchChannel {
  /** The name in the client's credential, if it has one. */
  readonly caller: string | undefined;
  readonly answers: { readonly isCongested: boolean };
  send(id: number, outcome: RequestOutcome): void;
  /** Called when a limit has refused or ended a watch. */
  onOverloaded(error: Error): void;
}

/** The watches of one client's channel. An unknown id is ignored, because its message may have crossed the end of the watch. */
export interface ChannelWatches {
  watch(id: number, request: WatchRequest): void;
  grant?(id: number): void;
  cancel?(id: number): void;
  /** Called when the channel is no longer congested. */
  resumePostponed?(): void;
  close?(): void;
}

/** Returns the hooks of any other state machine. */
export function refusingWatches(clock: Clock): WatchHooks {
  const refusal = (): Error =>
    new InvalidOptions(['only a state machine from defineStateMachine can be watched']);
  return {
    watch: (options) =>
      new Feeds(clock, null, (feed) => ({
        renew: () => feed.fail(refusal()),
        grant() {},
        release() {},
        whyUnserved: () => '',
      })).watch(options),
    serve: ({ send }) => ({ watch: (id) => send(id, failed(refusal())) }),
  };
}
