/**
 * Lets a real SQLite run in a simulated process. Its files are real, but each operation on them is carried out at once
 * and completes after a virtual delay. So the order of events depends only on the seed, and a kill can fall between any
 * two. The files take the space of the machine's simulated disk, and a power cut loses what was not synced.
 */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileSizeOf } from '../../../../../src/platform/files/node-file-probes.ts';
import type { DialChild, Spawn } from '../../../../../src/platform/processes.ts';
import type { Connect } from '../../../../../src/sqlite/base/driver.ts';
import type { DirectAccess } from '../../../../../src/sqlite/database/client/direct-line.ts';
import { DEFAULT_DRIVER, loadDriver } from '../../../../../src/sqlite/database/driver-module.ts';
import {
  type SqlDatabase,
  type SqlDatabaseOptions,
  sqlDatabaseOn,
} from '../../../../../src/sqlite/database/machine.ts';
import { addressesOf } from '../../../../../src/sqlite/database/protocol/direct-address.ts';
import { serveQueries } from '../../../../../src/sqlite/database/queries/answer-queries.ts';
import { serveWriter } from '../../../../../src/sqlite/database/writer/serve-writer.ts';
import { WRITER_MODULE } from '../../../../../src/sqlite/database/writer/writer-link.ts';
import type { SimulatedDevice } from '../disk/device.ts';
import { onDisk, type SqlDisk } from './driver-on-disk.ts';
import { FileAccess } from './file-access.ts';
import { NativeReferences } from './native-references.ts';
import { SimulatedChild } from './sql-child.ts';
import { SqlPremises } from './sql-premises.ts';
import { SqlVolume } from './sql-volume.ts';
import type { SimulatedThread } from './thread.ts';

/** The SQL database of one machine, which outlives the machine's processes. */
export class SqlFiles {
  /** The latest process that writes the database. Faults kill it, or make its trials fail. */
  writer: SimulatedChild | null = null;
  /** The child processes, by their addresses. */
  #addressOf = addressesOf(null);
  readonly #children = new Map<string, SimulatedChild>();
  /** See `WalPlatform.checkpointBytes`. */
  checkpointBytes: number | undefined;
  /** See `Disk.checkIntervalMs`. Drivers differ in when they delete a WAL, so a run that sets it is not reproducible. */
  checkIntervalMs: number | undefined;
  /** If set, the premises of Kontiki's safety arguments are checked. */
  onViolation: ((message: string) => void) | null = null;
  /** Changes the driver of the next `open`, as an update of SQLite does. */
  wrapDriver = (driver: Connect): Connect => driver;
  /** The number of connections and files that were open when the instance last ended. */
  leftOpen = 0;
  #device: SimulatedDevice | null = null;
  #volume: SqlVolume | null = null;
  #premises = new SqlPremises();
  /** The functions that close the connections and files that are open. */
  readonly #closers = new Set<() => void>();
  /** The functions that end the read transactions of other programs. */
  readonly #outsideReaders = new Set<() => void>();
  #connectOutside: Connect | null = null;
  readonly #references = new NativeReferences();

  get directory(): string {
    return this.#ensureVolume().directory;
  }

  /** The size of a file of the database, such as `state.db`. */
  sizeOf(name: string): number {
    return this.#volume === null ? 0 : fileSizeOf(join(this.#volume.directory, name));
  }

  /** Lets the files take only this many more bytes, until the returned function is called. */
  setQuota(bytesLeft: number): () => void {
    const volume = this.#ensureVolume();
    volume.quotaBytes = volume.usedBytes + bytesLeft;
    return () => {
      volume.quotaBytes = Number.POSITIVE_INFINITY;
    };
  }

  /** See `SqlVolume.databaseBytes`. */
  get databaseBytes(): number {
    return this.#volume?.databaseBytes ?? 0;
  }

  /** The obstacles that keep the files from using the free space of their disk. */
  get hindrances(): ('reader' | 'quota')[] {
    const hasQuota = Number.isFinite(this.#volume?.quotaBytes);
    return [
      ...(this.#outsideReaders.size > 0 ? (['reader'] as const) : []),
      ...(hasQuota ? (['quota'] as const) : []),
    ];
  }

  /** Opens a read transaction as another program would. It lasts until the returned function is called, or the instance ends. */
  beginReader(): () => void {
    const path = join(this.directory, 'state.db');
    const reader = fileSizeOf(path) > 0 ? this.#connectOutside?.(path) : undefined;
    reader?.exec('PRAGMA query_only = ON; BEGIN; PRAGMA user_version');
    const end = (): void => {
      if (!this.#outsideReaders.delete(end)) return;
      reader?.exec('ROLLBACK');
      reader?.close();
    };
    this.#outsideReaders.add(end);
    return end;
  }

  /** Puts the files on a machine's disk. Without one, their space is unlimited and a power cut loses nothing. */
  storeOn(device: SimulatedDevice): void {
    if (device !== this.#device) device.registerUsage(() => this.#volume?.usedBytes ?? 0);
    this.#device = device;
  }

  open(thread: SimulatedThread, options: SqlDatabaseOptions): SqlDatabase {
    const driver = this.wrapDriver(loadDriver(options.driver ?? DEFAULT_DRIVER));
    const { checkpointBytes, checkIntervalMs } = this;
    const shared: SqlDisk = {
      volume: this.#ensureVolume(),
      device: this.#device,
      onViolation: (message) => this.onViolation?.(message),
    };
    this.#connectOutside = (path) => onDisk(driver(path), path, shared);
    const { disk, connect } = new FileAccess(thread, driver, this.#closers, this.#references, shared);
    const spawn: Spawn = ({ module }, owner) => {
      const own = thread.spawn();
      const [child, access] = [
        new SimulatedChild(thread, own, owner),
        new FileAccess(own, driver, this.#closers, this.#references, shared),
      ];
      // If the whole instance dies, `onKilled` closes its files.
      own.onKill(() => {
        if (!thread.alive) return;
        access.release();
        if (module === WRITER_MODULE) shared.volume.unlockStaged();
      });
      this.#children.set(own.name, child);
      if (module !== WRITER_MODULE) serveQueries(child.parent, () => access.connect, queryClock(own));
      else {
        this.writer = child;
        serveWriter(child.parent, () => access.connect, {
          clock: own.clock,
          disk: access.disk,
          checkpointBytes,
          warn() {},
        });
      }
      return child;
    };
    const { directory } = shared.volume;
    const database = sqlDatabaseOn(
      { clock: thread.clock, disk: { ...disk, checkIntervalMs }, connect, spawn },
      { ...options, directory },
    );
    this.#addressOf = addressesOf(database);
    return this.onViolation === null ? database : this.#premises.watch(database, shared, driver);
  }

  dialFrom(thread: SimulatedThread): DialChild {
    return (address, owner) => (this.#children.get(address) as SimulatedChild).connect(thread, owner);
  }

  /** Lets a client of the replica on its own thread reach the child processes, as a member's application does. */
  accessFrom(thread: SimulatedThread): DirectAccess {
    return { addressOf: this.#addressOf, dial: this.dialFrom(thread), progress: { seenIndex: 0 } };
  }

  /** Leaves the files as the kill of their process found them. */
  onKilled(power = false): void {
    this.leftOpen = this.#closers.size;
    // The driver may keep the closed connections of a dead writer, and with them an index of the WAL that no power cut leaves.
    if (power || this.leftOpen + this.#outsideReaders.size > 0)
      this.#volume?.preserveDuring(() => this.#closeAll());
    if (power && this.#device !== null) this.#volume?.losePower(this.#device.random);
  }

  /** Copies the files into memory. The returned function puts them back, and no process may be using them then. */
  copy(): () => void {
    const files = this.#volume?.read() ?? [];
    return () => {
      this.delete();
      for (const [name, bytes] of files) this.#ensureVolume().writeDurably(name, bytes);
    };
  }

  /** Deletes the files. No process may use them afterwards, except through a new `open`. */
  delete(): void {
    this.#closeAll();
    if (this.#volume !== null) fs.rmSync(dirname(this.#volume.directory), { recursive: true, force: true });
    this.#volume = null;
    this.#premises = new SqlPremises();
    this.#references.release();
  }

  #ensureVolume(): SqlVolume {
    this.#volume ??= new SqlVolume(join(fs.mkdtempSync(join(tmpdir(), 'kontiki-sql-')), 'current'));
    return this.#volume;
  }

  #closeAll(): void {
    for (const end of this.#outsideReaders) end();
    for (const close of [...this.#closers].reverse()) close();
    this.#closers.clear();
  }
}

/** Virtual time does not advance during a query, so this clock makes some queries look slow, which cuts their group short. */
function queryClock(thread: SimulatedThread): { now(): number } {
  const random = thread.random.stream('query time');
  let addedMs = 0;
  return {
    now() {
      if (random.chance(50)) addedMs += random.integer(1, 60);
      return thread.clock.now() + addedMs;
    },
  };
}
