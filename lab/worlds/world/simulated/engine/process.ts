import { Holds } from '../../fault-effects/holds.ts';
import type { ScheduledEvent } from './event-queue.ts';
import type { Simulation } from './simulation.ts';

/**
 * The kind of a callback. When a pause ends, `timer` callbacks run before `input` callbacks, as libuv runs
 * timers before it polls.
 */
export type DeliveryKind = 'timer' | 'input';

/**
 * One simulated process. Its simulated clock, disk and network deliver all their callbacks through this
 * object. Killing the process therefore leaves its code waiting on promises that never settle, and pausing it
 * delays every callback.
 */
export class SimulatedProcess {
  readonly simulation: Simulation;
  readonly name: string;
  #state: 'running' | 'paused' | 'dead' = 'running';
  #held: { readonly label: string; readonly kind: DeliveryKind; readonly callback: () => void }[] = [];
  readonly #onKill: ((power: boolean) => void)[] = [];
  readonly #pauses = new Holds(() => {
    if (this.alive) this.resume();
  });

  constructor(simulation: Simulation, name: string) {
    this.simulation = simulation;
    this.name = name;
  }

  get state(): 'running' | 'paused' | 'dead' {
    return this.#state;
  }

  /** Whether the process is running or paused. */
  get alive(): boolean {
    return this.#state !== 'dead';
  }

  /**
   * Runs a callback in this process: immediately if the process is running, on resume if it is paused, and
   * never if it is dead. `label` names the event that runs a delayed callback.
   */
  deliver(label: string, kind: DeliveryKind, callback: () => void): void {
    if (this.#state === 'running') callback();
    else if (this.#state === 'paused') this.#held.push({ label, kind, callback });
  }

  /**
   * Runs a callback in this process after `delayUs` of virtual time. If the process is paused by then, the
   * callback waits until it resumes; if it is dead, the callback never runs.
   */
  schedule(delayUs: number, label: string, kind: DeliveryKind, callback: () => void): ScheduledEvent {
    return this.simulation.schedule(delayUs, label, () => this.deliver(label, kind, callback));
  }

  /**
   * Registers a callback for the death of this process. Callbacks run in registration order, and receive
   * whether the machine lost power.
   *
   * @throws Error if the process is already dead.
   */
  onKill(callback: (power: boolean) => void): void {
    if (!this.alive) throw new Error(`process ${this.name} is dead`);
    this.#onKill.push(callback);
  }

  /**
   * Kills the process, like SIGKILL. Its in-flight disk operations are applied completely, partly or not at
   * all. Idempotent.
   */
  kill(power = false): void {
    if (this.#state === 'dead') return;
    this.#state = 'dead';
    this.#held = [];
    for (const callback of this.#onKill.splice(0)) callback(power);
  }

  /**
   * Pauses the process, like SIGSTOP. The simulation continues, and callbacks for the process are queued.
   *
   * @throws Error if the process is dead.
   */
  pause(): void {
    if (this.#state === 'dead') throw new Error(`process ${this.name} is dead and cannot be paused`);
    this.#state = 'paused';
  }

  /**
   * Pauses the process until the returned function is called and every overlapping pause from this method has
   * ended too. Does nothing to a dead process.
   */
  holdPaused(): () => void {
    if (this.alive) this.pause();
    return this.#pauses.take();
  }

  /**
   * Resumes the process, like SIGCONT. Each queued callback runs in its own event, timers first.
   *
   * @throws Error if the process is dead.
   */
  resume(): void {
    if (this.#state === 'dead') throw new Error(`process ${this.name} is dead and cannot be resumed`);
    if (this.#state === 'running') return;
    this.#state = 'running';
    const held = this.#held;
    this.#held = [];
    for (const kind of ['timer', 'input'] as const) {
      for (const one of held) {
        if (one.kind === kind) this.schedule(0, one.label, kind, one.callback);
      }
    }
  }
}
