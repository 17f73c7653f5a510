import type { FaultRequest, ReplicaFault } from '../ipc/messages.ts';

/**
 * The disk and state machine faults that are active on one machine. They outlive the machine's replica
 * processes, so the test runner sends the list to each new process.
 */
export class FaultRegistry {
  readonly #faults = new Map<number, ReplicaFault>();
  #lastId = 0;
  #failures = 0;

  get isEmpty(): boolean {
    return this.#faults.size === 0;
  }

  /** How many times a fault has made an operation fail on this machine. */
  get failures(): number {
    return this.#failures;
  }

  /** Whether a fault is hanging or slowing the state machine. */
  get delaysStateMachine(): boolean {
    return [...this.#faults.values()].some(
      ({ kind }) => kind === 'hangStateMachine' || kind === 'slowStateMachine',
    );
  }

  /**
   * The active faults in the order they were injected, each with the number of failures that it has yet to
   * cause. They are sent to each new process on the machine.
   */
  get requests(): FaultRequest[] {
    return [...this.#faults].map(([id, fault]) => ({ id, fault }));
  }

  /** Registers a fault, and returns its id. */
  add(fault: ReplicaFault): number {
    this.#lastId += 1;
    this.#faults.set(this.#lastId, fault);
    return this.#lastId;
  }

  end(id: number): void {
    this.#faults.delete(id);
  }

  /**
   * Records that the fault with this id made one operation fail. A fault that is limited to a number of
   * failures is removed after its last one.
   */
  countDown(id: number): void {
    this.#failures += 1;
    const fault = this.#faults.get(id);
    if (fault === undefined || !('times' in fault)) return;
    if (fault.times === 1) this.end(id);
    else this.#faults.set(id, { ...fault, times: fault.times - 1 });
  }

  /** Records that the state machine threw, and returns whether an active fault caused that. */
  countThrow(): boolean {
    const thrown = this.requests.find(({ fault }) => fault.kind === 'failStateMachine');
    if (thrown !== undefined) this.countDown(thrown.id);
    return thrown !== undefined;
  }
}
