import { eq, sql } from 'drizzle-orm';
import { BetterSQLiteSession } from 'drizzle-orm/better-sqlite3/session';
import { BaseSQLiteDatabase, integer, SQLiteSyncDialect, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { CommandRefused } from 'kontiki';
import type { SqlConnection } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { stamped } from './stamped-machine.ts';

/** Does what `drizzle(db)` of `drizzle-orm/better-sqlite3` does. That module needs `better-sqlite3` to be installed. */
function drizzle(db: SqlConnection) {
  const dialect = new SQLiteSyncDialect();
  const session = new BetterSQLiteSession(db as never, dialect, undefined);
  return new BaseSQLiteDatabase('sync', dialect, session, undefined);
}

const t = sqliteTable('t', { id: integer().primaryKey(), v: text() });
const notes = sqliteTable('notes', {
  id: integer().primaryKey(),
  t: integer(),
  at: text().default(sql`CURRENT_DATE`),
});

it("Drizzle's better-sqlite3 driver works in commands and queries", async () => {
  const driven = await stamped('CREATE TABLE notes (id INTEGER PRIMARY KEY, t REFERENCES t, at)');
  const apply = (command: (db: ReturnType<typeof drizzle>) => unknown) =>
    driven.apply((db) => command(drizzle(db)));
  const note = { id: 7, t: 1, at: '2030-02-03' };
  expect(apply((db) => db.insert(t).values({ v: 'a' }).run())).toEqual({ changes: 1, lastInsertRowid: 1 });
  expect(apply((db) => db.insert(notes).values({ id: 7, t: 1 }).returning().get())).toEqual(note);
  expect(() => apply((db) => db.insert(t).values({ v: 'a' }).run())).toThrow(CommandRefused);
  // Drizzle wraps the error of this call in one of its own.
  expect(() => apply((db) => db.run(sql`INSERT INTO t (v) VALUES ('a')`))).toThrow(CommandRefused);
  await driven.commit();
  const join = (db: SqlConnection) => drizzle(db).select().from(t).innerJoin(notes, eq(notes.t, t.id)).all();
  const joined = [{ t: { id: 1, v: 'a' }, notes: note }];
  expect([driven.machine.query(join), driven.apply(join)]).toEqual([joined, joined]);
});
