import type { SqlClient, SqlError } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { Deployments, FIRST, step } from '../../migrations/deployments.ts';

const play = (script: (db: SqlClient, cluster: Deployments) => Promise<unknown>) =>
  Deployments.play(async (cluster) => {
    cluster.ids = ['n1'];
    await cluster.deploy([`${FIRST}; CREATE UNIQUE INDEX once ON runs (step)`]);
    await script(cluster.client(), cluster);
  });
const insert = (db: SqlClient, name: string) => db.execute('INSERT INTO runs VALUES (:name)', { name });
const LARGE = `${step('c').replace(';', '')} -- ${'x'.repeat(40_000)}`;

async function insertInTransaction(db: SqlClient): Promise<void> {
  const transaction = await db.transaction();
  await transaction.execute(step('c'));
  await transaction.commit();
}

it.each<[string, (db: SqlClient) => Promise<unknown>]>([
  ['a large write', (db) => db.execute(LARGE)],
  ['a write that can return many rows', (db) => db.execute("INSERT INTO runs SELECT 'c' RETURNING *")],
  ['a batch', (db) => db.batch([step('c')])],
  ['a script', (db) => db.executeMultiple(step('c'))],
  ['a migration', (db) => db.migrate([step('c')])],
  ['a transaction', insertInTransaction],
])('%s does not overtake the grouped writes of its turn', (_, write) =>
  play(async (db, cluster) => {
    await Promise.all([insert(db, 'a'), insert(db, 'b'), write(db)]);
    expect(await cluster.runs()).toEqual(['a', 'b', 'c']);
  }),
);

it('a full group is sent before a later write', () =>
  play(async (db, cluster) => {
    const names = [...'abcd'].map((letter) => letter.repeat(20_000));
    await Promise.all([...names.map((name) => insert(db, name)), db.batch([step('e')]), insert(db, 'f')]);
    expect((await cluster.runs()).map((name) => name[0])).toEqual([...'abcdef']);
  }));

it.each([
  ['named values', ':name', { name: 'a' }],
  ['a list of values', '?', ['a']],
  ['no values', "'a'", undefined],
])('a grouped write with %s fails with the error that it gets alone', (_, value, args) =>
  play(async (db) => {
    const fail = () =>
      db
        .execute(`INSERT INTO runs VALUES (${value})`, args)
        .catch((error: SqlError) => ({ ...error, message: error.message }));
    await insert(db, 'a');
    const alone = await fail();
    expect(alone).toMatchObject({ code: 'SQLITE_CONSTRAINT', statementIndex: 0 });
    expect(await Promise.all([fail(), fail(), fail()])).toEqual([alone, alone, alone]);
  }),
);
