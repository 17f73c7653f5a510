import {
  type ApplyMeta,
  CommandRefused,
  hooks,
  type Migration,
  type Persistence,
  type QueryContext,
  type RestoreMeta,
  type StateCommit,
  StateDamaged,
  type StateMachine,
  type StateMachineHooks,
  type StatePosition,
  type StoredState,
  type TimedMeta,
  type Timer,
} from 'kontiki';
import {
  type LevelRange,
  type LevelReader,
  type LevelStateMachineOptions,
  type LevelTransaction,
  levelStateMachine,
} from 'kontiki/level';
import {
  type Connect,
  type RunResult,
  type SqlConnection,
  type SqliteOptions,
  type SqlMigration,
  sqliteStateMachine,
} from 'kontiki/sqlite';
import { Level } from 'level';

// The programs in this folder were written for the third release, and compile and run with it.
//
// One reservation service on SQLite, on Level and on a store of its own. A seat is held for `forMs`. Version 2 stores
// owners in upper case.

export interface Reservation {
  readonly seat: string;
  readonly owner: string;
  readonly forMs: number;
}

export interface Released {
  readonly seat: string;
}

export type Seats = StateMachine<Reservation, number, string, string | null>;

const events = { released: { historyEvents: 100, historyBytes: 10_000 } };
const ownerIn = ({ version }: ApplyMeta, owner: string): string =>
  version === 2 ? owner.toUpperCase() : owner;

function announce({ name: seat }: Timer, meta: TimedMeta): void {
  meta.emit('released', { seat } satisfies Released, { keys: [seat] });
}

export function sqliteSeats(directory: string, connect: Connect): Seats {
  const migrations: SqlMigration[] = [
    'CREATE TABLE seats (name TEXT PRIMARY KEY, owner TEXT NOT NULL)',
    (db: SqlConnection) => db.exec('UPDATE seats SET owner = upper(owner)'),
  ];
  const options: SqliteOptions<Reservation, number, string, string | null> = {
    directory,
    connect,
    migrations,
    versionMin: 1,
    apply(db, { seat, owner, forMs }, meta) {
      const insert = db.prepare('INSERT INTO seats VALUES (:seat, :owner)');
      const { changes }: RunResult = insert.run({ seat, owner: ownerIn(meta, owner) });
      meta.timers?.set(seat, forMs);
      return changes;
    },
    query(db, seat, context) {
      context?.signal.throwIfAborted();
      return db.prepare('SELECT owner FROM seats WHERE name = ?').get<{ owner: string }>(seat)?.owner ?? null;
    },
    timers: {
      fire(db, timer, meta) {
        db.prepare('DELETE FROM seats WHERE name = ?1').run(timer.name);
        announce(timer, meta);
      },
    },
    clusterChanged: (db) => db.exec('DELETE FROM seats'),
    events,
    timedSince: 1,
    querySignal: true,
  };
  return sqliteStateMachine(options);
}

export function levelSeats(directory: string): Seats {
  const everything: LevelRange<string> = { gte: '', reverse: false };
  const options: LevelStateMachineOptions<string, string, Reservation, number, string, string | null> = {
    database: new Level<string, string>(directory),
    versions: { min: 1, max: 2 },
    async apply(db: LevelTransaction<string, string>, { seat, owner, forMs }, meta) {
      if ((await db.get(seat)) !== undefined) throw new CommandRefused(`${seat} is taken`);
      db.put(seat, ownerIn(meta, owner));
      meta.timers?.set(seat, forMs);
      return 1;
    },
    query: async (db: LevelReader<string, string>, seat) => (await db.get(seat)) ?? null,
    async migrate(db) {
      for await (const [seat, owner] of db.iterator(everything)) db.put(seat, owner.toUpperCase());
    },
    timers: {
      fire(db, timer, meta) {
        db.del(timer.name);
        announce(timer, meta);
      },
    },
    clusterChanged: (_, meta) => meta.timers.cancel('a1'),
    events,
    destroy: async () => {},
  };
  return levelStateMachine(options);
}

/** Stands in for the files of a database. */
export interface OwnFiles {
  content?:
    | { owners: Map<string, string>; position: StatePosition; records: Map<string, Uint8Array> }
    | undefined;
  isCorrupt?: boolean;
}

/** Has exactly the hooks of the third release. */
export class OwnSeats implements Seats {
  readonly [hooks]: StateMachineHooks;
  readonly #files: OwnFiles;
  #owners = new Map<string, string>();

  constructor(files: OwnFiles) {
    this.#files = files;
    const persistence: Persistence = {
      open: (): StoredState | null => {
        if (files.isCorrupt) throw new StateDamaged('the files are corrupt');
        this.#owners = new Map(files.content?.owners);
        return files.content ?? null;
      },
      commit: (commit) => this.#commit(commit),
      commitEveryEntry: true,
      sync: async () => {},
      discard: () => {
        Object.assign(files, { content: undefined, isCorrupt: false });
        this.#owners.clear();
      },
      close: () => {},
    };
    this[hooks] = {
      persistence,
      versions: { min: 1, max: 2 },
      migrate: ({ from, to }: Migration) => {
        if (from !== 1 || to !== 2) throw new Error(`there is no step from ${from} to ${to}`);
        for (const [seat, owner] of this.#owners) this.#owners.set(seat, owner.toUpperCase());
      },
      digest: () => JSON.stringify([...this.#owners].sort()),
      digestIsConcurrent: false,
      querySignal: true,
      timedSince: 1,
      events,
      timers: {
        fire: (timer, meta) => {
          this.#owners.delete(timer.name);
          announce(timer, meta);
        },
      },
      clusterChanged: () => this.#owners.clear(),
    };
  }

  apply({ seat, owner, forMs }: Reservation, meta: TimedMeta): number {
    if (this.#owners.has(seat)) throw new CommandRefused(`${seat} is taken`);
    this.#owners.set(seat, ownerIn(meta, owner));
    meta.timers.set(seat, forMs);
    return 1;
  }

  query(seat: string, { signal }: QueryContext): string | null {
    signal.throwIfAborted();
    return this.#owners.get(seat) ?? null;
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(JSON.stringify([...this.#owners]))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.#owners = new Map(JSON.parse(Buffer.concat(parts).toString()));
    this.#files.content = undefined;
    if (meta?.position && meta.records) this.#commit({ position: meta.position, records: meta.records });
  }

  #commit({ position, records: changed }: StateCommit): void {
    const records = new Map(this.#files.content?.records);
    for (const [key, value] of changed) {
      if (value === null) records.delete(key);
      else records.set(key, value.slice());
    }
    this.#files.content = { owners: new Map(this.#owners), position, records };
  }
}
