import type { Timer } from '../../../../node/base/timed-hooks.ts';
import type { Index } from '../../../../raft/log/entry.ts';
import type { RaftState } from '../../../../raft/state.ts';

/** The timers that have fired after one time record. */
interface Firing {
  readonly lastIndex: Index;
  /** The log's time at that record. */
  readonly timeMs: number;
  /** The time that the handlers of all earlier timers and commands have taken. */
  readonly timersMs: number;
  readonly commandsMs: number;
}

/** Timers count as the cause of a backlog if they have taken more than this multiple of the commands' time. Fitted. */
const TIMER_TIME_RATIO_MAX = 4;

/**
 * Keeps a leader from firing timers faster than it applies them. Every batch of calls can fire a slice of timers, whereas the
 * applier gets one slice per event-loop turn. Without a limit, the firings would pile up in the log, ahead of every call.
 *
 * Only a firing that is *committed but not applied* holds timers back. The leader then has work to do, so it is never idle
 * because of this class, and the distance between the members does not limit the rate of timers. Such a firing holds back:
 *
 * - **The timers that became due after it.** A timer that sets itself again thus takes its next step once the earlier ones are
 *   applied. No timer waits for a firing that came after its due time, so this rule delays it by one backlog at most.
 * - **All timers, if timers have caused the backlog,** as when many slow ones are due at once. If commands have caused it,
 *   waiting would not shorten it, and the timers that those commands set would pile up.
 */
export class FiringPace {
  readonly #state: Pick<RaftState, 'commitIndex'>;
  readonly #applier: { readonly appliedIndex: Index };
  /** The firings that may not be applied yet, oldest first. */
  readonly #firings: Firing[] = [];
  #timersMs = 0;
  #commandsMs = 0;

  constructor(state: Pick<RaftState, 'commitIndex'>, applier: { readonly appliedIndex: Index }) {
    this.#state = state;
    this.#applier = applier;
  }

  postpones({ dueAt }: Timer): boolean {
    const oldest = this.#oldestUnapplied();
    if (oldest === undefined || oldest.lastIndex > this.#state.commitIndex) return false;
    const timersMs = this.#timersMs - oldest.timersMs;
    const commandsMs = this.#commandsMs - oldest.commandsMs;
    return dueAt >= oldest.timeMs || timersMs > TIMER_TIME_RATIO_MAX * commandsMs;
  }

  /** @param end - The index of the last timer's entry, and the log's time there. */
  onTimersRun(end: { readonly index: Index; readonly timeMs: number }, tookMs: number): void {
    const { index: lastIndex, timeMs } = end;
    this.#firings.push({ lastIndex, timeMs, timersMs: this.#timersMs, commandsMs: this.#commandsMs });
    this.#timersMs += tookMs;
  }

  onCommandsRun(tookMs: number): void {
    this.#commandsMs += tookMs;
  }

  /** Call this when a draft is replaced, because another leader may have replaced the entries of its firings. */
  reset(): void {
    this.#firings.length = 0;
  }

  #oldestUnapplied(): Firing | undefined {
    while ((this.#firings[0]?.lastIndex ?? Infinity) <= this.#applier.appliedIndex) this.#firings.shift();
    return this.#firings[0];
  }
}
