import { untrustedMsgpackCodec } from '../../common/codec/command-codec.ts';
import { Closed } from '../../common/errors.ts';
import { BufferedSubscription } from '../../common/subscriptions/buffered-subscription.ts';
import { EventDecoder } from '../../common/subscriptions/event-decoder.ts';
import { ReaderTurns } from '../../common/subscriptions/reader-turns.ts';
import type { SubscribeOptions, Subscription } from '../../common/subscriptions/subscription.ts';
import { Feeds, isWatching } from '../../common/watches/feeds.ts';
import type { Heap } from '../../platform/heap.ts';
import { Pacer } from '../../platform/slices.ts';
import { Timer } from '../../platform/timer.ts';
import type { Dispatcher } from '../dispatcher.ts';
import { RemoteSubscription } from './remote-subscription.ts';
import { RemoteWatch } from './remote-watch.ts';
import type { RoutedStream, StreamParts } from './routed-stream.ts';

const CHECK_INTERVAL_MS = 1000;

/**
 * The subscriptions and watches of a client. They use the same replica as its commands, which is the leader if it is
 * reachable, because the leader applies an entry first.
 */
export class RemoteStreams implements StreamParts {
  readonly dispatcher: Dispatcher;
  readonly moves: ReaderTurns;
  readonly #decoder = new EventDecoder(untrustedMsgpackCodec());
  readonly #turns: ReaderTurns;
  readonly #feeds: Feeds;
  readonly #open = new Set<RoutedStream>();
  readonly #timer: Timer;
  #watchRefusal: Closed | null = null;

  constructor(dispatcher: Dispatcher, heap: Heap | null) {
    const { clock } = dispatcher;
    this.dispatcher = dispatcher;
    this.moves = new ReaderTurns(clock);
    this.#timer = new Timer(clock);
    this.#turns = new ReaderTurns(clock);
    this.#feeds = new Feeds(clock, heap, (feed) =>
      this.#add(new RemoteWatch(this, feed, () => this.#watchRefusal)),
    );
    dispatcher.onClusterChange = () => {
      for (const stream of this.#open) stream.routeSoon();
    };
  }

  subscribe<Event>(stream: string, options: SubscribeOptions): Subscription<Event> {
    if (isWatching(options)) return this.#feeds.watch(options);
    const subscription = new BufferedSubscription<unknown>(this.dispatcher.clock, this.#decoder, this.#turns);
    const remote = new RemoteSubscription(this, subscription);
    if (this.dispatcher.isClosing) subscription.fail(new Closed(null, 'client'));
    else if (subscription.open(stream, options, remote)) this.#add(remote).route();
    return subscription as Subscription<Event>;
  }

  /** Returns a promise if some streams end only in later turns. */
  close(): Promise<void> | undefined {
    const error = new Closed(null, 'client');
    const pacer = new Pacer(this.dispatcher.clock);
    pacer.runEach([...this.#open], (stream) => stream.interrupt(error));
    return pacer.afterBacklog();
  }

  /** Ends the watches of queries with this error, and refuses new ones until it is called with null. */
  refuseWatches(error: Closed | null): void {
    this.#watchRefusal = error;
    if (error === null) return;
    const watches = [...this.#open].filter((stream) => stream instanceof RemoteWatch);
    new Pacer(this.dispatcher.clock).runEach(watches, (watch) => watch.interrupt(error));
  }

  onReleased(stream: RoutedStream): void {
    this.#open.delete(stream);
    if (this.#open.size === 0) this.#timer.stop();
  }

  #add<Stream extends RoutedStream>(stream: Stream): Stream {
    this.#open.add(stream);
    if (!this.#timer.isRunning && !this.dispatcher.isClosing) this.#checkConnections();
    return stream;
  }

  /** A client that only listens sends nothing, and would not notice a replica that disappears without a word. */
  #checkConnections(): void {
    this.#timer.start(CHECK_INTERVAL_MS, () => this.#checkConnections());
    this.dispatcher.cluster.expectNews();
  }
}
