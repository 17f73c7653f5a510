import type { DiskSpace } from '../../../../../src/platform/disk.ts';
import type { Effect } from '../../../faults/effects.ts';
import { addUntilHealed, Holds } from '../../fault-effects/holds.ts';
import { Slowdowns } from '../../fault-effects/slowdowns.ts';
import type { ScheduledEvent } from '../engine/event-queue.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import { checkRange, type RangeUs, type SimulatedRandom } from '../engine/random.ts';
import type { Simulation } from '../engine/simulation.ts';

export interface DeviceLatency {
  /** The latency of reads, opens and lookups. */
  readonly read: RangeUs;
  /** The latency of writes and of directory changes (create, rename, remove). */
  readonly write: RangeUs;
  readonly sync: RangeUs;
}

export const defaultDeviceLatency: DeviceLatency = {
  read: { fromUs: 20, toUs: 100 },
  write: { fromUs: 20, toUs: 100 },
  sync: { fromUs: 200, toUs: 1_000 },
};

/**
 * The kinds of operation on a simulated disk. `name` means a directory change: creating, renaming or
 * removing.
 */
export type DeviceOperationKind = 'read' | 'write' | 'sync' | 'name';

/**
 * Why an operation did not complete: an injected fault failed it, or its process was killed while it was in
 * flight.
 */
export type Interruption = 'failed' | 'killed';

export const READ: readonly DeviceOperationKind[] = ['read'];
export const WRITE: readonly DeviceOperationKind[] = ['write'];
export const SYNC: readonly DeviceOperationKind[] = ['sync'];
export const NAME: readonly DeviceOperationKind[] = ['name'];
export const SYNCED_WRITE: readonly DeviceOperationKind[] = ['write', 'sync'];

export interface DeviceOperation<T> {
  /**
   * The kinds of disk work that the operation involves, such as a write and a sync. Their latencies add up,
   * and an injected failure of any of these kinds fails the operation.
   */
  readonly kinds: readonly DeviceOperationKind[];
  readonly label: string;
  /**
   * Applies the disk operation's effect and returns its result. Called when the operation's simulated latency
   * has elapsed. If this throws, the operation's promise rejects.
   */
  apply(): T;
  /**
   * Called instead of `apply` if an injected fault fails the disk operation, or if the process that issued it
   * is killed. Applies a random part of the operation's effect.
   */
  interrupt?(by: Interruption, random: SimulatedRandom): void;
  /**
   * Creates the error with which this disk operation rejects when an injected fault fails it. Default: an
   * error like Node's file system errors.
   */
  failure?(code: string): Error;
}

/**
 * The storage device of one simulated machine. Every file and database operation passes through it, takes
 * virtual time, and can be failed by an injected fault. Concurrent operations complete in any order.
 */
export class SimulatedDevice {
  /** Called whenever a fault affects an operation. */
  onEffect: (effect: Effect) => void = () => {};
  readonly simulation: Simulation;
  /** The name of the machine. */
  readonly name: string;
  /**
   * The random stream that decides which data survives crashes and failed operations. Latencies use a
   * separate stream.
   */
  readonly random: SimulatedRandom;
  readonly #latencyRandom: SimulatedRandom;
  #latency: DeviceLatency;
  readonly #slowdowns = new Slowdowns<DeviceLatency>();
  readonly #inFlight = new Set<InFlightOperation>();
  readonly #faults: { readonly kind: DeviceOperationKind; readonly code: string; times: number }[] = [];
  readonly #stalls = new Holds(() => {
    for (const one of this.#inFlight) {
      if (one.event === null) one.event = this.simulation.schedule(0, one.label, one.finish);
    }
  });
  #failed = 0;
  #totalBytes = Number.POSITIVE_INFINITY;
  readonly #usages: (() => number)[] = [];
  /** The capacity limits that the active disk-full faults impose. The smallest applies. */
  readonly #capacities: { readonly bytes: number }[] = [];

  constructor(options: {
    readonly simulation: Simulation;
    readonly name: string;
    readonly random: SimulatedRandom;
    readonly latency?: DeviceLatency;
  }) {
    this.simulation = options.simulation;
    this.name = options.name;
    this.random = options.random.stream('outcome');
    this.#latencyRandom = options.random.stream('latency');
    this.#latency = checkLatency(options.latency ?? defaultDeviceLatency);
  }

  /** Sets the normal latency of new disk operations, which applies while no slow-disk fault is active. */
  setLatency(latency: DeviceLatency): void {
    this.#latency = checkLatency(latency);
  }

  /**
   * Overrides the latency of operations that start before the returned function is called. If overrides
   * overlap, the latest wins.
   */
  slow(latency: DeviceLatency): () => void {
    return this.#slowdowns.add(checkLatency(latency));
  }

  /**
   * Fails the next `times` operations of this kind with `code`, such as `EIO` (the default) or `ENOSPC`. A
   * failed write may be partly applied, and after a failed sync it is unknown what is durable. Faults
   * accumulate. The returned function cancels the failures that have not happened yet.
   *
   * @throws RangeError if `times` is not a positive integer.
   */
  failNext(kind: DeviceOperationKind, times: number, code = 'EIO'): () => void {
    if (!Number.isSafeInteger(times) || times < 1) {
      throw new RangeError(`the number of operations to fail must be an integer, 1 or more, got ${times}`);
    }
    return addUntilHealed(this.#faults, { kind, code, times });
  }

  /**
   * Registers a function that returns how many bytes the file system or the databases store on this device.
   * The sum of these determines the free space.
   */
  registerUsage(bytes: () => number): void {
    this.#usages.push(bytes);
  }

  /** Leaves only `bytesLeft` bytes free until the returned function is called. Deleting data frees space. */
  fill(bytesLeft: number): () => void {
    return addUntilHealed(this.#capacities, { bytes: this.#used() + bytesLeft });
  }

  /** Gives the device a size for good. Unlike `fill`, this is not a fault. */
  resize(totalBytes: number): void {
    this.#totalBytes = totalBytes;
  }

  get isLimited(): boolean {
    return this.#capacities.length > 0 || Number.isFinite(this.#totalBytes);
  }

  /** The number of free bytes. */
  get freeBytes(): number {
    return this.space.freeBytes;
  }

  get space(): DiskSpace {
    if (!this.isLimited) return unlimitedSpace;
    const totalBytes = Math.min(this.#totalBytes, ...this.#capacities.map(({ bytes }) => bytes));
    return { freeBytes: Math.max(0, totalBytes - this.#used()), totalBytes };
  }

  /**
   * Whether this many more bytes fit on the device. A false result is counted in `failedOperations`, so the
   * caller must then fail its operation.
   */
  fits(bytes: number): boolean {
    if (bytes <= this.freeBytes) return true;
    this.onEffect('disk-full');
    this.#failed += 1;
    return false;
  }

  /** Whether no fault is active or pending on the device. */
  get isHealthy(): boolean {
    const isDelayed = this.#stalls.held || this.#slowdowns.latency !== undefined;
    return !isDelayed && this.#faults.length === 0 && this.#capacities.length === 0;
  }

  /**
   * The number of operations that faults have failed so far, including those that failed for lack of space.
   */
  get failedOperations(): number {
    return this.#failed;
  }

  /** Hangs every operation, including those in flight, until the returned function is called. */
  stall(): () => void {
    return this.#stalls.take();
  }

  /**
   * Starts a disk operation on behalf of a simulated process. The result is delayed while that process is
   * paused, and never arrives if it dies.
   */
  submit<T>(process: SimulatedProcess, operation: DeviceOperation<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!process.alive) return;
      const code = this.#takeFault(operation.kinds);
      const one: InFlightOperation = {
        process,
        label: operation.label,
        event: null,
        finish: () => {
          one.event = null;
          if (this.#stalls.held) {
            this.onEffect('disk-delayed');
            return;
          }
          this.#inFlight.delete(one);
          const settle =
            code === null ? attempt(operation, resolve, reject) : this.#fail(operation, code, reject);
          process.deliver(operation.label, 'input', settle);
        },
        interrupt: () => operation.interrupt?.('killed', this.random),
      };
      this.#inFlight.add(one);
      const schedule = (delayUs: number, callback: () => void): void => {
        one.event = this.simulation.schedule(delayUs, operation.label, callback);
      };
      this.#slowdowns.wait(this.#sampleLatency(operation.kinds), schedule, one.finish);
    });
  }

  /**
   * Interrupts a dead process's in-flight operations. Each is applied immediately: completely, partly or not
   * at all.
   */
  abandon(process: SimulatedProcess): void {
    for (const one of [...this.#inFlight]) {
      if (one.process !== process) continue;
      this.#inFlight.delete(one);
      if (one.event !== null) this.simulation.cancel(one.event);
      one.interrupt();
    }
  }

  #used(): number {
    return this.#usages.reduce((sum, bytes) => sum + bytes(), 0);
  }

  #fail<T>(operation: DeviceOperation<T>, code: string, reject: (error: Error) => void): () => void {
    this.#failed += 1;
    operation.interrupt?.('failed', this.random);
    const error = operation.failure?.(code) ?? deviceError(code, operation.label);
    return () => reject(error);
  }

  #sampleLatency(kinds: readonly DeviceOperationKind[]): number {
    const latency = this.#slowdowns.latency ?? this.#latency;
    if (this.#slowdowns.latency !== undefined && kinds.length > 0) this.onEffect('disk-delayed');
    let latencyUs = 0;
    for (const kind of kinds) {
      latencyUs += this.#latencyRandom.duration(kind === 'name' ? latency.write : latency[kind]);
    }
    return latencyUs;
  }

  /**
   * Finds the oldest fault from `failNext` that matches one of these operation kinds, uses up one of its
   * remaining failures, and returns its error code. Returns null if there is no such fault.
   */
  #takeFault(kinds: readonly DeviceOperationKind[]): string | null {
    if (this.#faults.length === 0) return null;
    const fault = this.#faults.find((one) => kinds.includes(one.kind));
    if (fault === undefined) return null;
    fault.times -= 1;
    this.onEffect(`${fault.kind}-failed`);
    if (fault.times === 0) this.#faults.splice(this.#faults.indexOf(fault), 1);
    return fault.code;
  }
}

const unlimitedSpace: DiskSpace = {
  freeBytes: Number.POSITIVE_INFINITY,
  totalBytes: Number.POSITIVE_INFINITY,
};

interface InFlightOperation {
  readonly process: SimulatedProcess;
  readonly label: string;
  /** The scheduled simulation event that completes the operation. Null while a fault hangs the device. */
  event: ScheduledEvent | null;
  readonly finish: () => void;
  readonly interrupt: () => void;
}

function attempt<T>(
  operation: DeviceOperation<T>,
  resolve: (value: T) => void,
  reject: (error: unknown) => void,
): () => void {
  try {
    const value = operation.apply();
    return () => resolve(value);
  } catch (error) {
    return () => reject(error);
  }
}

/** Creates an error with the same shape as Node's file system errors. */
export function deviceError(code: string, what: string): NodeJS.ErrnoException {
  const meaning = MEANINGS[code] ?? 'input/output failure';
  return Object.assign(new Error(`${code}: ${meaning}, ${what}`), { code });
}

const MEANINGS: Readonly<Record<string, string>> = {
  EBADF: 'bad file descriptor',
  EBUSY: 'resource busy or locked',
  EDQUOT: 'disk quota exceeded',
  EEXIST: 'file already exists',
  EINVAL: 'invalid argument',
  EIO: 'i/o error',
  EISDIR: 'illegal operation on a directory',
  ELOCKED: 'directory is locked',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
};

function checkLatency(latency: DeviceLatency): DeviceLatency {
  checkRange(latency.read, 'the latency of reads');
  checkRange(latency.write, 'the latency of writes');
  checkRange(latency.sync, 'the latency of syncs');
  return latency;
}
