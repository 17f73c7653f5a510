// Runs a Prisma application on `sqlDatabase`, and compares random SQL with a local `@libsql/client`. Both are installed
// in a temporary folder, or in the folder `KONTIKI_SQL_TOOLS`, which is kept.

import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type InStatement, readMigrations, type SqlClient } from 'kontiki/sqlite';
import { beforeAll, expect, it } from 'vitest';
import { SEED } from '../seed.mjs';
import { sqlCluster, valuesOf } from '../sqlite/database/sql-cluster.ts';
import { temporaryFolder, temporaryFolderForFile } from '../support/folders.ts';

const PACKAGES = [
  'prisma@7.10.1',
  '@prisma/client@7.10.1',
  '@prisma/adapter-libsql@7.10.1',
  '@libsql/client@0.18.0',
];
const OPERATIONS = Number(process.env.KONTIKI_OPERATIONS ?? 10_000);
const tools = process.env.KONTIKI_SQL_TOOLS ?? temporaryFolderForFile();
const load = createRequire(join(tools, 'package.json'));

beforeAll(() => {
  if (existsSync(join(tools, 'node_modules'))) return;
  writeFileSync(join(tools, 'package.json'), '{ "private": true }');
  execFileSync('npm', ['install', '--ignore-scripts', '--no-audit', ...PACKAGES], { cwd: tools });
}, 600_000);

const SCHEMA = `generator client {
  provider = "prisma-client-js"
  output   = "./generated"
}
datasource db {
  provider = "sqlite"
}
model User {
  id      Int      @id @default(autoincrement())
  name    String   @unique
  big     BigInt?
  token   String   @default(dbgenerated("(hex(randomblob(8)))"))
  created DateTime @default(dbgenerated("CURRENT_TIMESTAMP"))
  posts   Post[]
}
model Post {
  id       Int  @id
  author   User @relation(fields: [authorId], references: [id], onDelete: Cascade)
  authorId Int
}`;
/** The output of `prisma migrate diff --script` 6.19.3 for this schema, in which `User.name` was at first optional. */
const MIGRATIONS = fileURLToPath(new URL('../sqlite/database/generated/prisma', import.meta.url));

it('runs a Prisma application', async () => {
  writeFileSync(join(tools, 'schema.prisma'), SCHEMA);
  // Generating a client does not use the schema engine, but downloads it unless this names a file.
  const env = { ...process.env, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: process.execPath };
  execFileSync(process.execPath, ['node_modules/prisma/build/index.js', 'generate'], { cwd: tools, env });
  const migrations = readMigrations(MIGRATIONS);
  const { nodes, client, restart } = await sqlCluster({ migrations: migrations.slice(0, 1) });
  class Adapter extends load('@prisma/adapter-libsql/web').PrismaLibSql {
    createClient = (): SqlClient => client('remote', { intMode: 'bigint' });
  }
  const prisma = new (load('./generated').PrismaClient)({
    adapter: Reflect.construct(Adapter, [{ url: 'kontiki' }]),
  });
  const data = { name: 'Ada', big: 2n ** 60n + 1n, posts: { create: [{ id: 7 }, { id: 8 }] } };
  const ada = await prisma.user.create({ data, include: { posts: true } });
  expect(ada).toMatchObject({
    big: data.big,
    token: expect.stringMatching(/^\w{16}$/),
    posts: [{ id: 7 }, { id: 8 }],
  });
  expect(Math.abs(ada.created - Date.now())).toBeLessThan(600_000);
  await expect(prisma.user.create({ data: { name: 'Ada' } })).rejects.toMatchObject({ code: 'P2002' });
  await expect(prisma.user.create({ data: { ...data, name: 'Bob' } })).rejects.toMatchObject({
    code: 'P2002',
  });
  const failing = prisma.$transaction(async (tx: typeof prisma) => {
    await tx.user.deleteMany();
    await tx.post.create({ data: { id: 9, authorId: ada.id } });
  });
  await expect(failing).rejects.toMatchObject({ code: 'P2003' });
  await restart(0, { migrations });
  await nodes[0]?.waitForLeader();
  await nodes[0]?.activateVersion(2);
  expect(await prisma.user.findMany({ include: { posts: true } })).toEqual([ada]);
  await prisma.$disconnect();
});

it(`gives the results of a local libSQL for ${OPERATIONS} random statements, batches and transactions`, async () => {
  let state = SEED;
  const below = (bound: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const pick = <T>(items: readonly T[]): T => items[below(items.length)] as T;
  // Whole numbers are bigints here, because libSQL binds a number as a REAL and Kontiki does not.
  const id = (): bigint => BigInt(below(25));
  const value = () =>
    pick([null, id(), 2n ** 62n + id(), below(9) + 0.5, `é${below(20)}`, '', Uint8Array.of(below(9), 0)]);
  const conflict = (): string => pick(['', '', 'OR IGNORE', 'OR REPLACE']);
  const statement = (): InStatement =>
    pick<() => InStatement>([
      () => ({ sql: `INSERT ${conflict()} INTO parent (id, v) VALUES (?, ?)`, args: [id(), value()] }),
      () => ({
        sql: 'INSERT INTO parent (id, v) VALUES (:id, @v) ON CONFLICT (id) DO UPDATE SET n = n + 1 RETURNING *',
        args: { id: id(), v: value() },
      }),
      () => ({
        sql: `INSERT ${conflict()} INTO child (parent, text) VALUES (?, ?), (?1, 'x')`,
        args: [id(), value()],
      }),
      () => ({ sql: `UPDATE ${conflict()} parent SET v = ?, n = n + 1 WHERE id = ?`, args: [value(), id()] }),
      () => ({ sql: 'UPDATE parent SET n = n - 1 WHERE id % 9 = ?', args: [id()] }),
      () => ({ sql: `DELETE FROM ${pick(['parent', 'child'])} WHERE id % 25 = ?`, args: [id()] }),
      () => ({
        sql: 'SELECT * FROM parent LEFT JOIN child ON parent = parent.id WHERE parent.id = ? ORDER BY child.id',
        args: [id()],
      }),
      () => ({
        sql: 'SELECT typeof(v), count(*), sum(n), ? AS p FROM parent GROUP BY 1 ORDER BY 1',
        args: [value()],
      }),
      () =>
        pick([
          'SELECT * FROM missing',
          'DELETE FROM',
          'SELECT count(*) AS n FROM audit',
          'SELECT max(id) FROM child',
        ]),
    ])();
  const schema = `CREATE TABLE parent (id INTEGER PRIMARY KEY, v UNIQUE, n INT NOT NULL DEFAULT 1 CHECK (n >= 0));
    CREATE TABLE child (id INTEGER PRIMARY KEY AUTOINCREMENT, parent REFERENCES parent ON DELETE CASCADE, text TEXT NOT NULL);
    CREATE TABLE audit (id, v);
    CREATE TRIGGER audited AFTER DELETE ON parent BEGIN INSERT INTO audit VALUES (old.id, old.v); END`;
  const { nodes, client } = await sqlCluster({ size: 3, migrations: [schema] });
  const ours = ([0, 1, 2, 'remote'] as const).map((on) => client(on, { intMode: 'bigint' }));
  const local: SqlClient = load('@libsql/client').createClient({
    url: `file:${join(temporaryFolder(), 'local.db')}`,
    intMode: 'bigint',
  });
  await local.executeMultiple(`PRAGMA journal_mode = WAL; ${schema}`);

  // A local libSQL reports no counts for a statement with rows, and its last rowid outlives a call.
  const plain = (result: Awaited<ReturnType<SqlClient['execute']>>) => ({
    columns: [result.columns, result.columnTypes],
    rows: result.rows.map((row) => [Array.from(row), { ...row }]),
    changes: result.columns.length === 0 ? result.rowsAffected : null,
  });
  const codes = new Set<string>();
  const failure = ({ code, extendedCode, rawCode }: Record<string, string>) => {
    codes.add(String(extendedCode));
    return { code, extendedCode, rawCode };
  };
  for (let operation = 0; operation < OPERATIONS; operation += 1) {
    const [kind, statements, commits] = [
      below(4),
      Array.from({ length: 1 + below(5) }, statement),
      below(4) > 0,
    ];
    const undoneFrom = below(8);
    const run = async (db: SqlClient): Promise<unknown> => {
      if (kind < 2) return db.execute(statements[0] as InStatement).then(plain, failure);
      if (kind === 2) return db.batch(statements, 'write').then((results) => results.map(plain), failure);
      const [tx, seen] = [await db.transaction('write'), [] as unknown[]];
      for (const [at, each] of statements.entries()) {
        if (at === undoneFrom) await tx.execute('SAVEPOINT a');
        seen.push(await tx.execute(each).then(plain, failure));
      }
      if (undoneFrom < statements.length) await tx.execute('ROLLBACK TO a');
      await (commits ? tx.commit() : tx.rollback());
      return seen;
    };
    expect({ operation, statements, seen: await run(pick(ours)) }).toEqual({
      operation,
      statements,
      seen: await run(local),
    });
  }
  for (const table of ['parent', 'child', 'audit', 'sqlite_sequence']) {
    const all = `SELECT * FROM ${table} ORDER BY rowid`;
    expect(await valuesOf(pick(ours), all)).toEqual(await valuesOf(local, all));
  }
  expect(await nodes[0]?.checkConsistency()).toMatchObject({ verdict: 'agreed' });
  expect(codes.size).toBeGreaterThan(4);
  local.close();
});
