import { Closed } from '../common/errors.ts';
import { assertOptions, withMethods } from '../common/option-checks.ts';
import type { PlainLogger } from '../common/plain-logger.ts';
import { aLogger } from '../common/plain-logger.ts';
import { copyData } from '../definition/data.ts';
import { nextShared } from '../definition/watches/shared-value.ts';
import type { Watch, WatchOptions } from '../definition/watches/watch.ts';
import { onAbort } from '../platform/on-abort.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { Timer } from '../platform/timer.ts';
import { type OptionTable, unchecked } from '../raft/option-validation.ts';
import { logRepeatedFailure } from './failure-log.ts';
import { eventOf, keepAliveAt, resultErrorOf, withTime } from './json-event.ts';
import { processState } from './process-state.ts';

/** The options of `eventStream` and `sendEventStream`. */
export interface EventStreamOptions {
  /** Ends the stream without an error, for example when the server stops or a login expires. */
  readonly signal?: AbortSignal | undefined;
  /** Ends the stream once its watch has been without a current replica for this many milliseconds. Default: 5,000. */
  readonly timeoutMs?: number | undefined;
  /** Gets the failures that end a stream. Default: the logger of `sharedService`, or else lines of text on stderr. */
  readonly logger?: PlainLogger | undefined;
}

/** A query of a bound definition. */
export interface WatchableQuery {
  watch(input: never, options?: WatchOptions): Watch<unknown>;
}

/** Returns the value of a result. */
type Result = () => unknown;

const TIMEOUT_MS = 5000;
/** An event is fresh in `liveValue` for 12 s, so one keep-alive can be 7 s late. nginx gives up after 60 s. */
const KEEP_ALIVE_MS = 5000;
/** A framework may drop a response without cancelling its body, as Next.js does if the browser has already left. */
const UNREAD_MS_MAX = 60_000;
/** A large event is read in parts, so that a slow reader is not mistaken for one that has gone. */
const CHUNK_BYTES_MAX = 64 * 1024;

const streamOptions: OptionTable<EventStreamOptions> = {
  signal: withMethods('addEventListener'),
  timeoutMs: unchecked,
  logger: aLogger('info', 'warn', 'error'),
};

/**
 * The bytes of one event stream, for one reader. It holds only the latest result and the event that is being read, so a slow
 * reader skips values. Its watch, timer and listeners are all released by `end`.
 */
export class QueryEvents {
  readonly #watch: Watch<unknown>;
  readonly #logger: PlainLogger | undefined;
  readonly #clock = nodeClock();
  readonly #createdAt = this.#clock.now();
  /** Measures the silence while the reader waits, and otherwise the reader's absence. */
  readonly #timer = new Timer(this.#clock);
  readonly #ended = new AbortController();
  readonly #stopListening: (() => void)[];
  /** The elapsed time at which the last event began. Its value was the latest then. */
  #eventAtMs = 0;
  #latest: Result | null = null;
  #isUnreadBegun = false;
  #unread: Uint8Array | null = null;
  #reader: ((chunk: Uint8Array | null) => void) | null = null;

  /** @throws TypeError or InvalidOptions if an argument is invalid. */
  constructor(query: WatchableQuery, input: unknown, options: EventStreamOptions = {}) {
    if (typeof query?.watch !== 'function')
      throw new TypeError(
        'expected a query of a bound definition, such as `counter.total`, without calling it',
      );
    assertOptions(options, streamOptions);
    if (Object(input).signal instanceof AbortSignal)
      throw new TypeError("the query's input has the options of the stream. Pass undefined before them");
    this.#watch = query.watch(input as never, { timeoutMs: options.timeoutMs ?? TIMEOUT_MS });
    this.#logger = options.logger ?? processState.service?.logger;
    const signals = [options.signal, processState.service?.stopping];
    this.#stopListening = signals.map((signal) => onAbort(signal, () => this.end()));
    if (signals.some((signal) => signal?.aborted)) this.end();
  }

  /** Aborts when the stream ends. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Resolves once the first event is ready, or the stream has ended.
   *
   * @throws What the watch throws before its first value, or a TypeError if that value has no JSON form.
   */
  async open(): Promise<void> {
    try {
      const first = await this.#nextResult();
      if (first === null || this.ended.aborted) return this.end();
      this.#begin(first);
    } catch (error) {
      this.end();
      throw this.#loggedResultError(error) ?? error;
    }
    this.#awaitReader();
    void this.#follow();
  }

  /** Resolves with the next bytes, or with null at the end. It never rejects. Wait for one call before the next. */
  read(): Promise<Uint8Array | null> {
    if (this.ended.aborted) return Promise.resolve(null);
    return new Promise((resolve) => {
      this.#reader = resolve;
      this.#answer();
    });
  }

  /** It is idempotent. */
  end(): void {
    if (this.ended.aborted) return;
    this.#ended.abort(null);
    this.#timer.stop();
    for (const stop of this.#stopListening) stop();
    void this.#watch.return();
    this.#reader?.(null);
    this.#reader = this.#latest = this.#unread = null;
  }

  /** The loop does not wait for the reader, so that a failure of the watch ends the stream at once. */
  async #follow(): Promise<void> {
    try {
      for (;;) {
        const result = await this.#nextResult();
        if (result === null || this.ended.aborted) break;
        this.#latest = result;
        this.#answer();
      }
    } catch (error) {
      // A shutdown or a hot reload closes the service on purpose.
      const isClosed = error instanceof Closed && error.reason === 'closed';
      if (!isClosed && this.#loggedResultError(error) === null)
        logRepeatedFailure(this.#logger, 'warn', `an event stream has ended: ${messageOf(error)}`);
    }
    this.end();
  }

  /** An application's wrapper of a watch has only `next`, and can yield what is not data. */
  async #nextResult(): Promise<Result | null> {
    const watch: Watch<unknown> & { [nextShared]?(): Promise<IteratorResult<Result>> } = this.#watch;
    const shared = await watch[nextShared]?.();
    if (shared !== undefined) return shared.done ? null : shared.value;
    const own = await watch.next();
    if (own.done) return null;
    const data = copyData(own.value, 'result');
    return () => data;
  }

  /** Gives a waiting reader the next bytes, or a keep-alive if there are none in time. */
  #answer(): void {
    if (this.#reader === null) return;
    try {
      if (this.#unread === null && this.#latest !== null) {
        this.#begin(this.#latest);
        this.#latest = null;
      }
    } catch {
      this.end();
      return;
    }
    if (this.#unread !== null) this.#givePartOf(this.#unread);
    // The time counts from the beginning of the last event, because a page that took long to read it is no longer live.
    else this.#timer.start(this.#eventAtMs + KEEP_ALIVE_MS - this.#elapsedMs, () => this.#giveKeepAlive());
  }

  get #elapsedMs(): number {
    return this.#clock.now() - this.#createdAt;
  }

  #begin(result: Result): void {
    this.#unread = this.#serialize(result);
    this.#isUnreadBegun = false;
    this.#eventAtMs = this.#elapsedMs;
  }

  #givePartOf(unread: Uint8Array): void {
    const part = unread.subarray(0, CHUNK_BYTES_MAX);
    this.#unread = unread.length > CHUNK_BYTES_MAX ? unread.subarray(CHUNK_BYTES_MAX) : null;
    this.#give(this.#isUnreadBegun ? part : withTime(this.#eventAtMs, part));
    this.#isUnreadBegun = true;
  }

  #giveKeepAlive(): void {
    this.#eventAtMs = this.#elapsedMs;
    this.#give(keepAliveAt(this.#eventAtMs));
  }

  #give(chunk: Uint8Array): void {
    this.#reader?.(chunk);
    this.#reader = null;
    this.#awaitReader();
  }

  #awaitReader(): void {
    this.#timer.start(UNREAD_MS_MAX, () => this.end());
  }

  #loggedResultError(error: unknown): TypeError | null {
    const resultError = resultErrorOf(error);
    if (resultError !== null) logRepeatedFailure(this.#logger, 'error', resultError.message);
    return resultError;
  }

  /** The error is a bug in the query, so it is logged even if a route turns it into a status. */
  #serialize(result: Result): Uint8Array {
    try {
      return eventOf(result);
    } catch (error) {
      logRepeatedFailure(this.#logger, 'error', messageOf(error));
      throw error;
    }
  }
}
