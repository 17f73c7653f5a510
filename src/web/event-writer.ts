import { assertOptions, withMethods } from '../common/option-checks.ts';
import { aLogger, type PlainLogger } from '../common/plain-logger.ts';
import { onAbort } from '../platform/on-abort.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { Timer } from '../platform/timer.ts';
import { type OptionTable, unchecked } from '../raft/option-validation.ts';
import { logRepeatedFailure } from './failure-log.ts';
import { keepAliveAt, renewalAt, withHead } from './json-event.ts';
import { processState } from './process-state.ts';

/** The options of `liveEndpoint`, `eventStream` and their forms for `node:http`. */
export interface EventStreamOptions {
  /** Ends the stream without an error, for example when the server stops or a login expires. */
  readonly signal?: AbortSignal | undefined;
  /** Ends a watch once it has been without a current replica for this many milliseconds. Default: 5,000. */
  readonly timeoutMs?: number | undefined;
  /** Gets the failures that end a watch. Default: the logger of `sharedService`, or else lines of text on stderr. */
  readonly logger?: PlainLogger | undefined;
}

export interface StreamEvent {
  readonly type?: string;
  /** The line of data, and the end of the event. */
  readonly data: Uint8Array;
}

const TIMEOUT_MS = 5000;
/** An event is fresh in a page for 12 s, so one keep-alive can be 7 s late. nginx gives up after 60 s. */
const KEEP_ALIVE_MS = 5000;
/** A framework may drop a response without cancelling its body, as Next.js does if the browser has already left. */
const UNREAD_MS_MAX = 60_000;
/** A route checks a login only when it runs, so a stream ends at an age in this range, and its page reconnects. */
const AGE_MS = { min: 240_000, spread: 60_000 };
/** A large event is read in parts, so that a slow reader is not mistaken for one that has gone. */
const CHUNK_BYTES_MAX = 64 * 1024;

const streamOptions: OptionTable<EventStreamOptions> = {
  signal: withMethods('addEventListener'),
  timeoutMs: unchecked,
  logger: aLogger('info', 'warn', 'error'),
};

/**
 * The bytes of one event stream, for one reader. It holds only the event that is being read and the latest event of each value,
 * so a slow reader skips results. The values take turns. `end` releases the timer and the listeners.
 *
 * Once the stream has reached its age, it takes no further event, and ends when the reader has had the earlier ones. So a slow link
 * still gets its values, but reading slowly gives no access to later ones.
 */
export class EventWriter {
  /** The timeout of the stream's watches. */
  readonly timeoutMs: number;
  readonly #logger: PlainLogger | undefined;
  readonly #clock = nodeClock();
  readonly #createdAt = this.#clock.now();
  /** The microseconds of the clock spread the pages that have connected together, as after a deploy. */
  readonly #ageMs = AGE_MS.min + Math.floor((1000 * this.#createdAt) % AGE_MS.spread);
  /** Measures the silence while the reader waits, and otherwise the reader's absence. */
  readonly #timer = new Timer(this.#clock);
  readonly #ended = new AbortController();
  readonly #stopListening: (() => void)[];
  /** A replaced event keeps its place in the order of the map. */
  readonly #pending = new Map<number, () => StreamEvent | null>();
  /** The elapsed time at which the last event began. Its value was the latest then. */
  #eventAtMs = 0;
  #unread: StreamEvent | null = null;
  #isUnreadBegun = false;
  #reader: ((chunk: Uint8Array | null) => void) | null = null;

  /** @throws InvalidOptions */
  constructor(options: EventStreamOptions = {}) {
    assertOptions(options, streamOptions);
    this.timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
    this.#logger = options.logger ?? processState.service?.logger;
    const signals = [options.signal, processState.service?.stopping];
    this.#stopListening = signals.map((signal) => onAbort(signal, () => this.end()));
    if (signals.some((signal) => signal?.aborted)) this.end();
  }

  /** Aborts when the stream ends. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /** Starts to wait for the reader. */
  open(first?: StreamEvent): void {
    if (this.ended.aborted) return;
    if (first !== undefined) this.#begin(first);
    this.#awaitReader();
  }

  /** @param create - Called only if the reader is ready before the value's next event. Null ends the stream. */
  put(valueIndex: number, create: () => StreamEvent | null): void {
    if (this.ended.aborted) return;
    if (!this.#isExpired) this.#pending.set(valueIndex, create);
    this.#answer();
  }

  /** Resolves with the next bytes, or with null at the end. It never rejects. Wait for one call before the next. */
  read(): Promise<Uint8Array | null> {
    if (this.ended.aborted) return Promise.resolve(null);
    return new Promise((resolve) => {
      this.#reader = resolve;
      this.#answer();
    });
  }

  log(level: 'warn' | 'error', message: string): void {
    logRepeatedFailure(this.#logger, level, message);
  }

  /** It is idempotent. */
  end(): void {
    if (this.ended.aborted) return;
    this.#ended.abort(null);
    this.#timer.stop();
    for (const stop of this.#stopListening) stop();
    this.#reader?.(null);
    this.#reader = this.#unread = null;
    this.#pending.clear();
  }

  /** Gives a waiting reader the next bytes, or a keep-alive if there are none in time. */
  #answer(): void {
    if (this.#reader === null) return;
    const [next] = this.#pending;
    if (this.#unread === null && next !== undefined) {
      const [valueIndex, create] = next;
      this.#pending.delete(valueIndex);
      const event = create();
      if (event === null) {
        this.end();
        return;
      }
      this.#begin(event);
    }
    if (this.#unread !== null) this.#givePartOf(this.#unread);
    else if (this.#isExpired) this.#giveRenewal();
    // The time counts from the beginning of the last event, because a page that took long to read it is no longer live.
    else this.#timer.start(this.#eventAtMs + KEEP_ALIVE_MS - this.#elapsedMs, () => this.#giveKeepAlive());
  }

  get #elapsedMs(): number {
    return this.#clock.now() - this.#createdAt;
  }

  get #isExpired(): boolean {
    return this.#elapsedMs >= this.#ageMs;
  }

  #begin(event: StreamEvent): void {
    this.#unread = event;
    this.#isUnreadBegun = false;
    this.#eventAtMs = Math.min(this.#elapsedMs, this.#ageMs);
  }

  #givePartOf({ type, data }: StreamEvent): void {
    const part = data.subarray(0, CHUNK_BYTES_MAX);
    this.#unread = data.length > CHUNK_BYTES_MAX ? { data: data.subarray(CHUNK_BYTES_MAX) } : null;
    this.#give(this.#isUnreadBegun ? part : withHead(type, this.#eventAtMs, part));
    this.#isUnreadBegun = true;
  }

  #giveKeepAlive(): void {
    this.#eventAtMs = Math.min(this.#elapsedMs, this.#ageMs);
    this.#give(keepAliveAt(this.#eventAtMs));
  }

  #giveRenewal(): void {
    this.#give(renewalAt(this.#ageMs));
    this.end();
  }

  #give(chunk: Uint8Array): void {
    this.#reader?.(chunk);
    this.#reader = null;
    this.#awaitReader();
  }

  #awaitReader(): void {
    this.#timer.start(UNREAD_MS_MAX, () => this.end());
  }
}
