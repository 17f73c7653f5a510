import fs from 'node:fs';
import { createInterface, type Interface } from 'node:readline';
import type { FileSystem, Operation } from './file-system.ts';
import { DIRECTORY } from './files.ts';

const READ_BYTES = 16_384;

/** The result of `open` of `node:fs/promises` for a file on the simulated disk. */
export class FileHandle {
  fd: number;
  readonly #system: FileSystem;

  constructor(system: FileSystem, fd: number) {
    this.#system = system;
    this.fd = fd;
  }

  readonly readFile = this.#method('readFile');
  readonly writeFile = this.#method('writeFile');
  readonly appendFile = this.#method('appendFile');
  readonly stat = this.#method('fstat');
  readonly truncate = this.#method('ftruncate');
  readonly chmod = this.#method('fchmod');
  readonly sync = this.#method('fsync');
  readonly datasync = this.#method('fdatasync');

  async read(...given: unknown[]): Promise<object> {
    const [buffer, ...range] = withBuffer(given);
    return { bytesRead: await this.#method('read')(buffer, ...range), buffer };
  }

  async write(buffer: unknown, ...range: unknown[]): Promise<object> {
    return { bytesWritten: await this.#method('write')(buffer, ...range), buffer };
  }

  async writev(buffers: unknown, position?: unknown): Promise<object> {
    return { bytesWritten: await this.#method('writev')(buffers, position), buffers };
  }

  createReadStream(options?: object): fs.ReadStream {
    return fs.createReadStream(DIRECTORY, this.#streamOptions(options));
  }

  createWriteStream(options?: object): fs.WriteStream {
    return fs.createWriteStream(DIRECTORY, this.#streamOptions(options));
  }

  readLines(options?: object): Interface {
    return createInterface({ input: this.createReadStream(options), crlfDelay: Infinity });
  }

  /** Idempotent. */
  async close(): Promise<void> {
    const { fd } = this;
    this.fd = -1;
    if (fd !== -1) await this.#system.later('close', [fd]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** A stream closes the handle, and not only its descriptor. */
  #streamOptions(options: object | undefined): object {
    const close = (_fd: number, done: (error?: unknown) => void): void =>
      void this.close().then(() => done(), done);
    const { read, write, writev, fsync } = fs;
    return { ...options, fd: this.fd, fs: { read, write, writev, fsync, close } };
  }

  #method(operation: Operation): (...given: unknown[]) => Promise<unknown> {
    return (...given) => this.#system.later(operation, [this.fd, ...given]);
  }
}

/** Returns the arguments of `read` after the descriptor, with the buffer first. The caller may have put it among the options, or left it out. */
export function withBuffer(given: unknown[]): unknown[] {
  const [first] = given;
  return ArrayBuffer.isView(first) ? given : [Object(first).buffer ?? Buffer.alloc(READ_BYTES), first];
}
