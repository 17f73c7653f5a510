import type { TroubleName, TroubleOrder } from './control.ts';

interface Trouble extends TroubleOrder {
  /** How many more times the fault fires before it expires. Null if it lasts until it is ended. */
  times: number | null;
}

/**
 * The faults that are active on one machine. They outlive its processes, so each new process is sent the
 * list.
 */
export class TroubleBook {
  readonly #troubles = new Map<number, Trouble>();
  #last = 0;
  #struck = 0;

  get isEmpty(): boolean {
    return this.#troubles.size === 0;
  }

  /** How many times a fault has made an operation fail on this machine. */
  get struck(): number {
    return this.#struck;
  }

  /** Whether a fault is hanging or slowing the state machine. */
  get isAtStateMachine(): boolean {
    return [...this.#troubles.values()].some(
      ({ trouble }) => trouble === 'hangStateMachine' || trouble === 'slowStateMachine',
    );
  }

  /** The active faults with their remaining counts, in order, to send to a new process. */
  get orders(): TroubleOrder[] {
    return [...this.#troubles.values()].map(({ times, ...order }) =>
      times === null ? order : { ...order, args: [...order.args.slice(0, -1), times] },
    );
  }

  /**
   * Registers a fault.
   *
   * @param times - For a fault that expires after a number of failures, that number, which must also be the
   *   last of `args`.
   */
  add(trouble: TroubleName, args: readonly unknown[], times: number | null): TroubleOrder {
    this.#last += 1;
    const order: TroubleOrder = { id: this.#last, trouble, args };
    this.#troubles.set(order.id, { ...order, times });
    return order;
  }

  end(id: number): void {
    this.#troubles.delete(id);
  }

  /** Records that the fault made one operation fail, and removes the fault when its count reaches zero. */
  countDown(id: number): void {
    this.#struck += 1;
    const trouble = this.#troubles.get(id);
    if (!trouble?.times) return;
    trouble.times -= 1;
    if (trouble.times === 0) this.end(id);
  }

  /** Records that the state machine threw, and returns whether an active fault caused that. */
  hasThrown(): boolean {
    const thrown = [...this.#troubles.values()].find(({ trouble }) => trouble === 'failStateMachine');
    if (thrown !== undefined) this.countDown(thrown.id);
    return thrown !== undefined;
  }
}
