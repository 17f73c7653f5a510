// The caller's side of `query.watch`. The node or client does the waiting and sharing (common/watches), and this file the encoding.
import { msgpackCodec, untrustedMsgpackCodec } from '../../../common/codec/command-codec.ts';
import { CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import type { SubscribeOptions, Subscription } from '../../../common/subscriptions/subscription.ts';
import type { WatchingOptions } from '../../../common/watches/feeds.ts';
import { type WatchedResult, watchedCall } from '../../../common/watches/protocol.ts';
import type { WatchDelivery } from '../../../common/watches/viewer.ts';
import { ownCopy } from '../../../platform/bytes/own-copy.ts';
import { type OptionTable, unchecked, validateOptions } from '../../../raft/option-validation.ts';
import { type DefinedCall, type Outcome, ofStream, settle } from '../../base/envelope.ts';
import { ATTEMPTS_MAX } from '../call-sender.ts';
import { takeValue } from './decoded-result.ts';
import { encodedResultOf } from './encoded-result.ts';
import { nextShared, nextVersioned } from './shared-value.ts';

/** The options of `watch`. */
export interface WatchOptions {
  /** Ends the loop with `ReadFailed`, whose reason is `aborted`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Ends the loop with `ReadFailed`, whose reason is `timed-out`, once the watch has been without a replica that is current or
   * catching up for this many milliseconds. Default: it waits for as long as it takes.
   */
  readonly timeoutMs?: number | undefined;
}

/**
 * The results of a query, as they change. Consume it with `for await`. The first value is a linearizable read, and each later one
 * is the result on a later state. The watch begins with the loop, and holds resources until that ends.
 *
 * The iteration throws what a call of the query would, or `Overloaded`; see docs/reference/definitions.md#watches.
 */
export interface Watch<Value> extends AsyncIterableIterator<Value>, AsyncDisposable {
  /** Ends the watch without an error. A pending call of `next` resolves as done. */
  return(): Promise<IteratorResult<Value>>;
}

interface WatchTarget {
  readonly clusterId?: string | null | undefined;
  subscribe(stream: string, options?: SubscribeOptions): Subscription<unknown>;
}

/** One attempt at the watched query. See `CallSender`. */
export interface WatchedCall {
  readonly envelope: DefinedCall | Promise<DefinedCall>;
  /** Returns the next attempt if the refusal concerns only the format of the call, and otherwise null. */
  after(refusal: CommandRefused): WatchedCall | null;
}

const DONE = Object.freeze({ done: true, value: undefined });
const watchOptions: OptionTable<WatchOptions> = { signal: unchecked, timeoutMs: unchecked };
const calls = msgpackCodec<DefinedCall>();
const outcomes = untrustedMsgpackCodec<Outcome>();

/** This is not a generator, because the `return` of one would wait for the next value. */
export class QueryWatch implements Watch<unknown> {
  readonly #target: WatchTarget;
  readonly #name: string;
  readonly #options: WatchOptions;
  /** The input is copied at once, but its refusal waits for the loop. */
  #call: Promise<WatchedCall>;
  #opening: Promise<void> | null = null;
  #results: Subscription<WatchedResult> | null = null;
  #isEnded = false;
  /** Null unless the watch serves an event stream. */
  #stream: { readonly asksForVersion: boolean } | null = null;

  constructor(target: WatchTarget, name: string, prepare: () => WatchedCall, options: WatchOptions = {}) {
    this.#target = target;
    this.#name = name;
    this.#options = options;
    this.#call = new Promise((resolve) => {
      const problems = validateOptions(options, watchOptions);
      if (problems.length > 0) throw new InvalidOptions(problems);
      const call = prepare();
      resolve(Promise.resolve(call.envelope).then(() => call));
    });
    this.#call.catch(() => {});
  }

  next(): Promise<IteratorResult<unknown>> {
    return this.#next(takeValue);
  }

  [nextShared](): Promise<IteratorResult<unknown>> {
    this.#stream ??= { asksForVersion: false };
    return this.#next(({ event }) => encodedResultOf(event).result);
  }

  async [nextVersioned](): Promise<IteratorResult<unknown>> {
    this.#stream ??= { asksForVersion: true };
    let latest: WatchedResult | undefined;
    try {
      return await this.#next(({ event }) => {
        latest = event;
        return { ...encodedResultOf(event), clusterId: this.#target.clusterId };
      });
    } catch (refusal) {
      if (latest === undefined || !(refusal instanceof CommandRefused)) throw refusal;
      // An activation can be the cause of a refusal.
      const outcome = outcomes.decode(latest.outcome);
      const result = (): unknown => settle(outcome);
      return {
        done: false,
        value: { result, refusal, version: outcome[3], clusterId: this.#target.clusterId },
      };
    }
  }

  async #next(take: (delivery: WatchDelivery) => unknown): Promise<IteratorResult<unknown>> {
    try {
      for (let attempts = 1; ; attempts += 1) {
        const next = await this.#nextResult();
        try {
          return next === null ? DONE : { done: false, value: take(next) };
        } catch (error) {
          await this.#changeFormat(error, attempts);
        }
      }
    } catch (error) {
      await this.return();
      throw error;
    }
  }

  async #nextResult(): Promise<WatchDelivery | null> {
    if (this.#results === null && !this.#isEnded) {
      this.#opening ??= this.#open();
      await this.#opening;
    }
    const results = this.#results;
    const next = await results?.next();
    if (next !== undefined && next.done !== true) return next.value;
    // Another call of `next` has replaced the subscription.
    return results === this.#results || this.#isEnded ? null : this.#nextResult();
  }

  /** @throws the error, unless it asks for the other format. */
  async #changeFormat(error: unknown, attempts: number): Promise<void> {
    const call = await this.#call;
    if (!(error instanceof CommandRefused)) throw error;
    const again = attempts < ATTEMPTS_MAX ? call.after(error) : null;
    if (again === null) throw error;
    this.#call = Promise.resolve(again);
    this.#results?.close();
    this.#results = null;
    this.#opening = null;
  }

  async return(): Promise<IteratorResult<unknown>> {
    this.#isEnded = true;
    this.#results?.close();
    this.#results = null;
    return DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async #open(): Promise<void> {
    const query = await (await this.#call).envelope;
    if (this.#isEnded) return;
    const call = this.#stream === null ? query : ofStream(query, this.#stream.asksForVersion);
    const { signal, timeoutMs } = this.#options;
    const options: WatchingOptions = { signal, timeoutMs, [watchedCall]: ownCopy(calls.encode(call)) };
    this.#results = this.#target.subscribe(`${this.#name}.watch`, options) as Subscription<WatchedResult>;
  }
}
