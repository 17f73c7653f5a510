import type { Clock } from '../../../../../src/platform/clock.ts';
import type { SimulatedClock } from '../engine/clock.ts';
import { type DeliveryKind, SimulatedProcess } from '../engine/process.ts';
import type { SimulatedRandom } from '../engine/random.ts';

/** Runs a callback of a thread, for example in an async context. */
export type EnterThread = (thread: SimulatedThread, callback: () => void) => void;

/** Counts the callbacks of all threads, in all simulations. */
let callbacks = 0;

/** A thread of a simulated process. It pauses and dies with its process, and can also be paused or killed alone. */
export class SimulatedThread extends SimulatedProcess {
  readonly clock: Clock;
  readonly random: SimulatedRandom;
  readonly #process: SimulatedProcess;
  readonly #enter: EnterThread;
  readonly #machineClock: SimulatedClock;
  #children = 0;
  #lastCallback = -1;
  #lastEvent = -1;

  constructor(
    process: SimulatedProcess,
    name: string,
    clock: SimulatedClock,
    enter: EnterThread = (_thread, callback) => callback(),
  ) {
    super(process.simulation, `${process.name} ${name}`);
    this.#process = process;
    this.#enter = enter;
    this.#machineClock = clock;
    this.clock = clock.forProcess(this);
    this.random = this.simulation.random.stream(this.name);
    process.onKill((power) => this.kill(power));
  }

  override get state(): SimulatedProcess['state'] {
    return super.state === 'running' ? this.#process.state : super.state;
  }

  /** Whether the code that is executing is a callback of this thread, or one of that callback's microtasks. */
  get isExecuting(): boolean {
    return this.#lastCallback === callbacks && this.#lastEvent === this.simulation.events;
  }

  override deliver(label: string, kind: DeliveryKind, callback: () => void): void {
    const execute = (): void => {
      this.#lastCallback = ++callbacks;
      this.#lastEvent = this.simulation.events;
      this.#enter(this, callback);
    };
    this.#process.deliver(label, kind, () => super.deliver(label, kind, execute));
  }

  /** Returns the thread of a new child process. */
  spawn(): SimulatedThread {
    this.#children += 1;
    return new SimulatedThread(this, `child ${this.#children}`, this.#machineClock);
  }

  /** Starts `work` on this thread, in an event of its own. The promise never settles if the thread dies first. */
  run<Result>(work: () => Result | PromiseLike<Result>): Promise<Result> {
    return new Promise((resolve) => {
      this.schedule(0, `${this.name} task`, 'input', () => resolve((async () => work())()));
    });
  }
}
