import type { OpenDatabase } from '../../../../../src/platform/database.ts';
import type { RotPlaces } from '../../../../model/scenario/scenario.ts';
import type { SimulatedDevice } from '../disk/device.ts';
import type { SimulatedDisk } from '../disk/disk.ts';
import { normalizePath } from '../disk/file-tree.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { SimulatedRandom } from '../engine/random.ts';
import { levelError, noSpaceIn, SimulatedDatabase } from './database.ts';
import { DatabaseContent, type DatabaseEntry } from './database-content.ts';
import { tableKey } from './database-cursor.ts';

/** A point-in-time copy of all databases on one machine, by directory. */
export type DatabasesCopy = readonly (readonly [directory: string, entries: readonly DatabaseEntry[]])[];

/** The simulated LevelDB databases of one machine, by directory. They outlive the machine's processes. */
export class SimulatedDatabases {
  readonly #device: SimulatedDevice;
  readonly #databases = new Map<string, DatabaseContent>();
  readonly #holders = new Map<string, SimulatedProcess>();
  readonly #processes = new Set<SimulatedProcess>();

  /** @param disk - The file system that contains the databases' directories. */
  constructor(device: SimulatedDevice, disk: Pick<SimulatedDisk, 'onRename'>) {
    this.#device = device;
    disk.onRename = (from, to) => this.#onRename(from, to);
    device.registerUsage(() => this.size);
  }

  /** Returns the function with which one simulated process opens databases on this machine. */
  forProcess(process: SimulatedProcess): OpenDatabase {
    this.#processes.add(process);
    process.onKill(() => this.#onProcessDeath(process));
    return (given) => {
      const directory = normalizePath(given);
      return new SimulatedDatabase({
        directory,
        name: process.name,
        submit: (operation) => this.#device.submit(process, operation),
        fits: (bytes) => this.#device.fits(bytes),
        recordBytes: (bytes) => this.#device.simulation.recordBytes(bytes),
        claim: (options) => this.#claim(process, directory, options),
        release: () => this.#holders.delete(directory),
      });
    };
  }

  /**
   * Applies the effects of a crash to the databases, after every process has died. Without a power loss
   * (`power`), every completed write survives. With one, the synced writes and a prefix of the unsynced
   * writes survive.
   *
   * @throws Error if a process that uses these databases is still alive.
   */
  crash(options: { readonly power: boolean }): void {
    this.#requireDead();
    if (!options.power) return;
    for (const directory of [...this.#databases.keys()].sort()) {
      this.#databases.get(directory)?.losePower(this.#device.random);
    }
  }

  /**
   * Deletes all databases.
   *
   * @throws Error if a process that uses these databases is still alive.
   */
  wipe(): void {
    this.#requireDead();
    this.#databases.clear();
  }

  /** Returns a copy of the currently visible contents of each database. */
  copy(): DatabasesCopy {
    return [...this.#databases.keys()]
      .sort()
      .map((directory) => [directory, this.#databases.get(directory)?.entries() ?? []] as const);
  }

  /**
   * Replaces all databases with the given copy, durably.
   *
   * @throws Error if a process that uses these databases is still alive.
   */
  replace(copy: DatabasesCopy): void {
    this.wipe();
    for (const [directory, entries] of copy) this.load(directory, entries);
  }

  /** Replaces one database, which must be closed, with these entries, durably. */
  load(directory: string, entries: readonly DatabaseEntry[]): void {
    const content = new DatabaseContent();
    const batch = entries.map(({ key, value }) => ({ key: tableKey(key), value: value.slice() }));
    if (batch.length > 0) content.write(batch, true);
    this.#databases.set(directory, content);
  }

  /** The total bytes of all keys and values. */
  get size(): number {
    let bytes = 0;
    for (const content of this.#databases.values()) bytes += content.size;
    return bytes;
  }

  /**
   * Returns the entries of a database as a program would read them now, sorted by key bytes. Returns null if
   * there is no such database.
   */
  inspect(directory: string): { readonly key: Uint8Array; readonly value: Uint8Array }[] | null {
    return this.#databases.get(normalizePath(directory))?.entries() ?? null;
  }

  /**
   * Causes bit rot at `places` random durable locations in the selected databases. Without a number, those
   * databases can no longer be opened.
   *
   * @returns the number of locations damaged.
   */
  rot(places: RotPlaces, random: SimulatedRandom, of: (directory: string) => boolean = () => true): number {
    const names = [...this.#databases.keys()].filter(of).sort();
    const contents = names.flatMap((name) => this.#databases.get(name) ?? []);
    if (typeof places !== 'number') {
      for (const content of contents) content.opens = false;
      return contents.length;
    }
    let damagedCount = 0;
    for (let count = 0; count < places && contents.length > 0; count += 1) {
      if (contents[random.integer(0, contents.length)]?.rot(random)) damagedCount += 1;
    }
    return damagedCount;
  }

  /**
   * Moves databases along with a renamed directory. The move is durable immediately: if a power loss undoes
   * the rename, the old directory reappears empty.
   */
  #onRename(from: string, to: string): void {
    for (const [directory, content] of [...this.#databases]) {
      if (directory !== from && !directory.startsWith(`${from}/`)) continue;
      this.#databases.delete(directory);
      this.#databases.set(`${to}${directory.slice(from.length)}`, content);
    }
  }

  #requireDead(): void {
    const [living] = this.#processes;
    if (living !== undefined) throw new Error(`process ${living.name} is still alive: kill it first`);
  }

  #claim(
    process: SimulatedProcess,
    directory: string,
    options: { readonly createIfMissing: boolean; readonly errorIfExists: boolean },
  ): DatabaseContent {
    if (this.#holders.has(directory)) {
      throw levelError('LEVEL_LOCKED', `IO error: lock ${directory}/LOCK: already held by process`);
    }
    // LevelDB writes a new manifest and a new log each time it opens, so opening needs free space.
    if (!this.#device.fits(1)) throw noSpaceIn(directory);
    let content = this.#databases.get(directory);
    if (content === undefined) {
      if (!options.createIfMissing) {
        throw new Error(`Invalid argument: ${directory}: does not exist (create_if_missing is false)`);
      }
      content = new DatabaseContent();
      this.#databases.set(directory, content);
    } else if (options.errorIfExists) {
      throw new Error(`Invalid argument: ${directory}: exists (error_if_exists is true)`);
    }
    if (!content.opens) throw levelError('LEVEL_CORRUPTION', `Corruption: ${directory}: missing files`);
    this.#holders.set(directory, process);
    return content;
  }

  #onProcessDeath(process: SimulatedProcess): void {
    this.#device.abandon(process);
    for (const [directory, holder] of [...this.#holders]) {
      if (holder === process) this.#holders.delete(directory);
    }
    this.#processes.delete(process);
  }
}
