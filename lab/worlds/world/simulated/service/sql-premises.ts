import fs from 'node:fs';
import { basename } from 'node:path';
import { StateDamaged } from '../../../../../src/common/errors.ts';
import type { Persistence } from '../../../../../src/node/base/persistence.ts';
import { hooks } from '../../../../../src/node/base/state-machine.ts';
import { messageOf } from '../../../../../src/platform/thrown-value.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import { type Connect, prepare } from '../../../../../src/sqlite/base/driver.ts';
import type { SqlDatabase } from '../../../../../src/sqlite/database/machine.ts';
import type { SqlDisk } from './driver-on-disk.ts';

const SNAPSHOT_HEADER_BYTES = 24;

/**
 * Checks the premises of the arguments in `src/sqlite/files`, for one set of files through all its openings. The node
 * rebuilds a database that is damaged or behind, so a broken premise would rarely show in the results of calls.
 */
export class SqlPremises {
  #appliedIndex: Index = 0;
  #syncedIndex: Index = 0;

  watch(database: SqlDatabase, disk: SqlDisk, connect: Connect): SqlDatabase {
    const { snapshot, restore } = database;
    return Object.assign(database, {
      [hooks]: Object.assign(database[hooks], {
        persistence: this.#watched(database[hooks].persistence as Required<Persistence>, disk),
      }),
      snapshot: () => this.#checked(snapshot()[Symbol.asyncIterator](), disk, connect),
      restore: async (...[chunks, meta]: Parameters<typeof restore>) => {
        const index = meta?.position?.index ?? 0;
        this.#syncedIndex = Math.min(this.#syncedIndex, index);
        await restore(chunks, meta);
        this.#appliedIndex = index;
      },
    });
  }

  /** A crash never damages the files, and never loses what a completed sync has covered. */
  #watched(persistence: Required<Persistence>, { onViolation, volume }: SqlDisk): Persistence {
    const emptying =
      <T>(empty: () => T) =>
      (): T => {
        [this.#appliedIndex, this.#syncedIndex] = [0, 0];
        return empty();
      };
    return {
      ...persistence,
      open: async () => {
        try {
          const stored = await persistence.open();
          this.#appliedIndex = stored?.position.index ?? 0;
          if (this.#appliedIndex < this.#syncedIndex)
            onViolation(
              `the database opened at entry ${this.#appliedIndex}, although it was synced at entry ${this.#syncedIndex}`,
            );
          return stored;
        } catch (error) {
          if (error instanceof StateDamaged)
            onViolation(
              `a crash has damaged the database: ${error.message.replaceAll(volume.directory, '')}`,
            );
          throw error;
        }
      },
      commit: (commit) => {
        this.#appliedIndex = commit.position.index;
        return persistence.commit(commit);
      },
      sync: async () => {
        const index = this.#appliedIndex;
        await persistence.sync();
        this.#syncedIndex = Math.min(index, this.#appliedIndex);
      },
      discard: emptying(persistence.discard),
      quarantine: emptying(persistence.quarantine),
    };
  }

  /** The commits and checkpoints during a snapshot do not change it. */
  #checked(source: AsyncIterator<Uint8Array>, disk: SqlDisk, connect: Connect): AsyncIterable<Uint8Array> {
    const index = this.#appliedIndex;
    const chunks: Uint8Array[] = [];
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      const step = await source.next();
      if (!step.done) chunks.push(step.value);
      else if (this.#appliedIndex !== index) {
        const flaw = flawIn(Buffer.concat(chunks), index, `${disk.volume.directory}-snapshot`, connect);
        if (flaw !== null) disk.onViolation(`the snapshot at entry ${index} ${flaw}`);
      }
      return step;
    };
    return { [Symbol.asyncIterator]: () => ({ ...source, next }) };
  }
}

/** A file that replaces another is complete and durable, and no WAL of its predecessor is left. */
export function checkRename({ volume, onViolation }: SqlDisk, from: string, to: string): void {
  // A quarantine keeps the names of the files.
  if (basename(from) === basename(to)) return;
  if (!volume.isDurable(from)) onViolation(`${basename(from)} was renamed before it was synced`);
  if (fs.existsSync(`${to}-wal`)) onViolation(`${basename(to)} was replaced while its old WAL existed`);
}

function flawIn(snapshot: Buffer, index: Index, path: string, connect: Connect): string | null {
  // Bytes 18 and 19 turn WAL mode off, so that SQLite creates no other files.
  fs.writeFileSync(path, snapshot.subarray(SNAPSHOT_HEADER_BYTES).fill(1, 18, 20));
  const connection = connect(path);
  try {
    const { quick_check: finding } = prepare(connection, 'PRAGMA quick_check').get() ?? {};
    if (finding !== 'ok') return `is corrupt: ${finding}`;
    const found = Number(prepare(connection, 'SELECT log_index FROM kontiki_position').get()?.log_index);
    return found === index ? null : `holds the state at entry ${found}`;
  } catch (error) {
    return `is unreadable: ${messageOf(error)}`;
  } finally {
    connection.close();
  }
}
