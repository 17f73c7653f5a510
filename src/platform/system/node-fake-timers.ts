import { Socket } from 'node:net';

const ROUND_MS = 100;
/**
 * Test runners time out after 5 s. Each round takes a turn of the event loop, so a busy thread is not
 * mistaken for a hang.
 */
const ROUNDS_MAX = 20;

/**
 * Follows the timers that Kontiki has set with a test runner's fake `setTimeout`, and warns once if the test
 * does not advance them. It would otherwise wait for an election until it times out. A test that does advance
 * them works.
 */
export class FakeTimerWatch {
  static readonly #watches = new WeakMap<object, FakeTimerWatch>();
  readonly #setTimeout: object;
  readonly #pending = new Set<object>();
  /** The timeout of an unconnected socket runs in real time, and does not keep the process alive. */
  #limit: Socket | null = null;
  #rounds = 0;
  #hasWarned = false;

  /** Returns undefined if the timeout is a real one, as it also is under a spy or a tracer. */
  static of(setTimeout: object, timeout: unknown): FakeTimerWatch | undefined {
    // The fake timers of Vitest and Jest have a `clock`, and those of `node:test` have a `runAt`.
    if (!('clock' in setTimeout || 'runAt' in Object(timeout))) return undefined;
    return FakeTimerWatch.#watches.getOrInsertComputed(setTimeout, () => new FakeTimerWatch(setTimeout));
  }

  private constructor(setTimeout: object) {
    this.#setTimeout = setTimeout;
  }

  onSet(timer: object): void {
    this.#pending.add(timer);
    this.#rounds = 0;
    if (!this.#hasWarned)
      this.#limit ??= new Socket().setTimeout(ROUND_MS).on('timeout', () => this.#onRound());
  }

  /** Call it when a timer has fired or been cleared. */
  onEnded(timer: object): void {
    this.#pending.delete(timer);
    this.#rounds = 0;
  }

  #onRound(): void {
    const isWaiting = this.#pending.size > 0 && globalThis.setTimeout === this.#setTimeout;
    if (isWaiting && ++this.#rounds < ROUNDS_MAX) {
      this.#limit?.setTimeout(ROUND_MS);
      return;
    }
    this.#limit?.destroy();
    this.#limit = null;
    if (!isWaiting) return;
    this.#hasWarned = true;
    process.emitWarning(
      'fake timers have stopped the clock of a Kontiki replica or client, so it can neither elect a leader nor time out. ' +
        'Use real timers in this test, or advance the fake ones while it waits',
      { type: 'KontikiWarning', code: 'KONTIKI_FAKE_TIMERS' },
    );
  }
}
