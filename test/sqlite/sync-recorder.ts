import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import type { Connect } from 'kontiki/sqlite';
import { onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { interceptedConnect } from './intercepted-connect.ts';

const FILES = ['state.db', 'state.db-wal'] as const;
type FileName = (typeof FILES)[number];
const BLOCK_BYTES = 4096;

/**
 * Records the durable content of a database's files until the test ends. It observes the adapter's syncs, which run
 * on the thread pool. SQLite's own syncs are invisible to JavaScript, so it infers them: unless `synchronous` is OFF,
 * a checkpoint syncs the WAL before it copies pages, and the database file after it has copied the last one.
 */
export class SyncRecorder {
  readonly directory = temporaryFolder();
  /** The number of changed bytes that SQLite has synced on the main thread, in whole blocks. */
  mainThreadBytes = 0;
  readonly #durable = new Map<FileName, Buffer>();

  constructor() {
    const { fdatasync } = fs;
    const recording = (fd: number, done: fs.NoParamCallback): void => {
      const { ino } = fs.fstatSync(fd, { bigint: true });
      const name = FILES.find(
        (each) =>
          fs.statSync(join(this.directory, each), { bigint: true, throwIfNoEntry: false })?.ino === ino,
      );
      const content = name && this.#read(name);
      fdatasync(fd, (error) => {
        if (error === null && name && content) this.#durable.set(name, content);
        done(error);
      });
    };
    const install = (implementation: unknown): void => {
      Object.assign(fs, { fdatasync: implementation });
      syncBuiltinESMExports();
    };
    install(recording);
    onTestFinished(() => install(fdatasync));
  }

  readonly connect: Connect = interceptedConnect((sql, prepare) => {
    const statement = prepare(sql);
    if (!sql.includes('wal_checkpoint')) return statement;
    const get = statement.get.bind(statement);
    const checkpoint = (): unknown => {
      const before = this.#read('state.db');
      const row = get();
      const isSyncing = Number(prepare('PRAGMA synchronous').get()?.synchronous) > 0;
      if (isSyncing && !before.equals(this.#read('state.db'))) {
        this.#syncedBySqlite('state.db-wal');
        if (row?.log === row?.checkpointed) this.#syncedBySqlite('state.db');
      }
      return row;
    };
    return Object.defineProperty(statement, 'get', { value: checkpoint });
  });

  /** Returns the number of bytes that were changed since the file's latest sync, in whole blocks. */
  unsyncedBytes(name: FileName): number {
    const [current, durable] = [this.#read(name), this.#durable.get(name) ?? Buffer.alloc(0)];
    let bytes = 0;
    for (let from = 0; from < current.length; from += BLOCK_BYTES) {
      const to = from + BLOCK_BYTES;
      if (!current.subarray(from, to).equals(durable.subarray(from, to))) bytes += BLOCK_BYTES;
    }
    return bytes;
  }

  /** Returns a copy of the files as a power loss that discards every unsynced write would leave them now. */
  powerLossImage(): string {
    const copy = temporaryFolder();
    for (const [name, content] of this.#durable) fs.writeFileSync(join(copy, name), content);
    return copy;
  }

  #syncedBySqlite(name: FileName): void {
    this.mainThreadBytes += this.unsyncedBytes(name);
    this.#durable.set(name, this.#read(name));
  }

  #read(name: FileName): Buffer {
    return fs.readFileSync(join(this.directory, name));
  }
}
