import type { FaultName, FaultRequest } from '../ipc/messages.ts';

interface RegisteredFault extends FaultRequest {
  /** How many more times the fault fires before it expires. Null if it lasts until it is ended. */
  times: number | null;
}

/**
 * The faults that are active on one machine. They outlive its processes, so each new process is sent the
 * list.
 */
export class FaultRegistry {
  readonly #faults = new Map<number, RegisteredFault>();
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
      ({ fault }) => fault === 'hangStateMachine' || fault === 'slowStateMachine',
    );
  }

  /** The active faults with their remaining counts, in order, to send to a new process. */
  get requests(): FaultRequest[] {
    return [...this.#faults.values()].map(({ times, ...request }) =>
      times === null ? request : { ...request, args: [...request.args.slice(0, -1), times] },
    );
  }

  /**
   * Registers a fault.
   *
   * @param times - For a fault that expires after a number of failures, that number, which must also be the
   *   last of `args`.
   */
  add(fault: FaultName, args: readonly unknown[], times: number | null): FaultRequest {
    this.#lastId += 1;
    const request: FaultRequest = { id: this.#lastId, fault, args };
    this.#faults.set(request.id, { ...request, times });
    return request;
  }

  end(id: number): void {
    this.#faults.delete(id);
  }

  /** Records that the fault made one operation fail, and removes the fault when its count reaches zero. */
  countDown(id: number): void {
    this.#failures += 1;
    const fault = this.#faults.get(id);
    if (!fault?.times) return;
    fault.times -= 1;
    if (fault.times === 0) this.end(id);
  }

  /** Records that the state machine threw, and returns whether an active fault caused that. */
  countThrow(): boolean {
    const thrown = [...this.#faults.values()].find(({ fault }) => fault === 'failStateMachine');
    if (thrown !== undefined) this.countDown(thrown.id);
    return thrown !== undefined;
  }
}
