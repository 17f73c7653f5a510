import { Closed, CommandRefused } from '../common/errors.ts';
import { copyData } from '../definition/base/data.ts';
import {
  nextShared,
  nextVersioned,
  type VersionedResult,
} from '../definition/caller/watches/shared-value.ts';
import type { Watch, WatchOptions } from '../definition/caller/watches/watch.ts';
import { onAbort } from '../platform/on-abort.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { EventWriter } from './event-writer.ts';
import { eventOf, resultErrorOf } from './json-event.ts';

/** A query of a bound definition. */
export interface WatchableQuery {
  watch(input: never, options?: WatchOptions): Watch<unknown>;
}

/** An application's wrapper of a watch has neither method. */
interface InternalWatch extends Watch<unknown> {
  [nextShared]?(): Promise<IteratorResult<() => unknown>>;
  [nextVersioned]?(): Promise<IteratorResult<VersionedResult>>;
}

/** A shutdown or a hot reload closes the service on purpose. */
export const isShutdown = (error: unknown): boolean => error instanceof Closed && error.reason === 'closed';

/** The results of one query for a stream. Its watch ends with the stream. */
export class QueryResults {
  readonly #writer: EventWriter;
  readonly #watch: InternalWatch;

  /** @throws TypeError if an argument is invalid. */
  constructor(writer: EventWriter, query: WatchableQuery, input: unknown) {
    if (typeof query?.watch !== 'function')
      throw new TypeError(
        'expected a query of a bound definition, such as `counter.total`, without calling it',
      );
    if (Object(input).signal instanceof AbortSignal)
      throw new TypeError("the query's input has the options of the stream. Pass undefined before them");
    this.#writer = writer;
    this.#watch = query.watch(input as never, { timeoutMs: writer.timeoutMs });
    if (writer.ended.aborted) this.end();
    else onAbort(writer.ended, this.end);
  }

  readonly end = (): void => void this.#watch.return();

  /** Resolves with null at the end. */
  async next(): Promise<VersionedResult | null> {
    const shared = await this.#watch[nextShared]?.();
    if (shared !== undefined) return shared.done ? null : { result: shared.value };
    const own = await this.#watch.next();
    if (own.done) return null;
    // A wrapper can yield what is not data.
    const data = copyData(own.value, 'result');
    return { result: () => data };
  }

  /** Like `next`, but with the active version, if the watch can report it. */
  async nextVersioned(): Promise<VersionedResult | null> {
    const next = await this.#watch[nextVersioned]?.();
    if (next === undefined) return this.next();
    return next.done ? null : next.value;
  }

  /** Returns the data of a result's event. A TypeError is a bug in the query, so it is logged even if a route catches it. */
  serialize({ result }: VersionedResult): Uint8Array | TypeError {
    try {
      return eventOf(result);
    } catch (error) {
      this.#writer.log('error', messageOf(error));
      return error as TypeError;
    }
  }
}

/** Logs a query's result that is not data, and returns its TypeError. Returns null for any other error. */
export function loggedResultError(writer: EventWriter, error: unknown): TypeError | null {
  const resultError = resultErrorOf(error);
  if (resultError !== null) writer.log('error', resultError.message);
  return resultError;
}

/** Logs why a watch has ended, unless that is expected. A query refuses after each logout, for example. */
export function logEnd(writer: EventWriter, what: string, error: unknown): void {
  if (loggedResultError(writer, error) !== null || isShutdown(error) || error instanceof CommandRefused)
    return;
  writer.log('warn', `${what} has ended: ${messageOf(error)}`);
}
