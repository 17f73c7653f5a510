import { errorOf, type Failure } from '../common/client-protocol/client-failure.ts';
import type { AddressedShipment } from '../common/client-protocol/event-message.ts';
import { untrustedMsgpackCodec } from '../common/codec/command-codec.ts';
import { Closed, NotLeader, ReadFailed } from '../common/errors.ts';
import { BufferedSubscription, type EventSource } from '../common/subscriptions/buffered-subscription.ts';
import { Compacted } from '../common/subscriptions/cursor-errors.ts';
import { EventDecoder } from '../common/subscriptions/event-decoder.ts';
import { ReaderTurns } from '../common/subscriptions/reader-turns.ts';
import type { SubscribeOptions, Subscription } from '../common/subscriptions/subscription.ts';
import { Pacer } from '../platform/slices.ts';
import { Timer } from '../platform/timer.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Outcome, ReplicaLink, ResponseHandler } from './replica-link.ts';

/**
 * The subscriptions of a client. They use the same replica as its commands, which is the leader if it is reachable,
 * because the leader applies an entry first. When that replica changes, each one continues from its cursor.
 */
export class RemoteSubscriptions {
  readonly #dispatcher: Dispatcher;
  readonly #decoder = new EventDecoder(untrustedMsgpackCodec());
  readonly #turns: ReaderTurns;
  /** Paces the moves to another replica, which a leader change causes for all subscriptions at once. */
  readonly #moves: ReaderTurns;
  readonly #open = new Set<RemoteSubscription>();
  readonly #timer: Timer;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
    this.#timer = new Timer(dispatcher.clock);
    this.#turns = new ReaderTurns(dispatcher.clock);
    this.#moves = new ReaderTurns(dispatcher.clock);
    dispatcher.onClusterChange = () => {
      for (const remote of this.#open) remote.routeSoon();
    };
  }

  subscribe<Event>(stream: string, options: SubscribeOptions): Subscription<Event> {
    const subscription = new BufferedSubscription<unknown>(
      this.#dispatcher.clock,
      this.#decoder,
      this.#turns,
    );
    const remote = new RemoteSubscription(this.#dispatcher, this.#moves, subscription, () =>
      this.#remove(remote),
    );
    if (this.#dispatcher.isClosing) subscription.fail(new Closed(null, 'client'));
    else if (subscription.open(stream, options, remote)) {
      this.#open.add(remote);
      if (!this.#timer.isRunning) this.#checkConnections();
      remote.route();
    }
    return subscription as Subscription<Event>;
  }

  /** Returns a promise if some subscriptions end only in later turns. */
  close(): Promise<void> | undefined {
    const failure = { error: new Closed(null, 'client') };
    const pacer = new Pacer(this.#dispatcher.clock);
    pacer.runEach([...this.#open], ({ subscription }) => subscription.interrupt(failure));
    return pacer.afterBacklog();
  }

  #remove(remote: RemoteSubscription): void {
    this.#open.delete(remote);
    if (this.#open.size === 0) this.#timer.stop();
  }

  /** A client that only listens sends nothing, and would not notice a replica that disappears without a word. */
  #checkConnections(): void {
    this.#timer.start(CHECK_INTERVAL_MS, () => this.#checkConnections());
    this.#dispatcher.cluster.expectNews();
  }
}

const CHECK_INTERVAL_MS = 1000;

/** Keeps one subscription attached to a replica. */
class RemoteSubscription implements EventSource, ResponseHandler {
  readonly subscription: BufferedSubscription<unknown>;
  readonly #dispatcher: Dispatcher;
  readonly #moves: ReaderTurns;
  readonly #onReleased: () => void;
  #attempt: { readonly link: ReplicaLink; readonly id: number } | null = null;
  /** The sequence up to which events have arrived, for the `Compacted` error. */
  #sequence = 0;
  /** The time since which no replica has served the subscription. */
  #unservedSince: number | null;
  #failures = 0;
  /** Set during a backoff, and while the subscription waits for its turn to move. */
  #isRouteDue = false;
  #isReleased = false;

  constructor(
    dispatcher: Dispatcher,
    moves: ReaderTurns,
    subscription: BufferedSubscription<unknown>,
    onReleased: () => void,
  ) {
    this.#moves = moves;
    this.subscription = subscription;
    this.#dispatcher = dispatcher;
    this.#onReleased = onReleased;
    this.#unservedSince = dispatcher.clock.now();
  }

  /** Moves the subscription to the client's current replica, unless it is there already. */
  route(): void {
    if (!this.#mustMove) return;
    const link = this.#dispatcher.cluster.routeToLeader;
    const unservedSince = this.#detach();
    if (link !== null) {
      this.#attach(link);
      return;
    }
    const failure = this.#dispatcher.failureSince(unservedSince);
    if (failure !== null) this.#fail(failure.why, failure.reason);
  }

  /** Calls `route` now or, if other subscriptions have used up this turn's slice, in a later one. */
  routeSoon(): void {
    if (this.#isRouteDue || !this.#mustMove) return;
    if (this.#moves.admit()) {
      this.route();
      return;
    }
    this.#isRouteDue = true;
    this.#moves.wait(() => {
      this.#isRouteDue = false;
      this.route();
    });
  }

  get #mustMove(): boolean {
    const { cluster, isClosing } = this.#dispatcher;
    const link = cluster.routeToLeader;
    return !this.#isReleased && !isClosing && (link === null || link !== this.#attempt?.link);
  }

  onSent(link: ReplicaLink, id: number): void {
    this.#attempt = { link, id };
  }

  onShipment({ events, sequence }: AddressedShipment): void {
    if (this.#unservedSince !== null) {
      this.#unservedSince = null;
      this.#failures = 0;
      this.subscription.setServed(true);
    }
    this.#sequence = sequence;
    this.subscription.receive(events, sequence);
  }

  onOutcome(outcome: Outcome): void {
    this.#attempt = null;
    if (this.#dispatcher.isClosing) return;
    this.#detach();
    if (outcome.kind === 'compacted') this.subscription.fail(new Compacted(this.#sequence, outcome.sequence));
    else if (outcome.kind === 'lost') this.#retry();
    else if (outcome.kind !== 'failed')
      this.subscription.fail(new Error(`unexpected answer to a subscription: ${outcome.kind}`));
    else if (mayOtherReplicaServe(outcome.failure)) this.#retry();
    else this.subscription.fail(errorOf(outcome.failure));
  }

  grant(credit: number): void {
    this.#attempt?.link.grant(this.#attempt.id, credit);
  }

  release(): void {
    this.#isReleased = true;
    this.#detach();
    this.#onReleased();
  }

  whyUnserved(): string {
    return this.#dispatcher.cluster.whyNoLeader;
  }

  #attach(link: ReplicaLink): void {
    const clusterId = link.topology?.clusterId;
    // A link that has just been closed remains the route until the view has handled that.
    if (link.topology === null || clusterId === null) return;
    if (clusterId === undefined) {
      this.#fail(`${link.id} runs a release of kontiki without subscriptions: upgrade it`, 'other-version');
      return;
    }
    if (!this.subscription.bindTo(clusterId)) return;
    const request = this.subscription.request();
    this.#sequence = request.after ?? 0;
    this.#dispatcher.cluster.isUsed = true;
    const tooLarge = link.send({ kind: 'subscribe', ...request }, 1, this);
    if (tooLarge !== null) this.#fail(`the request was not sent: ${tooLarge}`, 'too-large');
  }

  /** Leaves the current replica, and returns the time since which the subscription has been without one. */
  #detach(): number {
    this.#attempt?.link.cancel(this.#attempt.id);
    this.#attempt = null;
    this.subscription.setServed(false);
    this.#unservedSince ??= this.#dispatcher.clock.now();
    return this.#unservedSince;
  }

  #retry(): void {
    this.#failures += 1;
    if (this.#isRouteDue) return;
    this.#isRouteDue = true;
    this.#dispatcher.afterBackoff(this.#failures, () => {
      this.#isRouteDue = false;
      this.routeSoon();
    });
  }

  #fail(why: string, reason: ReadFailed['reason']): void {
    this.subscription.fail(new ReadFailed(`the subscription cannot be served: ${why}`, { reason }));
  }
}

const [NOT_LEADER, CLOSED, READ_FAILED] = [new NotLeader(null), new Closed(), new ReadFailed('')].map(
  ({ code }) => code,
);

/** Creates no error, because an election can end thousands of subscriptions in one turn. */
function mayOtherReplicaServe({ code, reason }: Failure): boolean {
  return code === NOT_LEADER || code === CLOSED || (code === READ_FAILED && reason === 'isolated');
}
