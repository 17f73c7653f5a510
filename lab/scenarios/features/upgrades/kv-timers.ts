import { CommandRefused } from '../../../../src/common/errors.ts';
import type { TimedMeta } from '../../../../src/node/base/state-machine.ts';
import type { Timer } from '../../../../src/node/base/timed-hooks.ts';
import { isChosen } from '../../../worlds/workload/digest.ts';

/** One call of `timers.fire`. */
export interface Firing {
  /** The result of `describeTimer`. */
  readonly timer: string;
  readonly isRefused: boolean;
}

/** The name of the timer that only refused calls set, so that it must never fire. */
const UNDONE = 'undone';
const STREAM = 'fired';
/** Commands reuse this many names, which bounds the number of pending timers. */
const NAMES = 16;
const DELAYS_MS = [0, 30, 100, 300, 800];

/** Returns a text that no other timer of the same log has. */
export function describeTimer({ name, dueAt }: Timer): string {
  return `${name} (due at ${dueAt})`;
}

/** The timers of the key-value map. Each accepted command sets one, and a share of them is refused when it fires. */
export class KvTimers {
  readonly events = { [STREAM]: { historyEvents: 2 } };
  /** The number of timers that were not refused. It is part of the replicated state. */
  accepted = 0;
  /** The calls that the checker has not taken yet. */
  readonly firings: Firing[] = [];
  readonly #refusedPerMille: number;
  readonly #onEffectKept: (message: string) => void;

  constructor(refusedPerMille: number, onEffectKept: (message: string) => void) {
    this.#refusedPerMille = refusedPerMille;
    this.#onEffectKept = onEffectKept;
  }

  afterCommand({ index, timers }: TimedMeta): void {
    timers.set(`t${index % NAMES}`, DELAYS_MS[index % DELAYS_MS.length] ?? 0);
  }

  /** @throws CommandRefused after it has emitted an event and set a timer, both of which must be dropped. */
  fire(fired: Timer, { index, timers, emit }: TimedMeta): void {
    const timer = describeTimer(fired);
    const sequence = emit(STREAM, timer);
    if (fired.name === UNDONE)
      this.#onEffectKept(`a timer that a refused call had set fired at entry ${index}`);
    if (sequence !== this.accepted + 1)
      this.#onEffectKept(`an event got the sequence ${sequence} after ${this.accepted} accepted timers`);
    const isRefused = isChosen(timer, this.#refusedPerMille);
    this.firings.push({ timer, isRefused });
    if (isRefused) {
      timers.set(UNDONE, 0);
      throw new CommandRefused(`the timer ${timer} is refused`);
    }
    this.accepted += 1;
  }
}
