import { LinkedList, type ListNode } from '../common/collections/linked-list.ts';
import type { OverdueWatch, TurnBacklog } from '../node/base/turn-backlog.ts';
import type { Clock } from '../platform/clock.ts';
import { SLICE_MS, Slices } from '../platform/slices.ts';

interface Waiter {
  readonly since: number;
  /** Serves the replica, and removes it from the list. */
  readonly serve: () => void;
}

/**
 * Runs the callbacks that all groups schedule for the end of the event-loop turn together. Their messages to one peer
 * then go out in one write, and their storage writes share one sync. A turn runs one slice of them, so that many busy
 * groups do not block the event loop.
 *
 * With enough busy groups, a callback therefore waits for longer than an election timeout. A turn that begins with
 * such a backlog first gives another slice to the replicas that are overdue (see `TurnBacklog`).
 */
export class SharedTurns implements TurnBacklog {
  /** The clock for the groups' nodes. */
  readonly clock: Clock;
  readonly #given: Clock;
  readonly #slices: Slices;
  #due: (() => void)[] = [];
  /** When the previous turn ended, if it left callbacks for this one. */
  #backlogAt: number | null = null;
  /** The replicas that wait for a drain, oldest first. */
  readonly #waiting = new LinkedList<Waiter>();

  constructor(clock: Clock) {
    this.#given = clock;
    this.#slices = new Slices(clock);
    this.clock = {
      now: () => clock.now(),
      wall: () => clock.wall(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
      clearTimer: (handle) => clock.clearTimer(handle),
      slices: clock.slices,
      endOfTurn: (callback) => {
        if (this.#due.length === 0) clock.endOfTurn(this.#run);
        this.#due.push(callback);
      },
    };
  }

  createWatch(onOverdue: () => void): OverdueWatch {
    let node: ListNode<Waiter> | null = null;
    const stop = (): void => {
      if (node !== null) this.#waiting.remove(node);
      node = null;
    };
    const serve = (): void => {
      onOverdue();
      stop();
    };
    const start = (): void => {
      node ??= this.#waiting.append({ since: this.#given.now(), serve });
    };
    return { start, stop };
  }

  readonly #run = (): void => {
    const callbacks = this.#due;
    this.#due = [];
    let count = 0;
    try {
      if (this.#backlogAt !== null) this.#serveOverdue(this.#backlogAt);
      this.#slices.begin();
      do callbacks[count++]?.();
      while (count < callbacks.length && !this.#slices.isOver());
    } finally {
      // The callbacks that are left when the slice is over, or one has thrown, run first in the next turn.
      this.#backlogAt = null;
      if (count < callbacks.length) {
        this.#backlogAt = this.#given.now();
        if (this.#due.length === 0) this.#given.endOfTurn(this.#run);
        this.#due = callbacks.slice(count).concat(this.#due);
      }
    }
  };

  #serveOverdue(backlogAt: number): void {
    const now = this.#given.now();
    // Other work on the event loop can make turns long. A replica that would be overdue by the next turn is therefore
    // served now, and the slice grows with the turn, so that none has to wait for several.
    const turnMs = now - backlogAt + SLICE_MS;
    // A simulated clock does not advance while code runs, so there every backlog counts as a long one.
    const before = this.#given.slices?.stepsMax === undefined ? now + turnMs - OVERDUE_MS : now;
    this.#slices.begin(Math.min(Math.max(turnMs, SLICE_MS), OVERDUE_MS));
    for (let node = this.#waiting.first; node !== null; node = this.#waiting.first) {
      if (node.value.since > before) return;
      node.value.serve();
      if (this.#slices.isOver()) return;
    }
  }
}

/**
 * A heartbeat round has two such waits and an election six, which fit well into the default election timeout. A shorter backlog
 * costs nothing extra, and the writes of its groups stay in large batches.
 */
const OVERDUE_MS = 40;
