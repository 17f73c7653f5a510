import type { AbstractSnapshot } from 'abstract-level';
import { StateDamaged } from '../common/errors.ts';
import type { Persistence, StateCommit, StoredState } from '../node/base/persistence.ts';
import { unsupportedFormat } from '../node/persistence/unsupported-format.ts';
import { type Pin, pinDirectory } from '../platform/files/pinned-directories.ts';
import { sizes } from '../platform/sizes.ts';
import type { Change, CheckedDatabase, Row } from './checked-database.ts';
import {
  anchorKey,
  dataOf,
  emptyHead,
  FORMAT,
  generationKey,
  generations,
  type Head,
  headKey,
  heads,
  type KeySpan,
  ownKeys,
  quarantines,
  recordsOf,
} from './layout.ts';
import { type Removal, unopenable } from './removal.ts';

/** Changes that are not in the database yet. Each key is a string with one character per byte. */
export type Overlay = Map<string, Buffer | null>;

const RESTORE_BATCH_BYTES = 1024 * 1024;

/**
 * Keeps the data, Kontiki's records and the position in one database.
 *
 * Kontiki needs a crash to lose only the latest commits, but LevelDB can lose a batch and keep later ones: it skips
 * the unreadable parts of a log file, and starts a new log file without syncing the old one. Each batch therefore
 * deletes the head that its predecessor wrote, and writes one under a new key. A gap leaves two heads behind, and
 * the loss of the first batch leaves no anchor.
 */
export class LevelStore implements Persistence {
  /** The changes of the commands since the last commit. */
  readonly uncommitted: Overlay = new Map();
  readonly database: CheckedDatabase;
  /** Absent if the adapter knows of no place in which to keep the state. */
  readonly quarantine?: () => Promise<string>;
  readonly quarantined?: NonNullable<Removal['listKept']>;
  readonly #destroy: Removal['destroy'];
  readonly #directory: string | null;
  #pin: Pin | null = null;
  /** The queries that a commit must wait for, because the database has no explicit snapshots. */
  readonly #queries = new Set<Promise<unknown>>();
  #head: Head = emptyHead;
  #data: KeySpan = dataOf(emptyHead.generation);
  #syncs: Promise<unknown> = Promise.resolve();
  #hasFailedWrite = false;

  /** @param directory - The directory of a database that the adapter creates itself, or null. */
  constructor(
    database: CheckedDatabase,
    { destroy, keep, listKept }: Removal,
    directory: string | null = null,
  ) {
    this.#directory = directory;
    if (listKept !== undefined) this.quarantined = listKept;
    this.database = database;
    this.#destroy = destroy;
    if (keep === null) return;
    this.quarantine = async () => {
      await this.#syncs;
      const place = await keep();
      await this.discard();
      return place;
    };
  }

  /** The stored keys of the user's data. */
  get data(): KeySpan {
    return this.#data;
  }

  async open(): Promise<StoredState | null> {
    if (this.#directory !== null) this.#pin ??= pinDirectory(this.#directory);
    await this.database.open();
    this.#adopt(await this.#readHead());
    await this.#deleteOtherGenerations();
    const { position, generation } = this.#head;
    if (position === null) return null;
    // The records are read here, because only `open` may report damage.
    const span = recordsOf(generation);
    const rows = await this.#readAll(span);
    return {
      position,
      records: rows.map(([key, value]) => [key.toString('latin1', span.gte.length), value]),
    };
  }

  async commit({ position, records }: StateCommit): Promise<void> {
    const changes = [
      ...inSpan(this.#data, this.uncommitted),
      ...inSpan(recordsOf(this.#head.generation), records),
    ];
    await this.#write(changes, { position });
    this.uncommitted.clear();
  }

  sync(): Promise<void> {
    const syncing = this.database.sync();
    this.#syncs = Promise.allSettled([this.#syncs, syncing]).then(() => {});
    return syncing;
  }

  /** Writes the rows as a new generation, and then switches to it in one batch. */
  async restore(rows: AsyncIterable<Row>, { position, records }: StateCommit): Promise<void> {
    // No stored key has this generation, because every batch that wrote to an earlier one was counted.
    const generation = this.#head.batches + 1;
    const { gte: prefix } = dataOf(generation);
    try {
      let changes: Change[] = [];
      let bytes = 0;
      for await (const [key, value] of rows) {
        changes.push([Buffer.concat([prefix, key]), value]);
        bytes += key.length + value.length;
        if (bytes < RESTORE_BATCH_BYTES && changes.length < sizes.restoreBatchRows) continue;
        await this.#write(changes, {});
        changes = [];
        bytes = 0;
      }
      await this.#write([...changes, ...inSpan(recordsOf(generation), records)], { position, generation });
    } catch (error) {
      // A batch that failed may still be found after a restart, so the keys of a failed write must stay.
      if (!this.#hasFailedWrite) await this.#deleteOtherGenerations().catch(() => {});
      throw error;
    }
    this.uncommitted.clear();
    // The deletions of `clear` leave no trace in the head, so they must not survive without the switch.
    await this.sync();
    await this.#deleteOtherGenerations();
  }

  async discard(): Promise<void> {
    const { database } = this;
    await this.#syncs;
    // Another program may have added sublevels since the state was created.
    const isShared = database.level.status === 'open' && (await this.#hasForeignKeys().catch(() => false));
    if (this.#destroy !== null && !isShared) {
      await database.level.close();
      await this.#destroy();
      await database.open();
    } else if (database.level.status === 'open') {
      await database.invalidate();
      await database.sync();
      await database.clear(ownKeys);
      await database.sync();
      await database.open();
    } else throw unopenable();
    this.uncommitted.clear();
    this.#adopt(emptyHead);
  }

  close(): Promise<void> {
    this.uncommitted.clear();
    return this.database.close().finally(() => this.#pin?.release());
  }

  /** Runs `read` on the committed state, and hides later commits from it until it settles. */
  async withView<T>(read: (snapshot: AbstractSnapshot | undefined) => Promise<T>): Promise<T> {
    const { level } = this.database;
    const snapshot = level.supports.explicitSnapshots ? level.snapshot() : undefined;
    const reading = read(snapshot);
    if (snapshot === undefined) this.#queries.add(reading);
    try {
      return await reading;
    } finally {
      this.#queries.delete(reading);
      await snapshot?.close();
    }
  }

  async #write(changes: Change[], update: Partial<Head>): Promise<void> {
    while (this.#queries.size > 0) await Promise.allSettled(this.#queries);
    const { batches } = this.#head;
    const head = { ...this.#head, ...update, batches: batches + 1 };
    changes.push(batches === 0 ? [anchorKey, Buffer.of(FORMAT)] : [headKey(batches), null]);
    changes.push([headKey(head.batches), Buffer.from(JSON.stringify(head))]);
    try {
      await this.database.write(changes);
    } catch (error) {
      this.#hasFailedWrite = true;
      throw error;
    }
    this.#adopt(head);
  }

  #adopt(head: Head): void {
    if (head.generation !== this.#head.generation) this.#data = dataOf(head.generation);
    this.#head = head;
  }

  async #readHead(): Promise<Head> {
    const { database } = this;
    const anchor = await database.get(anchorKey);
    if (anchor === undefined) {
      if (await database.hasKeys(ownKeys))
        throw new StateDamaged(
          'the Level database has lost its first batch, or an earlier run found it corrupt',
        );
      if (await this.#hasForeignKeys())
        throw new Error(
          'the Level database holds keys that Kontiki did not write. Use an empty database or sublevel.',
        );
      return emptyHead;
    }
    if (anchor[0] !== FORMAT)
      throw unsupportedFormat('the Level database', { found: anchor[0], supported: FORMAT });
    const [head, ...others] = await this.#readAll(heads);
    if (head === undefined || others.length > 0)
      throw new StateDamaged('the Level database has lost a batch from the middle of its history');
    return JSON.parse(head[1].toString()) as Head;
  }

  async #hasForeignKeys(): Promise<boolean> {
    const gaps = [{ lt: ownKeys.gte }, { gte: ownKeys.lt, lt: quarantines.gte }, { gte: quarantines.lt }];
    for (const gap of gaps) if (await this.database.hasKeys(gap)) return true;
    return false;
  }

  async #readAll(span: KeySpan): Promise<Row[]> {
    const scan = this.database.scan(span);
    const all: Row[] = [];
    try {
      for (
        let rows = await scan.next(sizes.recordsPerRead);
        rows.length > 0;
        rows = await scan.next(sizes.recordsPerRead)
      )
        all.push(...rows);
    } finally {
      await scan.close();
    }
    return all;
  }

  async #deleteOtherGenerations(): Promise<void> {
    const { generation } = this.#head;
    await this.database.clear({ gte: generations.gte, lt: generationKey(generation) });
    await this.database.clear({ gte: generationKey(generation + 1), lt: generations.lt });
  }
}

function inSpan({ gte }: KeySpan, changes: ReadonlyMap<string, Uint8Array | null>): Change[] {
  const prefix = gte.toString('latin1');
  return Array.from(changes, ([key, value]) => [Buffer.from(prefix + key, 'latin1'), value]);
}
