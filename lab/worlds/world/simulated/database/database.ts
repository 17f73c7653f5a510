import { AbstractLevel, type AbstractOpenOptions } from 'abstract-level';
import {
  type DeviceOperation,
  type DeviceOperationKind,
  deviceError,
  READ,
  SYNCED_WRITE,
  WRITE,
} from '../disk/device.ts';
import type { DatabaseContent, TableChange } from './database-content.ts';
import { DatabaseCursor, type RangeOptions, tableKey } from './database-cursor.ts';
import { type DatabaseIteratorOptions, SimulatedIterator } from './database-iterator.ts';

/** The services that a database handle needs from the machine it runs on. */
export interface DatabaseHost {
  readonly directory: string;
  /**
   * The name of the simulated process that uses the database. It appears in the labels of simulation events.
   */
  readonly name: string;
  /**
   * Runs an operation on the machine's simulated disk, after the disk's latency. The promise never settles if
   * the process dies.
   */
  submit<T>(operation: DeviceOperation<T>): Promise<T>;
  /** Whether the machine's simulated disk has space for this many more bytes. */
  fits(bytes: number): boolean;
  /** Adds written bytes to the run digest, the hash that shows whether two simulated runs were identical. */
  recordBytes(bytes: Uint8Array): void;
  /**
   * Takes the database's exclusive lock, as opening a LevelDB does, and returns the database's contents.
   * Throws if the database cannot be opened.
   */
  claim(options: { readonly createIfMissing: boolean; readonly errorIfExists: boolean }): DatabaseContent;
  release(): void;
}

/**
 * One handle on a simulated LevelDB. The production storage uses it through the `abstract-level` interface,
 * exactly as it uses the real LevelDB. Every request is an operation on the simulated disk, so it takes time,
 * can fail through an injected fault, and never settles if its process dies.
 *
 * The class overrides every underscore method for which `AbstractLevel` has a default, because those defaults
 * succeed without doing anything.
 */
export class SimulatedDatabase extends AbstractLevel<string | Buffer | Uint8Array, Uint8Array, Uint8Array> {
  readonly #host: DatabaseHost;
  readonly #pendingWrites = new Set<Promise<unknown>>();
  #content: DatabaseContent | null = null;
  /** The error of the first failed write. LevelDB rejects all later writes until it is reopened. */
  #writeFailure: Error | null = null;

  constructor(host: DatabaseHost) {
    super(
      { encodings: { view: true }, has: true, createIfMissing: true, errorIfExists: true },
      { keyEncoding: 'view', valueEncoding: 'view' },
    );
    this.#host = host;
  }

  async _open(options: AbstractOpenOptions): Promise<void> {
    await this.submit('open', READ, () => {
      this.#content = this.#host.claim({
        createIfMissing: options.createIfMissing !== false,
        errorIfExists: options.errorIfExists === true,
      });
      this.#content.reopen();
      this.#writeFailure = null;
    });
  }

  /** Waits for pending writes before closing, as the real LevelDB does. */
  async _close(): Promise<void> {
    await Promise.allSettled([...this.#pendingWrites]);
    // Submit the close as neither a read nor a write (the empty list), so that injected disk failures cannot
    // prevent it from releasing the lock.
    await this.submit('close', [], () => {
      this.#content = null;
      this.#host.release();
    });
  }

  async _get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.submit('get', READ, () => this._getSync(key));
  }

  _getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#opened().table.get(tableKey(key))?.slice();
  }

  async _getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.submit('get', READ, () => keys.map((key) => this._getSync(key)));
  }

  async _has(key: Uint8Array): Promise<boolean> {
    return this.submit('get', READ, () => this._getSync(key) !== undefined);
  }

  async _hasMany(keys: readonly Uint8Array[]): Promise<boolean[]> {
    return this.submit('get', READ, () => keys.map((key) => this._getSync(key) !== undefined));
  }

  async _put(key: Uint8Array, value: Uint8Array, options: WriteOptions): Promise<void> {
    await this.#write([{ key: tableKey(key), value: new Uint8Array(value) }], options.sync === true);
  }

  async _del(key: Uint8Array, options: WriteOptions): Promise<void> {
    await this.#write([{ key: tableKey(key), value: null }], options.sync === true);
  }

  async _batch(operations: readonly BatchOperation[], options: WriteOptions): Promise<void> {
    const batch = operations.map((operation): TableChange => {
      const key = tableKey(operation.key);
      return { key, value: operation.type === 'put' ? new Uint8Array(operation.value) : null };
    });
    await this.#write(batch, options.sync === true);
  }

  async _clear(options: RangeOptions): Promise<void> {
    const cursor = new DatabaseCursor(this.#opened().table.view(), options);
    const batch = cursor.take(Number.POSITIVE_INFINITY).map(([key]) => ({ key, value: null }));
    cursor.close();
    if (batch.length > 0) await this.#write(batch, false);
  }

  _iterator(options: DatabaseIteratorOptions): SimulatedIterator {
    return new SimulatedIterator(this, new DatabaseCursor(this.#opened().table.view(), options), options);
  }

  /**
   * Runs one database operation on the machine's simulated disk. The method is public so that the database's
   * iterators can use it.
   */
  submit<T>(
    what: string,
    kinds: readonly DeviceOperationKind[],
    apply: () => T,
    interrupt: NonNullable<DeviceOperation<T>['interrupt']> = () => {},
  ): Promise<T> {
    const { name, directory } = this.#host;
    return this.#host.submit({
      kinds,
      label: `${name} db ${what} '${directory}'`,
      apply,
      interrupt,
      // Report an injected failure of `open` or `get` as a file system error instead of a LevelDB error. On a
      // real disk, the production storage reads LevelDB's table files itself before it makes those two calls,
      // so that read would fail first.
      failure: (code) =>
        what === 'open' || what === 'get'
          ? deviceError(code, `read '${directory}'`)
          : levelError('LEVEL_IO_ERROR', `IO error: ${directory}: ${code}`),
    });
  }

  async #write(batch: readonly TableChange[], sync: boolean): Promise<void> {
    if (this.#writeFailure !== null) throw this.#writeFailure;
    const content = this.#opened();
    const writing = this.submit(
      'write',
      sync ? SYNCED_WRITE : WRITE,
      () => {
        // A write that was in flight when another write failed also fails.
        if (this.#writeFailure !== null) throw this.#writeFailure;
        this.#recordBatch(batch);
        if (!this.#host.fits(bytesOf(batch))) {
          this.#writeFailure = noSpaceIn(this.#host.directory);
          throw this.#writeFailure;
        }
        content.write(batch, sync);
      },
      (by, random) => {
        if (by === 'failed') {
          this.#writeFailure = levelError(
            'LEVEL_IO_ERROR',
            `IO error: ${this.#host.directory}: write failed before`,
          );
        }
        if (random.chance(500)) content.logOnly(batch);
      },
    );
    this.#pendingWrites.add(writing);
    try {
      await writing;
    } finally {
      this.#pendingWrites.delete(writing);
    }
  }

  #recordBatch(batch: readonly TableChange[]): void {
    for (const { key, value } of batch) {
      this.#host.recordBytes(Buffer.from(key, 'latin1'));
      if (value !== null) this.#host.recordBytes(value);
    }
  }

  #opened(): DatabaseContent {
    if (this.#content === null) throw levelError('LEVEL_DATABASE_NOT_OPEN', 'Database is not open');
    return this.#content;
  }
}

/** Creates an error with the same shape as those of `classic-level`, the real LevelDB binding. */
export function levelError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

/**
 * Creates LevelDB's error for a full disk. It has the generic I/O error code, so only its message identifies
 * the cause.
 */
export function noSpaceIn(directory: string): Error {
  return levelError('LEVEL_IO_ERROR', `IO error: ${directory}: No space left on device`);
}

/** Returns the number of bytes that the batch adds to LevelDB's log. */
function bytesOf(batch: readonly TableChange[]): number {
  return batch.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
}

interface WriteOptions {
  readonly sync?: boolean;
}

type BatchOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };
