import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk, DiskFile } from '../../../../../src/platform/disk.ts';
import type { DiskOperation } from '../../../../model/scenario/scenario.ts';
import type { DurationRange } from '../../../../model/scenario/values/duration-range.ts';
import type { Effect } from '../../../faults/effects.ts';
import { addUntilHealed, Holds } from '../../fault-effects/holds.ts';
import { Slowdowns } from '../../fault-effects/slowdowns.ts';
import { deviceError } from '../../simulated/disk/device.ts';
import type { SimulatedRandom } from '../../simulated/engine/random.ts';
import { rangeUs } from '../../simulated/machine.ts';

export interface DiskFaultsOptions {
  /** The directory whose files count towards the disk's capacity. */
  readonly directory: string;
  readonly random: SimulatedRandom;
  /** The minimum duration of each write and sync while no slow-disk fault is active. */
  readonly latency: DurationRange;
}

/** Wraps the real disk so that it can be made to fail, hang, slow down or fill up. */
export class DiskFaults {
  /** Called whenever a fault affects an operation. */
  onEffect: (effect: Effect) => void = () => {};
  readonly #options: DiskFaultsOptions;
  readonly #slowdowns = new Slowdowns<DurationRange>();
  readonly #failures: { readonly operation: DiskOperation; times: number; readonly onFailure: () => void }[] =
    [];
  /** The capacity limits that the active disk-full faults impose. The smallest applies. */
  readonly #capacities: { readonly bytes: number; readonly onFailure: () => void }[] = [];
  #waiting: (() => void)[] = [];
  readonly #hangs = new Holds(() => {
    for (const resume of this.#waiting.splice(0)) resume();
  });

  constructor(options: DiskFaultsOptions) {
    this.#options = options;
  }

  /** Fails the next `times` operations of this kind, and calls `onFailure` for each. */
  failNext(operation: DiskOperation, times: number, onFailure: () => void): () => void {
    return addUntilHealed(this.#failures, { operation, times, onFailure });
  }

  hang(): () => void {
    return this.#hangs.take();
  }

  slow(latency: DurationRange): () => void {
    return this.#slowdowns.add(latency);
  }

  /** Limits the disk to `bytes` in total, and calls `onFailure` for each write that does not fit. */
  fill(bytes: number, onFailure: () => void): () => void {
    return addUntilHealed(this.#capacities, { bytes, onFailure });
  }

  /** Returns a `Disk` whose operations are subject to the active faults. */
  wrap(disk: Disk): Disk {
    const { directory } = this.#options;
    return {
      open: async (path, options) => {
        const file = await this.#intercept('read', () => disk.open(path, options));
        return this.#file(file, await file.size(), path);
      },
      list: (path) => this.#intercept('read', () => disk.list(path)),
      makeDirectory: (path) => this.#intercept(null, () => disk.makeDirectory(path)),
      rename: (from, to) => this.#intercept(null, () => disk.rename(from, to)),
      remove: (path) => this.#intercept(null, () => disk.remove(path)),
      removeDirectory: (path) => this.#intercept(null, () => disk.removeDirectory(path)),
      syncDirectory: (path) => this.#intercept('sync', () => disk.syncDirectory(path)),
      space: async (path) => {
        const space = await this.#intercept(null, () => disk.space(path));
        const totalBytes = this.#capacity;
        if (totalBytes >= space.totalBytes) return space;
        return { totalBytes, freeBytes: Math.max(0, totalBytes - bytesIn(directory)) };
      },
      lock: (path, options) => disk.lock(path, options),
    };
  }

  get #capacity(): number {
    return Math.min(...this.#capacities.map(({ bytes }) => bytes), Number.POSITIVE_INFINITY);
  }

  #file(file: DiskFile, openedBytes: number, path: string): DiskFile {
    let size = openedBytes;
    const grow = (end: number): void => {
      const growth = end - size;
      const isLimited = this.#capacities.length > 0;
      if (isLimited && growth > 0 && bytesIn(this.#options.directory) + growth > this.#capacity) {
        for (const { onFailure } of this.#capacities) onFailure();
        this.onEffect('disk-full');
        throw deviceError('ENOSPC', `write '${path}'`);
      }
      size = Math.max(size, end);
    };
    return {
      size: () => file.size(),
      read: (offset, length) => this.#intercept('read', () => file.read(offset, length)),
      append: (data) =>
        this.#intercept('write', () => {
          grow(size + data.length);
          return file.append(data);
        }),
      write: (offset, data) =>
        this.#intercept('write', () => {
          grow(offset + data.length);
          return file.write(offset, data);
        }),
      truncate: (length) =>
        this.#intercept('write', () => {
          size = length;
          return file.truncate(length);
        }),
      sync: () => this.#intercept('sync', () => file.sync()),
      close: () => file.close(),
    };
  }

  /**
   * Runs one disk operation (`act`) subject to the active disk faults. `operation` is its kind, which
   * injected failures are matched against. If that is null, the operation can hang or be delayed but is never
   * failed.
   */
  async #intercept<T>(operation: DiskOperation | null, act: () => Promise<T>): Promise<T> {
    if (this.#hangs.held) await this.#released();
    if (operation !== null) this.#failIfInjected(operation);
    const [result] = await Promise.all([act(), this.#delay(operation)]);
    if (this.#hangs.held) await this.#released();
    return result;
  }

  #failIfInjected(operation: DiskOperation): void {
    const failure = this.#failures.find((one) => one.operation === operation);
    if (failure === undefined) return;
    failure.times -= 1;
    if (failure.times === 0) this.#failures.splice(this.#failures.indexOf(failure), 1);
    failure.onFailure();
    this.onEffect(`${operation}-failed`);
    throw deviceError('EIO', `${operation}, injected by the lab`);
  }

  #released(): Promise<void> {
    this.onEffect('disk-delayed');
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #delay(operation: DiskOperation | null): Promise<void> | undefined {
    const slowdown = this.#slowdowns.latency;
    if (slowdown !== undefined) this.onEffect('disk-delayed');
    const latency = slowdown ?? this.#options.latency;
    // Reads are delayed only by a slow-disk fault, not by the normal disk latency, because recently written
    // data comes from the page cache.
    if (latency.toMs === 0 || (operation === 'read' && slowdown === undefined)) return undefined;
    const delayUs = this.#options.random.duration(rangeUs(latency));
    return new Promise((resolve) =>
      this.#slowdowns.wait(delayUs, (us, callback) => setTimeout(callback, us / 1000), resolve),
    );
  }
}

/**
 * Returns the total size of all files under a directory. Files that are removed during the scan count as
 * empty.
 */
export function bytesIn(directory: string): number {
  try {
    const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    return paths.reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
  } catch {
    return 0;
  }
}
