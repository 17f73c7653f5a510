import { expect, it } from 'vitest';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

const LIMIT = 2 ** 20;
/** A row of one integer weighs 315 bytes, so this many are just within the limit. */
const ROWS_MAX = 3328;
const TOO_HEAVY = { code: 'SQLITE_TOOBIG', message: expect.stringContaining(`requestWeightMax (${LIMIT})`) };
const numbers = (count: number) =>
  `WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ${count})`;
const select = (count: number) => `${numbers(count)} SELECT i FROM s`;
const insert = (count: number) => `${numbers(count)} INSERT INTO t SELECT i FROM s RETURNING id`;

it('a result above the weight limit is refused on every path, and one just within it is not', async () => {
  const { client } = await sqlCluster({ requestWeightMax: [LIMIT], migrations: ['CREATE TABLE t (id)'] });
  for (const db of [client(), client('remote')]) {
    await expect(db.execute(select(ROWS_MAX + 1))).rejects.toMatchObject(TOO_HEAVY);
    await expect(db.batch([select(ROWS_MAX), select(1)])).rejects.toMatchObject(TOO_HEAVY);
    expect((await db.execute(select(ROWS_MAX))).rows).toHaveLength(ROWS_MAX);
  }
  const db = client();
  await expect(db.execute(insert(ROWS_MAX + 1))).rejects.toMatchObject(TOO_HEAVY);

  const transaction = await db.transaction();
  await transaction.execute(insert(1));
  await expect(transaction.execute(select(ROWS_MAX + 1))).rejects.toMatchObject(TOO_HEAVY);
  expect((await transaction.execute(select(ROWS_MAX))).rows).toHaveLength(ROWS_MAX);
  await expect(transaction.execute(insert(ROWS_MAX + 1))).rejects.toMatchObject(TOO_HEAVY);
  transaction.close();

  expect((await db.execute(insert(ROWS_MAX))).rows).toHaveLength(ROWS_MAX);
  expect(await valuesOf(db, 'SELECT count(*) FROM t')).toEqual([[ROWS_MAX]]);
});

it('a member with a lower limit applies a write that its leader has accepted', async () => {
  const { nodes, first, client } = await sqlCluster({
    size: 2,
    requestWeightMax: [2 * LIMIT, LIMIT],
    migrations: ['CREATE TABLE t (id)'],
  });
  await valuesOf(client(), 'SELECT 1');
  await nodes.find((node) => node !== first && node.status().role === 'leader')?.transferLeadership('n1');
  await client().execute(insert(ROWS_MAX + 1));
  expect(await valuesOf(client(1), 'SELECT count(*) FROM t')).toEqual([[ROWS_MAX + 1]]);
});

it("the results of a transaction's batch count together, and a script keeps none", async () => {
  const { client } = await sqlCluster({ requestWeightMax: [LIMIT], migrations: ['CREATE TABLE t (id)'] });
  const db = client();
  const transaction = await db.transaction();
  await expect(transaction.batch([select(ROWS_MAX), select(1)])).rejects.toMatchObject({
    ...TOO_HEAVY,
    statementIndex: 1,
  });
  expect(await transaction.batch([select(ROWS_MAX - 1), insert(1)])).toHaveLength(2);
  await transaction.executeMultiple(`${select(ROWS_MAX)}; ${select(ROWS_MAX)}`);
  await expect(transaction.batch([select(ROWS_MAX), insert(1)])).rejects.toMatchObject(TOO_HEAVY);
  await expect(transaction.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CLOSED' });
  expect(await valuesOf(db, 'SELECT count(*) FROM t')).toEqual([[0]]);
});
