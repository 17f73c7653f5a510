import fs from 'node:fs';
import type { Disk, DiskFile } from '../../../../../src/platform/disk.ts';
import type { Connect, DriverConnection } from '../../../../../src/sqlite/base/driver.ts';
import { deviceError } from '../disk/device.ts';
import type { SimulatedRandom } from '../engine/random.ts';
import { onDisk, type SqlDisk, shortageOf } from './driver-on-disk.ts';
import type { NativeReferences } from './native-references.ts';
import { checkRename } from './sql-premises.ts';
import type { SimulatedThread } from './thread.ts';

/** Unlike infinite space, this makes Kontiki apply its budget. */
const AMPLE_SPACE = { freeBytes: 2 ** 40, totalBytes: 2 ** 40 };

/** One thread's access to real files and connections. */
export class FileAccess {
  readonly #thread: SimulatedThread;
  readonly #random: SimulatedRandom;
  readonly #shared: SqlDisk;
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
    shared: SqlDisk,
  ) {
    this.#shared = shared;
    this.#thread = thread;
    this.#random = thread.random.stream('sqlite');
    this.#driver = driver;
    this.#closers = closers;
    this.#references = references;
  }

  readonly connect = (path: string): DriverConnection => {
    const connection =
      path === ':memory:' ? this.#driver(path) : onDisk(this.#driver(path), path, this.#shared);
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
      return this.#later(() => this.#fileOf(fs.openSync(path, flags), path));
    },
    list: (directory) => this.#later(() => fs.readdirSync(directory).sort()),
    makeDirectory: (directory) => this.#later(() => void fs.mkdirSync(directory, { recursive: true })),
    rename: (from, to) =>
      this.#later(() => {
        checkRename(this.#shared, from, to);
        fs.renameSync(from, to);
        this.#shared.volume.onMoved(from, to);
      }),
    remove: (path) =>
      this.#later(() => {
        fs.unlinkSync(path);
        this.#shared.volume.onMoved(path);
      }),
    removeDirectory: (directory) => this.#later(() => fs.rmdirSync(directory)),
    syncDirectory: () => this.#later(() => {}),
    space: () =>
      this.#later(() => (this.#shared.device?.isLimited ? this.#shared.device.space : AMPLE_SPACE)),
    lock: () => this.#later(() => ({ release: () => this.#later(() => {}) })),
  };

  #fileOf(fd: number, path: string): DiskFile {
    const close = this.#held(() => fs.closeSync(fd));
    const write: DiskFile['write'] = (offset, data) =>
      this.#later(() => {
        const shortage = shortageOf(this.#shared, offset + data.length - fs.fstatSync(fd).size);
        if (shortage !== null) throw deviceError(shortage, 'write');
        fs.writeSync(fd, data, 0, data.length, offset);
      });
    return {
      size: () => this.#later(() => fs.fstatSync(fd).size),
      read: (offset, length) => {
        const bytes = Buffer.alloc(length);
        return this.#later(() => bytes.subarray(0, fs.readSync(fd, bytes, 0, length, offset)));
      },
      write,
      append: (data) => write(fs.fstatSync(fd).size, data),
      truncate: (length) => this.#later(() => fs.ftruncateSync(fd, length)),
      sync: () => this.#later(() => this.#shared.volume.beginSync(path)).then((complete) => complete()),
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
    this.#shared.volume.onChanged();
    await new Promise<void>((resolve) => this.#delay(resolve));
    return result;
  }

  #delay(callback: () => void): void {
    const delayUs = this.#random.integer(50, this.#random.chance(20) ? 50_000 : 500);
    this.#thread.schedule(delayUs, 'sqlite', 'input', callback);
  }
}
