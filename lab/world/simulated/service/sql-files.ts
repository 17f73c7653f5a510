/**
 * Lets a real SQLite run in a simulated process. Its files are real, but each operation on them is carried out at once
 * and completes after a virtual delay. So the order of events depends only on the seed, and a kill can fall between any
 * two. The faults of the simulated disk do not reach these files, and a power cut loses none of their writes.
 */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Disk, DiskFile } from '../../../../src/platform/disk.ts';
import type { DialChild, Spawn } from '../../../../src/platform/processes.ts';
import { DEFAULT_DRIVER, loadDriver } from '../../../../src/sqlite/database/driver-module.ts';
import {
  type SqlDatabase,
  type SqlDatabaseOptions,
  sqlDatabaseOn,
} from '../../../../src/sqlite/database/machine.ts';
import { serveQueries } from '../../../../src/sqlite/database/queries/answer-queries.ts';
import { serveWriter } from '../../../../src/sqlite/database/writer/serve-writer.ts';
import { WRITER_MODULE } from '../../../../src/sqlite/database/writer/writer-link.ts';
import type { Connect, DriverConnection } from '../../../../src/sqlite/driver.ts';
import type { SimulatedRandom } from '../engine/random.ts';
import { NativeReferences } from './native-references.ts';
import { SimulatedChild } from './sql-child.ts';
import type { SimulatedThread } from './thread.ts';

/** The SQL database of one machine, which outlives the machine's processes. */
export class SqlFiles {
  /** The latest process that writes the database. Faults kill it, or make its trials fail. */
  writer: SimulatedChild | null = null;
  /** The query processes, by their addresses. */
  readonly #readers = new Map<string, SimulatedChild>();
  #root: string | null = null;
  /** The functions that close the connections and files that are open. */
  readonly #closers = new Set<() => void>();
  readonly #references = new NativeReferences();

  open(thread: SimulatedThread, options: SqlDatabaseOptions): SqlDatabase {
    const driver = loadDriver(options.driver ?? DEFAULT_DRIVER);
    const { disk, connect } = new FileAccess(thread, driver, this.#closers, this.#references);
    const spawn: Spawn = ({ module }, owner) => {
      const own = thread.spawn();
      const [child, access] = [
        new SimulatedChild(thread, own, owner),
        new FileAccess(own, driver, this.#closers, this.#references),
      ];
      // If the whole instance dies, `onKilled` closes its files.
      own.onKill(() => thread.alive && access.release());
      if (module !== WRITER_MODULE) {
        this.#readers.set(own.name, child);
        serveQueries(child.parent, () => access.connect, queryClock(own));
      } else {
        this.writer = child;
        serveWriter(child.parent, () => access.connect, { clock: own.clock, disk: access.disk });
      }
      return child;
    };
    const directory = this.#directory();
    return sqlDatabaseOn({ clock: thread.clock, disk, connect, spawn }, { ...options, directory });
  }

  dialFrom(thread: SimulatedThread): DialChild {
    return (address, owner) => (this.#readers.get(address) as SimulatedChild).connect(thread, owner);
  }

  /** Leaves the files as the kill of their process found them. Closing a connection changes them, so they are copied first. */
  onKilled(): void {
    if (this.#root === null || this.#closers.size === 0) return;
    const [current, image] = [join(this.#root, 'current'), join(this.#root, 'image')];
    fs.cpSync(current, image, { recursive: true, filter: (path) => !path.endsWith('-shm') });
    this.#closeAll();
    fs.rmSync(current, { recursive: true });
    fs.renameSync(image, current);
  }

  /** Copies the files into memory. The returned function puts them back, and no process may be using them then. */
  copy(): () => void {
    const current = this.#root && join(this.#root, 'current');
    const files = current !== null && fs.existsSync(current) ? readTree(current) : [];
    return () => {
      this.delete();
      for (const [name, bytes] of files) {
        const path = join(this.#directory(), name);
        fs.mkdirSync(dirname(path), { recursive: true });
        fs.writeFileSync(path, bytes);
      }
    };
  }

  /** Deletes the files. No process may use them afterwards, except through a new `open`. */
  delete(): void {
    this.#closeAll();
    if (this.#root !== null) fs.rmSync(this.#root, { recursive: true, force: true });
    this.#root = null;
    this.#references.release();
  }

  #directory(): string {
    this.#root ??= fs.mkdtempSync(join(tmpdir(), 'kontiki-sql-'));
    return join(this.#root, 'current');
  }

  #closeAll(): void {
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

function readTree(directory: string): [name: string, bytes: Buffer][] {
  return fs
    .readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => !name.endsWith('-shm') && fs.statSync(join(directory, name)).isFile())
    .map((name) => [name, fs.readFileSync(join(directory, name))]);
}

/** One thread's access to real files and connections. */
class FileAccess {
  readonly #thread: SimulatedThread;
  readonly #random: SimulatedRandom;
  readonly #driver: Connect;
  readonly #closers: Set<() => void>;
  readonly #references: NativeReferences;
  /** The entries of `#closers` that belong to this thread. */
  readonly #own = new Set<() => void>();

  constructor(
    thread: SimulatedThread,
    driver: Connect,
    closers: Set<() => void>,
    references: NativeReferences,
  ) {
    this.#thread = thread;
    this.#random = thread.random.stream('sqlite');
    this.#driver = driver;
    this.#closers = closers;
    this.#references = references;
  }

  readonly connect = (path: string): DriverConnection => {
    const connection = this.#driver(path);
    const close = connection.close.bind(connection);
    const closeOnce = this.#held(() => {
      try {
        // A driver may keep a closed connection, and its transaction, until its statements are garbage-collected.
        connection.exec('ROLLBACK');
      } catch {
        // No transaction was open.
      }
      close();
    });
    return this.#references.adopt(connection, closeOnce);
  };

  /** Closes what a process that has died alone has left open. */
  release(): void {
    for (const close of [...this.#own].reverse()) if (this.#closers.delete(close)) close();
  }

  readonly disk: Disk = {
    open: (path, { create, exclusive } = {}) => {
      const { O_RDWR, O_CREAT, O_EXCL } = fs.constants;
      const flags = O_RDWR | (create ? O_CREAT : 0) | (exclusive ? O_EXCL : 0);
      return this.#later(() => this.#fileOf(fs.openSync(path, flags)));
    },
    list: (directory) => this.#later(() => fs.readdirSync(directory).sort()),
    makeDirectory: (directory) => this.#later(() => void fs.mkdirSync(directory, { recursive: true })),
    rename: (from, to) => this.#later(() => fs.renameSync(from, to)),
    remove: (path) => this.#later(() => fs.unlinkSync(path)),
    removeDirectory: (directory) => this.#later(() => fs.rmdirSync(directory)),
    syncDirectory: () => this.#later(() => {}),
    space: () => this.#later(() => ({ freeBytes: 2 ** 40, totalBytes: 2 ** 40 })),
    lock: () => this.#later(() => ({ release: () => this.#later(() => {}) })),
  };

  #fileOf(fd: number): DiskFile {
    const close = this.#held(() => fs.closeSync(fd));
    const write: DiskFile['write'] = (offset, data) =>
      this.#later(() => void fs.writeSync(fd, data, 0, data.length, offset));
    return {
      size: () => this.#later(() => fs.fstatSync(fd).size),
      read: (offset, length) => {
        const bytes = Buffer.alloc(length);
        return this.#later(() => bytes.subarray(0, fs.readSync(fd, bytes, 0, length, offset)));
      },
      write,
      append: (data) => write(fs.fstatSync(fd).size, data),
      truncate: (length) => this.#later(() => fs.ftruncateSync(fd, length)),
      sync: () => this.#later(() => {}),
      close: () => this.#later(close),
    };
  }

  /** Registers a resource, and returns the function that closes it once. */
  #held(close: () => void): () => void {
    this.#closers.add(close);
    this.#own.add(close);
    return () => {
      this.#own.delete(close);
      if (this.#closers.delete(close)) close();
    };
  }

  async #later<Result>(operation: () => Result): Promise<Result> {
    // The microtasks of a thread can outlast its kill, and must not change the files of its successor.
    if (!this.#thread.alive) return new Promise(() => {});
    const result = operation();
    await new Promise<void>((resolve) => this.#delay(resolve));
    return result;
  }

  #delay(callback: () => void): void {
    const delayUs = this.#random.integer(50, this.#random.chance(20) ? 50_000 : 500);
    this.#thread.schedule(delayUs, 'sqlite', 'input', callback);
  }
}
