import type { SessionId } from '../node/sessions/session-record.ts';

/** The sequences of one session: which is next, and from which on answers are still wanted (dissertation 6.3). */
export class SessionWindow {
  readonly id: SessionId;
  readonly size: number;
  #next = 1;
  #lowestUnanswered = 1;
  /** Above the lowest; most end in their order, and never come here. */
  readonly #released = new Set<number>();

  constructor(id: SessionId, size: number) {
    this.id = id;
    this.size = size;
  }

  /** Never above a sequence that is taken and not released: the cluster forgets the results below it. */
  get lowestUnanswered(): number {
    return this.#lowestUnanswered;
  }

  get hasRoom(): boolean {
    return this.#next < this.#lowestUnanswered + this.size;
  }

  take(): number {
    this.#next += 1;
    return this.#next - 1;
  }

  /** Answered or not, nobody asks for it any more. Once for each. */
  release(sequence: number): void {
    if (sequence !== this.#lowestUnanswered) {
      this.#released.add(sequence);
      return;
    }
    do this.#lowestUnanswered += 1;
    while (this.#released.size > 0 && this.#released.delete(this.#lowestUnanswered));
  }
}
