import { open as openFile } from 'node:fs/promises';
import type { Database, OpenDatabase } from '../database.ts';
import { loadLevel } from './level-module.ts';
import { verifyTables } from './leveldb/verify-tables.ts';
import { MappedTables } from './mapped-tables.ts';
import { closeToOthers } from './own-folder.ts';
import { pinnedPath } from './pinned-directories.ts';

interface Range {
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
}

type DatabaseClass = new (directory: string, options: object) => Database;

let Loaded: DatabaseClass | null = null;

/** The methods that `level` provides for subclasses but omits from its type declarations. */
type ExtensibleLevel = new (
  directory: string,
  options: object,
) => Database & {
  readonly location: string;
  _open(options: object): Promise<void>;
  _get(key: Uint8Array, options: object): Promise<Uint8Array | undefined>;
  _getMany(keys: readonly Uint8Array[], options: object): Promise<(Uint8Array | undefined)[]>;
  _batch(operations: readonly object[], options: { readonly sync?: boolean }): Promise<void>;
  _clear(options: Range): Promise<void>;
  getProperty(name: string): string;
};

/**
 * Returns a LevelDB class that reads each table before accessing its memory mapping, so that an unreadable table
 * causes an error instead of a crash.
 */
function prereading(Level: ExtensibleLevel): DatabaseClass {
  return class PrereadingLevel extends Level {
    readonly #tables: MappedTables;

    constructor(directory: string, options: object) {
      super(directory, options);
      this.#tables = new MappedTables(directory, () => this.getProperty('leveldb.sstables'));
    }

    override async _open(options: object): Promise<void> {
      // The log's blocks have checksums of their own, so a damaged value costs one block and not the whole database.
      await verifyTables(this.location, 'key-order');
      // LevelDB makes its files readable for every user.
      closeToOthers(this.location);
      return super._open(options);
    }

    override async _get(key: Uint8Array, options: object): Promise<Uint8Array | undefined> {
      await this.#tables.read(key, key);
      return super._get(key, options);
    }

    override async _getMany(
      keys: readonly Uint8Array[],
      options: object,
    ): Promise<(Uint8Array | undefined)[]> {
      for (const key of keys) await this.#tables.read(key, key);
      return super._getMany(keys, options);
    }

    override async _batch(
      operations: readonly object[],
      options: { readonly sync?: boolean },
    ): Promise<void> {
      await super._batch(operations, options);
      if (options.sync === true && process.platform === 'darwin') await flushDrive(this.location);
    }

    override async _clear(options: Range): Promise<void> {
      const { gte, lt } = options;
      if (gte !== undefined && lt !== undefined) await this.#tables.read(gte, lt);
      return super._clear(options);
    }
  };
}

/**
 * On macOS, LevelDB's `fsync` leaves the data in the drive's cache. Node.js syncs with `F_FULLFSYNC`, which flushes that
 * whole cache, whichever file it is called on.
 */
async function flushDrive(directory: string): Promise<void> {
  const handle = await openFile(directory);
  await handle.sync().finally(() => handle.close());
}

/**
 * Returns a function that creates LevelDB databases. LevelDB's compression is disabled because the stored
 * values, blocks of log entries, are either already compressed or not worth compressing. The write buffer is
 * LevelDB's default of 4 MiB; above 16 MiB, write stalls and reopening take longer.
 */
export function nodeOpenDatabase(): OpenDatabase {
  let hasWarned = false;
  const open = (directory: string): Database => {
    if (Loaded === null) throw new Error('LevelDB is not loaded yet: await `load` first');
    return new Loaded(pinnedPath(directory), {
      keyEncoding: 'view',
      valueEncoding: 'view',
      compression: false,
      writeBufferSize: 4 * 1024 * 1024,
    });
  };
  async function load(): Promise<void> {
    Loaded ??= prereading((await loadLevel()) as unknown as ExtensibleLevel);
    if (process.platform !== 'darwin' || hasWarned) return;
    hasWarned = true;
    process.emitWarning(
      "backend 'level' may not be durable on macOS: LevelDB's compactions do not flush the drive's cache there, so a " +
        "power failure during one can damage the log. Use the default backend, 'files'.",
      { type: 'KontikiWarning', code: 'KONTIKI_LEVEL_NOT_DURABLE' },
    );
  }
  return Object.assign(open, { load });
}
