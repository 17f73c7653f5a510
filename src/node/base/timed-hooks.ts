import type { CommandRefused } from '../../common/errors.ts';
import type { Index } from '../../raft/log/entry.ts';

/**
 * The hooks that give a state machine the log's time, timers and events. If it declares `timers`, `events` or
 * `clusterChanged`, its `apply` receives a `TimedMeta`.
 */
export interface TimedHooks<Meta> {
  /** Enables `meta.timers`. */
  readonly timers?: {
    /**
     * Called once for each timer that is due. Like `apply`, it runs at the same log index on every replica and
     * must be deterministic.
     *
     * @throws CommandRefused to drop the timer; throw it before changing any state. Any other error stops the replica.
     */
    fire(timer: Timer, meta: Meta): void | Promise<void>;
  };
  /** Declares the streams of `meta.emit` by name. The limits of the current leader apply on every replica. */
  readonly events?: { readonly [stream: string]: StreamOptions };
  /**
   * Called once in a cluster that `restore` or `recover` created, before its first timer and first new command.
   * It runs at the same log index on every replica and must be deterministic. Any error stops the replica.
   */
  clusterChanged?(meta: Meta): void | Promise<void>;
  /**
   * The first of the state machine's `versions` that uses time, timers or events. Until that version is active,
   * the cluster can include replicas without these hooks. Default: 1.
   */
  readonly timedSince?: number;
}

/** The fields that `meta` gains in a state machine with `TimedHooks`. Do not keep them after the call ends. */
export interface TimeAndEvents {
  /**
   * The log's time in whole milliseconds. It is a duration that starts at 0 and never decreases, not a date. It
   * advances in steps of about 10 ms or more.
   */
  readonly time: number;
  readonly timers: Timers;
  /**
   * Appends an event to a stream, unless the command is refused. The event is encoded at once with the default
   * codec.
   *
   * @returns the event's sequence.
   * @throws TypeError, RangeError or ValueRefused if the stream is not declared or an argument is invalid.
   */
  emit(stream: string, event: unknown, options?: EmitOptions): number;
}

/** Changes the replicated timers. The changes of a refused command are discarded. */
export interface Timers {
  /**
   * Sets a timer that fires once, no earlier than `delayMs` from now. It replaces a pending timer of that name.
   *
   * @throws TypeError or RangeError if an argument is invalid, or the state machine has no `timers` hook.
   */
  set(name: string, delayMs: number): void;
  /** Cancels the pending timer of that name, if there is one. */
  cancel(name: string): void;
}

export interface Timer {
  readonly name: string;
  /** The `meta.time` at which the timer was set, plus its delay. */
  readonly dueAt: number;
}

/** The limits of a stream's history. The oldest events are discarded first, and the newest is always kept. */
export interface StreamOptions {
  /** The most events to keep. Default: 10,000. */
  readonly historyEvents?: number | undefined;
  /** The most bytes of encoded events and their keys to keep. Default: 16 MiB. */
  readonly historyBytes?: number | undefined;
}

export interface EmitOptions {
  /** The keys that the event concerns. Subscribers can filter by them. */
  readonly keys?: readonly string[] | undefined;
  /** The event's sequence, which must exceed the stream's last. Default: the last plus 1. */
  readonly sequence?: number | undefined;
}

/** A timer for which `timers.fire` threw `CommandRefused`. The call was undone, and the timer does not fire again. */
export interface TimerRefused extends Timer {
  /** The entry at which the timer fired. */
  readonly index: Index;
  readonly error: CommandRefused;
}
