import { constants } from 'node:os';
import { NAME, READ, SYNC, WRITE } from '../../../worlds/world/simulated/disk/device.ts';
import type { Hardware } from '../../../worlds/world/simulated/hardware.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { noteSimulatedWait } from '../application/threads.ts';
import { DIRECTORY, Files, optionsOf } from './files.ts';
import { WriteBack } from './write-back.ts';

/** The functions of `node:fs` that the simulated disk has, with the work that each gives the device. */
export const OPERATIONS = {
  open: NAME,
  mkdir: NAME,
  rename: NAME,
  unlink: NAME,
  rmdir: NAME,
  rm: NAME,
  close: READ,
  read: READ,
  readFile: READ,
  readdir: READ,
  stat: READ,
  lstat: READ,
  fstat: READ,
  access: READ,
  chmod: READ,
  fchmod: READ,
  realpath: READ,
  exists: READ,
  write: WRITE,
  writev: WRITE,
  writeFile: WRITE,
  appendFile: WRITE,
  copyFile: WRITE,
  truncate: WRITE,
  ftruncate: WRITE,
  fsync: SYNC,
  fdatasync: SYNC,
} satisfies Record<keyof Files, unknown>;

export type Operation = keyof typeof OPERATIONS;

/** On other threads, no path leads to a simulated disk. */
export const fileSystems = new WeakMap<SimulatedThread, FileSystem>();

/** Runs the operations of one process on its machine's disk. */
export class FileSystem {
  readonly #thread: SimulatedThread;
  readonly #hardware: Hardware;
  readonly #onChange: (operation: Operation) => void;
  /** Null until the first operation, because most processes make none. */
  #mounted: { readonly files: Files; readonly writeBack: WriteBack } | null = null;

  /** @param onChange - Called when an operation that changes the disk is made, before an asynchronous one has had its effect. */
  constructor(thread: SimulatedThread, hardware: Hardware, onChange: (operation: Operation) => void) {
    this.#thread = thread;
    this.#hardware = hardware;
    this.#onChange = onChange;
  }

  /** Runs a synchronous function, which takes no simulated time. */
  now(operation: Operation, given: unknown[]): unknown {
    this.#noteChange(operation, given);
    return this.#apply(operation, given);
  }

  /** Runs an asynchronous function on the device, which takes time. Concurrent ones can complete in any order. */
  async later(operation: Operation, given: unknown[]): Promise<unknown> {
    if ((operation === 'writeFile' || operation === 'appendFile') && typeof given[0] === 'string')
      return this.#writeInSteps(operation, given);
    if ((operation === 'writeFile' || operation === 'appendFile') && hasChunks(given[1])) {
      for await (const chunk of given[1]) await this.later(operation, given.with(1, chunk));
      return;
    }
    const thread = this.#thread;
    this.#mount();
    this.#noteChange(operation, given);
    noteSimulatedWait(thread);
    return this.#hardware.device.submit(thread, {
      kinds: OPERATIONS[operation],
      label: `${thread.name} ${operation}`,
      apply: () => this.#apply(operation, given),
    });
  }

  /** A crash, or a reader, can come between the truncation and the write, as with the real function. */
  async #writeInSteps(operation: Operation, [path, data, options]: unknown[]): Promise<void> {
    const { flag = operation === 'writeFile' ? 'w' : 'a', encoding, flush } = optionsOf(options);
    const fd = await this.later('open', [path, flag]);
    try {
      await this.later('writeFile', [fd, data, encoding]);
      if (flush) await this.later('fsync', [fd]);
    } finally {
      this.#apply('close', [fd]);
    }
  }

  #noteChange(operation: Operation, [, flags]: unknown[]): void {
    const onlyReads =
      OPERATIONS[operation] === READ || (operation === 'open' && !/[wa1-9]/.test(String(flags)));
    if (!onlyReads) this.#onChange(operation);
  }

  #apply(operation: Operation, given: unknown[]): unknown {
    const { files, writeBack } = this.#mount();
    try {
      return Reflect.apply(files[operation], files, given);
    } catch (error) {
      const errno = Reflect.get(constants.errno, Object(error).code);
      const path = typeof given[0] === 'string' && { path: given[0] };
      throw errno === undefined
        ? error
        : Object.assign(error as Error, { errno: -errno, syscall: operation, ...path });
    } finally {
      writeBack.noteNames();
    }
  }

  #mount(): { readonly files: Files; readonly writeBack: WriteBack } {
    if (this.#mounted !== null) return this.#mounted;
    const { disk } = this.#hardware;
    const writeBack = new WriteBack(this.#thread.simulation, disk.tree, DIRECTORY);
    // The disk then abandons the operations of the process when that dies.
    if (this.#thread.alive) disk.forProcess(this.#thread);
    this.#mounted = { files: new Files(disk.tree, writeBack), writeBack };
    return this.#mounted;
  }
}

/** Whether the data of `writeFile` is a stream or another sequence of chunks. */
function hasChunks(data: unknown): data is AsyncIterable<unknown> {
  if (typeof data !== 'object' || data === null || ArrayBuffer.isView(data)) return false;
  return Symbol.asyncIterator in data || Symbol.iterator in data;
}
