import type { SessionId } from '../common/sessions/session-record.ts';

/**
 * The size of the unanswered commands at which a session sends no more. A connection and the log are first in, first
 * out, so this limits how long one client's large commands can delay a high-priority one.
 */
const UNANSWERED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Tracks the sequence numbers of one session: the next one to assign, and the lowest one that still awaits an
 * answer (dissertation 6.3).
 */
export class SessionWindow {
  readonly id: SessionId;
  readonly size: number;
  /** The `ClusterView.generation` in which the session was opened. */
  readonly generation: number;
  #bytes = 0;
  #next = 1;
  #lowestUnanswered = 1;
  /**
   * The sequence numbers of commands that finished while an earlier command was still unanswered. Most
   * commands finish in order and never enter this set.
   */
  readonly #released = new Set<number>();

  constructor(id: SessionId, size: number, generation = 0) {
    this.id = id;
    this.size = size;
    this.generation = generation;
  }

  /**
   * The lowest sequence number whose command has not finished. The client sends this number with each
   * command, and the cluster discards the cached results below it, so it must never advance past a pending
   * command.
   */
  get lowestUnanswered(): number {
    return this.#lowestUnanswered;
  }

  get hasRoom(): boolean {
    return this.#next < this.#lowestUnanswered + this.size && this.#bytes < UNANSWERED_BYTES_MAX;
  }

  /** Returns the sequence number for a command of this size. */
  take(bytes = 0): number {
    this.#bytes += bytes;
    this.#next += 1;
    return this.#next - 1;
  }

  /**
   * Marks a sequence number as finished, whether it was answered or abandoned. Call this once per sequence
   * number, with the size that was given to `take`.
   */
  release(sequence: number, bytes = 0): void {
    this.#bytes -= bytes;
    if (sequence !== this.#lowestUnanswered) {
      this.#released.add(sequence);
      return;
    }
    do this.#lowestUnanswered += 1;
    while (this.#released.size > 0 && this.#released.delete(this.#lowestUnanswered));
  }
}
