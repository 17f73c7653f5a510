import type { SessionId } from '../common/sessions/session-record.ts';

/**
 * The size of the unanswered commands at which a session sends no more. A connection and the log are first in, first
 * out, so this limits how long one client's large commands can delay a high-priority one.
 */
const UNANSWERED_BYTES_MAX = 4 * 1024 * 1024;
/** However slow the cluster is, the limit stays above this size. */
const UNANSWERED_BYTES_MIN = 128 * 1024;
const TARGET_MS_MIN = 1000;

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
  #bytesMax = UNANSWERED_BYTES_MAX;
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
    return this.#next < this.#lowestUnanswered + this.size && this.#bytes < this.#bytesMax;
  }

  /** The size of the unanswered commands, or null if they are too few to show how fast the cluster is. */
  get load(): number | null {
    return this.#bytes < UNANSWERED_BYTES_MIN ? null : this.#bytes;
  }

  /**
   * Limits the unanswered commands to what the cluster serves in an eighth of a timeout. A command that was sent can no
   * longer be dropped, so under overload a larger window would fill with commands whose callers have left.
   *
   * @param load - The value of `load` when a command was sent, which has now ended after `latencyMs`.
   * @param isApplied - False if it was refused or given up. Serving it would have taken longer, so the limit cannot rise.
   */
  adapt(load: number, latencyMs: number, timeoutMs: number, isApplied = true): void {
    const bytes = (load * Math.max(TARGET_MS_MIN, timeoutMs / 8)) / latencyMs;
    this.#bytesMax = Math.min(
      Math.max(bytes, UNANSWERED_BYTES_MIN),
      isApplied ? UNANSWERED_BYTES_MAX : this.#bytesMax,
    );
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
