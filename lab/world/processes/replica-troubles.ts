import type { DiskOperation, DurationRange } from '../../scenario/scenario.ts';
import { rangeUs } from '../simulated/machine.ts';
import type { StateMachineTroubles } from '../simulated/state-machine-troubles.ts';
import type { TroubleOrder } from './control.ts';
import type { DiskTroubles } from './disk-troubles.ts';

/**
 * The faults that are injected from inside a replica's process. Each lasts until the returned function is
 * called. Disk faults call `onFailure` for each operation that they fail.
 */
export class Troubles {
  readonly #disk: DiskTroubles;
  readonly #stateMachine: StateMachineTroubles;

  constructor(disk: DiskTroubles, stateMachine: StateMachineTroubles) {
    this.#disk = disk;
    this.#stateMachine = stateMachine;
  }

  failDisk(struck: () => void, operation: DiskOperation, times: number): () => void {
    return this.#disk.failNext(operation, times, struck);
  }

  hangDisk(): () => void {
    return this.#disk.hang();
  }

  slowDisk(_struck: () => void, latency: DurationRange): () => void {
    return this.#disk.slow(latency);
  }

  /** @param bytes - The total capacity of the disk. */
  fillDisk(struck: () => void, bytes: number): () => void {
    return this.#disk.fill(bytes, struck);
  }

  hangStateMachine(): () => void {
    return this.#stateMachine.hang();
  }

  slowStateMachine(_struck: () => void, latency: DurationRange): () => void {
    return this.#stateMachine.slow(rangeUs(latency));
  }

  /**
   * Makes the next commands throw. No callback is needed: the replica stops, and the runner observes that.
   */
  failStateMachine(_struck: () => void, times: number): () => void {
    this.#stateMachine.throwNext(times);
    return () => {};
  }
}

/** The faults that are active in one process, by the id with which the runner ends them. */
export class ActiveTroubles {
  readonly #troubles: Troubles;
  readonly #struck: (id: number) => void;
  readonly #heals = new Map<number, () => void>();

  /** @param onFailure - Called with a fault's id each time that fault makes an operation fail. */
  constructor(troubles: Troubles, struck: (id: number) => void) {
    this.#troubles = troubles;
    this.#struck = struck;
  }

  begin({ id, trouble, args }: TroubleOrder): void {
    const begin = this.#troubles[trouble].bind(this.#troubles) as (
      struck: () => void,
      ...args: readonly unknown[]
    ) => () => void;
    this.#heals.set(
      id,
      begin(() => this.#struck(id), ...args),
    );
  }

  end(id: number): void {
    this.#heals.get(id)?.();
    this.#heals.delete(id);
  }
}
