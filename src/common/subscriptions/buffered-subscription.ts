import type { Clock } from '../../platform/clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { Timer } from '../../platform/timer.ts';
import { LinkedList } from '../collections/linked-list.ts';
import { InvalidOptions, ReadFailed } from '../errors.ts';
import { AwaitingCaller } from '../requests/caller.ts';
import { type GiveUp, refusalOf } from '../requests/request.ts';
import { CREDIT_MAX, costOf, type EncodedEvent } from './credit.ts';
import { ForeignCursor } from './cursor-errors.ts';
import { type EventDecoder, sharesEvents } from './event-decoder.ts';
import type { ReaderTurns } from './reader-turns.ts';
import { validateSubscription } from './subscribe-options.ts';
import type { Cursor, Delivery, KeyRange, SubscribeOptions, Subscription } from './subscription.ts';

/** The node or client that feeds a `BufferedSubscription`. */
export interface EventSource {
  grant(credit: number): void;
  /** Called once, when the subscription has ended for any reason. */
  release(): void;
  /** Explains why no replica serves the subscription, for its timeout error. */
  whyUnserved(): string;
}

/** The parameters that a replica needs to serve a subscription. */
export interface SubscriptionRequest {
  readonly stream: string;
  /** Null to start at the last sequence, after a linearizable read. */
  readonly after: number | null;
  readonly keys: KeyRange | null;
  readonly credit: number;
}

type Next<Event> = IteratorResult<Delivery<Event>, undefined>;

/**
 * The reader's end of a subscription, on a node or a client. It buffers encoded events, grants credit as they are
 * consumed, and keeps the position from which another replica can continue.
 */
export class BufferedSubscription<Event> implements Subscription<Event> {
  readonly #decoder: EventDecoder;
  readonly #turns: ReaderTurns;
  #isWaitingForTurn = false;
  #sharesEvents = false;
  #source: EventSource | null = null;
  #stream = '';
  #keys: KeyRange | null = null;
  #cluster: string | null = null;
  /** Every matching event up to this sequence has been buffered. */
  #received: number | null = null;
  /** Every matching event up to this sequence has been returned. Equal to `#received` if the buffer is empty. */
  #consumed = 0;
  #start: Cursor | null = null;
  #ready: AwaitingCaller<Cursor> | null = null;
  readonly #buffer = new LinkedList<EncodedEvent>();
  #bufferedCost = 0;
  /** The credit that was granted to the current replica, less the cost of the events received from it. */
  #credit = 0;
  /** The pending calls of `next`. There are none unless the buffer is empty, or they wait for their turn. */
  readonly #readers: AwaitingCaller<Next<Event>>[] = [];
  #isEnded = false;
  #failure: { readonly error: unknown } | null = null;
  #isFailureThrown = false;
  #timeoutMs: number | undefined;
  readonly #timer: Timer;
  #stopListening: (() => void) | null = null;

  constructor(clock: Clock, decoder: EventDecoder, turns: ReaderTurns) {
    this.#turns = turns;
    this.#timer = new Timer(clock);
    this.#decoder = decoder;
  }

  // ---- the reader's side

  get cursor(): Cursor | null {
    return this.#start === null ? null : { cluster: this.#start.cluster, sequence: this.#consumed };
  }

  /** Whether a reader is waiting for the next event. */
  get hasReader(): boolean {
    return this.#readers.length > 0;
  }

  ready(): Promise<Cursor> {
    if (this.#start !== null) return Promise.resolve(this.#start);
    if (this.#isEnded) return Promise.reject(this.#whyNotReady());
    this.#ready ??= new AwaitingCaller();
    return this.#ready.promise;
  }

  next(): Promise<Next<Event>> {
    const reader = new AwaitingCaller<Next<Event>>();
    this.#readers.push(reader);
    this.#answerReaders();
    return reader.promise;
  }

  return(): Promise<Next<Event>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  close(): void {
    this.#isFailureThrown = true;
    this.interrupt(null);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  // ---- the source's side

  /** Validates the caller's arguments. Returns false if the subscription has failed, and `source` is not used. */
  open(stream: string, options: SubscribeOptions, source: EventSource): boolean {
    const problems = validateSubscription(stream, options);
    const refused = problems.length > 0 ? new InvalidOptions(problems) : refusalOf(options, interrupted);
    if (refused !== null) {
      this.fail(refused);
      return false;
    }
    const { after, keys, signal, timeoutMs } = options;
    this.#source = source;
    this.#stream = stream;
    this.#sharesEvents = sharesEvents in options;
    this.#keys =
      keys === undefined ? null : { from: keys.from, ...(keys.to !== undefined && { to: keys.to }) };
    this.#cluster = typeof after === 'object' ? after.cluster : null;
    this.#received = typeof after === 'object' ? after.sequence : (after ?? null);
    this.#timeoutMs = timeoutMs;
    this.setServed(false);
    this.#stopListening = onAbort(signal, (cause) =>
      this.interrupt({ error: interrupted(false, 'aborted by the caller', { reason: 'aborted', cause }) }),
    );
    return true;
  }

  /** Ties the position to a cluster. If it belongs to another one, fails the subscription and returns false. */
  bindTo(cluster: string): boolean {
    if (this.#received === null || this.#cluster === null) this.#cluster = cluster;
    if (this.#cluster !== cluster) this.fail(new ForeignCursor(this.#cluster, cluster));
    return !this.#isEnded;
  }

  /** Returns the request with which a replica starts or continues the subscription. Earlier credit is void. */
  request(): SubscriptionRequest {
    this.#credit = Math.max(0, CREDIT_MAX - this.#bufferedCost);
    return { stream: this.#stream, after: this.#received, keys: this.#keys, credit: this.#credit };
  }

  /**
   * Accepts events, and the sequence up to which no matching event is missing. The first call after each request
   * has no events, and reports the starting position.
   */
  receive(events: readonly EncodedEvent[], sequence: number): void {
    if (this.#isEnded) return;
    for (const event of events) {
      this.#buffer.append(event);
      this.#bufferedCost += costOf(event);
      this.#credit -= costOf(event);
    }
    this.#received = sequence;
    if (this.#buffer.first === null) this.#consumed = sequence;
    if (this.#start === null) {
      this.#start = { cluster: this.#cluster ?? '', sequence };
      this.#ready?.resolve(this.#start);
    }
    this.#answerReaders();
  }

  /** Reports whether a replica that is current or catching up serves the subscription, which stops or starts the timeout. */
  setServed(isServed: boolean): void {
    const timeoutMs = this.#timeoutMs;
    if (timeoutMs === undefined || this.#isEnded) return;
    if (isServed) this.#timer.stop();
    else
      this.#timer.startIfIdle(timeoutMs, () => {
        const why = `no replica could serve it for ${timeoutMs} ms; ${this.#source?.whyUnserved()}`;
        this.fail(interrupted(false, why, { reason: 'timed-out', cause: undefined }));
      });
  }

  /** Ends the subscription. The iteration returns the buffered events, and then throws `error`. */
  fail(error: unknown): void {
    this.#end({ error });
    this.#answerReaders();
  }

  /** Ends the subscription, and discards the buffered events. */
  interrupt(failure: { readonly error: unknown } | null): void {
    for (let node = this.#buffer.first; node !== null; node = this.#buffer.first) this.#buffer.remove(node);
    this.#end(failure);
    this.#answerReaders();
  }

  #end(failure: { readonly error: unknown } | null): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#failure = failure;
    this.#timer.stop();
    this.#stopListening?.();
    this.#stopListening = null;
    this.#source?.release();
    this.#source = null;
    if (this.#start === null) this.#ready?.reject(this.#whyNotReady());
  }

  #whyNotReady(): unknown {
    return this.#failure === null
      ? new ReadFailed('the subscription was closed before it was ready', { reason: 'aborted' })
      : this.#failure.error;
  }

  #answerReaders(): void {
    while (this.#readers.length > 0 && (this.#buffer.first !== null || this.#isEnded)) {
      if (this.#buffer.first !== null && (this.#isWaitingForTurn || !this.#turns.admit())) {
        this.#waitForTurn();
        return;
      }
      this.#answerOne();
    }
  }

  #waitForTurn(): void {
    if (this.#isWaitingForTurn) return;
    this.#isWaitingForTurn = true;
    this.#turns.wait(() => {
      this.#isWaitingForTurn = false;
      this.#answerOne();
      this.#answerReaders();
    });
  }

  #answerOne(): void {
    const reader = this.#readers.shift();
    try {
      reader?.resolve(this.#take());
    } catch (error) {
      // An event that cannot be decoded must not become a gap, so it ends the subscription too.
      reader?.reject(error);
      this.close();
    }
  }

  #take(): Next<Event> {
    const node = this.#buffer.first;
    if (node === null) {
      if (this.#failure !== null && !this.#isFailureThrown) throw this.#failure.error;
      return { done: true, value: undefined };
    }
    const { sequence, bytes } = node.value;
    const event = (
      this.#sharesEvents ? this.#decoder.decodeShared(bytes) : this.#decoder.decode(bytes)
    ) as Event;
    this.#bufferedCost -= costOf(node.value);
    this.#buffer.remove(node);
    this.#consumed = this.#buffer.first === null ? (this.#received ?? sequence) : sequence;
    const free = CREDIT_MAX - this.#bufferedCost - this.#credit;
    if (free >= CREDIT_MAX / 2) {
      this.#credit += free;
      this.#source?.grant(free);
    }
    return { done: false, value: { event, cursor: { cluster: this.#cluster ?? '', sequence } } };
  }
}

const interrupted: GiveUp = (_inLog, why, interruption) =>
  new ReadFailed(`the subscription has ended: ${why}`, interruption);
