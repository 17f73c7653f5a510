// The `meta` that the handlers, queries and migrations of a definition receive.
import type { Index } from '../../raft/log/entry.ts';
import type { Stamp } from '../../storage/library-format.ts';
import type { StreamDeclaration } from './tables.ts';

/**
 * The third parameter of a command or timer. It is equal on every replica, and valid only while the handler
 * runs.
 *
 * @typeParam TimerName - The names of the definition's `timers`.
 * @typeParam Streams - The type of the definition's `events`.
 */
export interface HandlerMeta<TimerName extends string = never, Streams = Record<never, never>> {
  /** The position of the entry in the log. Several timers can fire at one. */
  readonly index: Index;
  /** The version that is active at this entry, also in a replay. */
  readonly version: number;
  /** The log's time in milliseconds. It is a duration that starts at 0 and never decreases, not a date. */
  readonly time: number;
  /** The name in the caller's credential. It is null for a holder of the secret or of a certificate, and in a timer. */
  readonly caller: string | null;
  /** The user whom the calling process has named, as in `bind(target, { user })`. It is null otherwise, and in a timer. */
  readonly user: string | null;
  /** The id of the lease through which the command was called, as in `bind(lease)`. It is null otherwise, and in a timer. */
  readonly lease: number | null;
  /**
   * A fencing token. It is greater than that of every earlier entry, and unlike `index` also after a restore. It needs
   * `replicate: 'writes'`.
   */
  readonly token: number;
  /** The leader's wall-clock time, and a random seed. */
  readonly stamp: Stamp;
  readonly timers: {
    /**
     * Calls the timer's handler with `id` once. It replaces a pending call with that id.
     *
     * @param when - The least delay in milliseconds, which does not pass while all members are down. Or a date that the
     *   leader's wall clock must reach, except with `replicate: 'commands'`. A timestamp as a number fails the call.
     */
    set(timer: TimerName, id: string, when: number | Date): void;
    cancel(timer: TimerName, id: string): void;
  };
  /**
   * Appends a copy of the event to a stream, and returns its sequence.
   *
   * @param options - Subscribers can filter by `keys`.
   */
  emit<Name extends keyof Streams>(
    stream: Name,
    event: EventOf<Streams[Name]>,
    options?: { readonly keys?: readonly string[] | undefined },
  ): number;
}

/** The third parameter of a query. */
export type QueryMeta = Pick<HandlerMeta, 'version' | 'caller' | 'user'>;

export type EventOf<Stream> = Stream extends StreamDeclaration<infer Event> ? Event : never;

/** The second parameter of `migrate`. */
export interface MigrationMeta<TimerName extends string = string> {
  readonly timers: {
    /**
     * Calls the timer's handler with `id` once the version is active, and the leader's wall clock has reached the date. It
     * needs `replicate: 'writes'`. The trial fails if that timer is pending with a delay.
     */
    set(timer: TimerName, id: string, date: Date): void;
  };
}
