import type { DiskOperation, DurationRange } from '../../../scenario/scenario.ts';
import { rangeUs } from '../../simulated/machine.ts';
import type { StateMachineFaults } from '../../simulated/state-machine-faults.ts';
import type { FaultRequest } from '../ipc/messages.ts';
import type { DiskFaults } from './disk-faults.ts';

/**
 * The faults that are injected from inside a replica's process. Each lasts until the returned function is
 * called. Disk faults call `onFailure` for each operation that they fail.
 */
export class ReplicaFaults {
  readonly #disk: DiskFaults;
  readonly #stateMachine: StateMachineFaults;

  constructor(disk: DiskFaults, stateMachine: StateMachineFaults) {
    this.#disk = disk;
    this.#stateMachine = stateMachine;
  }

  failDisk(onFailure: () => void, operation: DiskOperation, times: number): () => void {
    return this.#disk.failNext(operation, times, onFailure);
  }

  hangDisk(): () => void {
    return this.#disk.hang();
  }

  slowDisk(_onFailure: () => void, latency: DurationRange): () => void {
    return this.#disk.slow(latency);
  }

  /** @param bytes - The total capacity of the disk. */
  fillDisk(onFailure: () => void, bytes: number): () => void {
    return this.#disk.fill(bytes, onFailure);
  }

  hangStateMachine(): () => void {
    return this.#stateMachine.hang();
  }

  slowStateMachine(_onFailure: () => void, latency: DurationRange): () => void {
    return this.#stateMachine.slow(rangeUs(latency));
  }

  /**
   * Makes the next commands throw. No callback is needed: the replica stops, and the runner observes that.
   */
  failStateMachine(_onFailure: () => void, times: number): () => void {
    this.#stateMachine.throwNext(times);
    return () => {};
  }
}

/** The faults that are active in one process, by the id with which the runner ends them. */
export class ActiveFaults {
  readonly #faults: ReplicaFaults;
  readonly #onFailure: (id: number) => void;
  readonly #heals = new Map<number, () => void>();

  /** @param onFailure - Called with a fault's id each time that fault makes an operation fail. */
  constructor(faults: ReplicaFaults, onFailure: (id: number) => void) {
    this.#faults = faults;
    this.#onFailure = onFailure;
  }

  begin({ id, fault, args }: FaultRequest): void {
    const begin = this.#faults[fault].bind(this.#faults) as (
      onFailure: () => void,
      ...args: readonly unknown[]
    ) => () => void;
    this.#heals.set(
      id,
      begin(() => this.#onFailure(id), ...args),
    );
  }

  end(id: number): void {
    this.#heals.get(id)?.();
    this.#heals.delete(id);
  }
}
