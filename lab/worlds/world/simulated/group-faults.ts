import { Effects } from '../../faults/effects.ts';
import { Holds } from '../fault-effects/holds.ts';

/**
 * The faults of one group's replica on one machine. They outlive the machine's processes, so a program that
 * restarts still keeps the replica closed, and repeats a removal that it had not finished.
 */
export class GroupFaults {
  readonly effects = new Effects();
  /** Called when the replica has to be closed, removed or opened. The machine's current process sets it. */
  onChange: () => void = () => {};
  /** The number of disk operations of the current process that `failSnapshots` has failed. */
  failedOperations = 0;
  readonly #closed = new Holds(() => this.onChange());
  readonly #snapshotsFail = new Holds(() => {});
  #onRemoved: (() => void)[] = [];

  get isKeptClosed(): boolean {
    return this.#closed.held;
  }

  get isRemovalDue(): boolean {
    return this.#onRemoved.length > 0;
  }

  get snapshotsFail(): boolean {
    return this.#snapshotsFail.held;
  }

  get isHealthy(): boolean {
    return !this.isKeptClosed && !this.isRemovalDue && !this.snapshotsFail;
  }

  /** Keeps the replica closed until the returned function is called. */
  keepClosed(): () => void {
    const release = this.#closed.take();
    this.onChange();
    return release;
  }

  /** Asks the program to remove the replica from its host, and calls `onRemoved` once it has. */
  remove(onRemoved: () => void): void {
    this.#onRemoved.push(onRemoved);
    this.onChange();
  }

  removed(): void {
    for (const onRemoved of this.#onRemoved.splice(0)) onRemoved();
  }

  /** Fails the operations on the replica's snapshot folder until the returned function is called. */
  failSnapshots(): () => void {
    return this.#snapshotsFail.take();
  }
}
