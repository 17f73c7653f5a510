// Two small applications that use their libraries' stock libSQL drivers.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { eq, sql } from 'drizzle-orm';
import { migrate } from 'drizzle-orm/libsql/migrator';
import { drizzle } from 'drizzle-orm/libsql/web';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { readMigrations } from 'kontiki/sqlite';
import { type Generated, Kysely } from 'kysely';
import { LibsqlDialect } from 'kysely-libsql';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

const TOKEN = 'lower(hex(randomblob(8)))';
/** The output of `drizzle-kit generate` 0.31.11. Its second step makes `users.name` NOT NULL, by a rebuild of that table. */
const GENERATED = fileURLToPath(new URL('generated/drizzle', import.meta.url));

/** Returns the folder as it was after `count` steps. */
function migrationFolder(count: number): string {
  const folder = temporaryFolder();
  cpSync(GENERATED, folder, { recursive: true });
  const path = join(folder, 'meta/_journal.json');
  const journal = JSON.parse(readFileSync(path, 'utf8'));
  writeFileSync(path, JSON.stringify({ ...journal, entries: journal.entries.slice(0, count) }));
  return folder;
}

function expectDefaults({ token, created }: { token: string; created: string }): void {
  expect(token).toMatch(/^[0-9a-f]{16}$/);
  expect(Math.abs(Date.parse(`${created}Z`) - Date.now())).toBeLessThan(600_000);
}

it.each([false, true])(
  'runs a Drizzle application, whose instances migrate at the same time (sharedCommits: %s)',
  async (sharedCommits) => {
    const users = sqliteTable('users', {
      id: integer().primaryKey({ autoIncrement: true }),
      name: text().notNull(),
      token: text()
        .notNull()
        .default(sql.raw(`(${TOKEN})`)),
      created: text().notNull().default(sql`(CURRENT_TIMESTAMP)`),
    });
    const posts = sqliteTable('posts', { id: integer().primaryKey(), author: integer().notNull() });
    const { client } = await sqlCluster();
    const db = drizzle({ client: client('remote', { sharedCommits }) });
    const migrateAll = (migrationsFolder: string) =>
      Promise.all(
        [db, drizzle({ client: client() }), drizzle({ client: client() })].map((each) =>
          migrate(each, { migrationsFolder }),
        ),
      );
    await migrateAll(migrationFolder(1));
    const ada = await db.transaction(async (tx) => {
      const user = await tx.insert(users).values({ name: 'Ada' }).returning().get();
      await tx.insert(posts).values({ id: 7, author: user.id });
      const nested = tx.transaction(async (inner) => {
        await inner.insert(posts).values({ id: 8, author: user.id });
        inner.rollback();
      });
      await expect(nested).rejects.toThrow('Rollback');
      return user;
    });
    expectDefaults(ada);
    await migrateAll(migrationFolder(2));
    expect(await valuesOf(client(), 'SELECT created_at FROM __drizzle_migrations')).toEqual([
      [1798370288322],
      [1798370296637],
    ]);
    const [joined] = await db.batch([db.select().from(users).innerJoin(posts, eq(posts.author, users.id))]);
    expect(joined).toEqual([{ users: ada, posts: { id: 7, author: 1 } }]);
    const append = (letter: string) =>
      db.transaction(async (tx) => {
        const [{ name }] = await tx.select().from(users);
        await tx.update(users).set({ name: name + letter });
        if (letter === 'x') tx.rollback();
      });
    await Promise.allSettled([...'lxine'].map(append));
    expect(await db.select().from(users)).toMatchObject([{ name: 'Adaline' }]);
    await db.delete(users);
    expect(await db.select().from(posts)).toEqual([]);
  },
);

it.each([false, true])(
  'runs a Kysely application, whose migrations are versions of the state machine (sharedCommits: %s)',
  async (sharedCommits) => {
    interface Tables {
      users: {
        id: Generated<number>;
        name: string | null;
        token: Generated<string>;
        created: Generated<string>;
      };
      posts: { id: number; author: number };
    }
    const { nodes, client, restart } = await sqlCluster({ migrations: readMigrations(migrationFolder(1)) });
    const db = new Kysely<Tables>({
      dialect: new LibsqlDialect({ client: client('remote', { sharedCommits }) }),
    });
    const addUser = (name: string | null, author: number) =>
      db.transaction().execute(async (tx) => {
        const user = await tx.insertInto('users').values({ name }).returningAll().executeTakeFirstOrThrow();
        await tx
          .insertInto('posts')
          .values({ id: 6 + user.id, author })
          .execute();
        return user;
      });
    const [ada] = await Promise.all([
      addUser('Ada', 1),
      expect(addUser('Bob', 99)).rejects.toMatchObject({ extendedCode: 'SQLITE_CONSTRAINT_FOREIGNKEY' }),
    ]);
    expectDefaults(ada);
    await restart(0, { migrations: readMigrations(migrationFolder(2)) });
    await nodes[0]?.waitForLeader();
    await nodes[0]?.activateVersion(2);
    await expect(addUser(null, 1)).rejects.toMatchObject({ extendedCode: 'SQLITE_CONSTRAINT_NOTNULL' });
    const joined = db.selectFrom('users').leftJoin('posts', 'posts.author', 'users.id');
    expect(await joined.selectAll('users').select('posts.id as post').execute()).toEqual([
      { ...ada, post: 7 },
    ]);
    expect((await db.introspection.getTables()).map(({ name }) => name)).toContain('users');
  },
);
