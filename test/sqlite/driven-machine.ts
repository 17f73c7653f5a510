import { cpSync } from 'node:fs';
import { hooks, type Persistence, type Stamp, type StoredState } from 'kontiki';
import {
  type SqlConnection,
  type SqliteOptions,
  type SqliteStateMachine,
  type SqlRow,
  sqliteStateMachine,
} from 'kontiki/sqlite';
import { onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Commands and queries are functions here, because no codec is involved. */
type Call = (db: SqlConnection) => unknown;
type Options = Partial<SqliteOptions<Call, unknown, Call, unknown>>;

/** An SQLite state machine whose hooks the test calls, as a node would. It is closed after the test. */
export class DrivenMachine {
  readonly directory: string;
  readonly machine: SqliteStateMachine<Call, unknown, Call, unknown>;
  readonly persistence: Persistence;
  stored: StoredState | null = null;
  index = 0;
  /** The stamp of the following commands, which selects the second rules. */
  stamp: Stamp | undefined;

  constructor(options: Options = {}, create = sqliteStateMachine) {
    this.directory = options.directory ?? temporaryFolder();
    this.machine = create<Call, unknown, Call, unknown>({
      connect: connectSqlite,
      migrations: ['CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE)'],
      apply: (db, command) => command(db),
      query: (db, query) => query(db),
      ...options,
      directory: this.directory,
    });
    this.persistence = this.machine[hooks].persistence as Persistence;
    onTestFinished(async () => this.persistence.close());
  }

  static async open(options: Options = {}, create = sqliteStateMachine): Promise<DrivenMachine> {
    const driven = new DrivenMachine(options, create);
    driven.stored = await driven.persistence.open();
    driven.index = driven.stored?.position.index ?? 0;
    return driven;
  }

  /** Applies a function, or SQL whose rows it returns, without committing. */
  apply(command: Call | string, version = 1): unknown {
    this.index += 1;
    const call: Call = typeof command === 'string' ? (db) => db.prepare(command).all() : command;
    return this.machine.apply(call, {
      index: this.index,
      term: 1,
      version,
      ...(this.stamp && { stamp: this.stamp }),
    });
  }

  commit(records: Record<string, Uint8Array | null> = {}): void | Promise<void> {
    const position = { index: this.index, term: 1, cluster: 'first' };
    return this.persistence.commit({ position, records: new Map(Object.entries(records)) });
  }

  /** Applies and commits any number of statements. */
  async exec(sql: string): Promise<void> {
    this.apply((db) => db.exec(sql));
    await this.commit();
  }

  rows(sql: string): SqlRow[] {
    return this.machine.query((db) => db.prepare(sql).all()) as SqlRow[];
  }

  values(): unknown[] {
    return this.rows('SELECT v FROM t ORDER BY id').map(({ v }) => v);
  }

  async digest(): Promise<unknown> {
    return this.machine[hooks].digest?.();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const position = { index: 77, term: 5, cluster: 'second' };
    await this.machine.restore(chunks, {
      version: 1,
      position,
      records: new Map([['new', Uint8Array.of(7)]]),
    });
    this.index = position.index;
  }

  /** Returns a copy of the files as a crash of the process would leave them now. */
  crashImage(): string {
    const copy = temporaryFolder();
    cpSync(this.directory, copy, { recursive: true, filter: (path) => !/(-shm|[\\/]lock)$/.test(path) });
    return copy;
  }
}

export function recordsOf(stored: StoredState | null): Record<string, number[]> {
  const records = [...((stored?.records ?? []) as Iterable<readonly [string, Uint8Array]>)];
  return Object.fromEntries(records.map(([key, value]) => [key, [...value]]));
}
