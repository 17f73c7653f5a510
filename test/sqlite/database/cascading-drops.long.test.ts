import { expect, it } from 'vitest';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

const schemaOf = (parent, action = 'CASCADE') => `DROP TABLE IF EXISTS orders; DROP TABLE IF EXISTS ${parent};
  CREATE TABLE ${parent} (id INTEGER PRIMARY KEY, email);
  CREATE TABLE orders (user REFERENCES ${parent} ON DELETE ${action});
  INSERT INTO ${parent} VALUES (1, 'a'); INSERT INTO orders VALUES (1), (1)`;
const rebuildOf = (parent) => [
  'CREATE TABLE copy (id INTEGER PRIMARY KEY)',
  `INSERT INTO copy SELECT id FROM ${parent}`,
  `DROP TABLE ${parent}`,
  `ALTER TABLE copy RENAME TO ${parent}`,
];
const LOSS = 'would delete or change rows of orders through its FOREIGN KEY user';
const ordersOf = (sql) => valuesOf(sql, 'SELECT count(user) FROM orders');

async function inTransaction(sql, statements) {
  const transaction = await sql.transaction();
  try {
    for (const statement of statements) await transaction.execute(statement);
    await transaction.commit();
  } finally {
    transaction.close();
  }
}

it('no kind of write loses the children of a table that it drops', async () => {
  const sql = (await sqlCluster({ size: 3 })).client('remote');
  for (const [parent, action] of [
    ['users', 'CASCADE'],
    ['"Über ""s"', 'SET NULL'],
  ]) {
    await sql.executeMultiple(schemaOf(parent, action));
    const rebuild = rebuildOf(parent);
    await expect(inTransaction(sql, rebuild)).rejects.toThrow(LOSS);
    await expect(sql.batch(rebuild)).rejects.toThrow(LOSS);
    await expect(sql.executeMultiple(rebuild.join(';'))).rejects.toThrow(LOSS);
    const ofOrders = [
      'CREATE TABLE kept AS SELECT * FROM orders',
      'DROP TABLE orders',
      'CREATE TABLE orders AS SELECT * FROM kept',
    ];
    for (const later of [ofOrders, ['ALTER TABLE orders RENAME TO sales']])
      await expect(sql.batch([...rebuild, ...later])).rejects.toThrow(LOSS);
    const neighbours = [`DROP TABLE IF EXISTS main.${parent}`, `INSERT INTO ${parent} VALUES (2, 'b')`];
    expect(await Promise.allSettled(neighbours.map((one) => sql.execute(one)))).toMatchObject([
      { reason: { message: expect.stringContaining(LOSS) } },
      { status: 'fulfilled' },
    ]);
    expect(await ordersOf(sql)).toEqual([[2]]);
  }
});

it('a write may drop a parent if it deals with the children, or has turned the keys off', async () => {
  const sql = (await sqlCluster()).client();
  const rebuild = rebuildOf('users');
  for (const [statements, orders] of [
    [['DELETE FROM orders', ...rebuild], 0],
    [['DELETE FROM users', ...rebuild], 0],
    [
      ['CREATE TEMP TABLE kept AS SELECT * FROM orders', ...rebuild, 'INSERT INTO orders SELECT * FROM kept'],
      2,
    ],
    [['DROP TABLE users', 'DROP TABLE orders', 'CREATE TABLE orders (user)'], 0],
  ]) {
    await sql.executeMultiple(schemaOf('users'));
    await inTransaction(sql, statements);
    expect(await ordersOf(sql)).toEqual([[orders]]);
  }
  await sql.executeMultiple(schemaOf('users'));
  await sql.migrate(rebuild);
  await sql.executeMultiple(['PRAGMA foreign_keys = OFF', ...rebuild].join(';'));
  expect(await ordersOf(sql)).toEqual([[2]]);
});

it('a later change to the column of the key hides no loss, and neither does a temporary table', async () => {
  const sql = (await sqlCluster()).client();
  const schemaWith = (action) => `${schemaOf('users', action)}; ALTER TABLE orders ADD COLUMN cents`;
  const [rebuild, dropKey] = [rebuildOf('users'), 'ALTER TABLE orders DROP COLUMN user'];
  for (const [action, statements] of [
    ['CASCADE', [...rebuild, 'ALTER TABLE orders RENAME COLUMN user TO buyer']],
    ['SET NULL', [...rebuild, 'ALTER TABLE orders RENAME user TO buyer']],
    ['CASCADE', ['DROP TABLE users', dropKey]],
    ['CASCADE', ['CREATE TEMP TABLE orders (other)', ...rebuild]],
  ]) {
    await sql.executeMultiple(schemaWith(action));
    await expect(inTransaction(sql, statements)).rejects.toThrow('would delete or change rows of orders');
    expect(await ordersOf(sql)).toEqual([[2]]);
  }
  await sql.executeMultiple(schemaWith('SET NULL'));
  await inTransaction(sql, ['DROP TABLE users', dropKey]);
  expect(await valuesOf(sql, 'SELECT count(*) FROM orders')).toEqual([[2]]);
});

it('a rebuild may not give the children their default, even if the key is deferred', async () => {
  const sql = (await sqlCluster()).client();
  await sql.executeMultiple(`CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1), (2);
    CREATE TABLE orders (user DEFAULT 2 REFERENCES users ON DELETE SET DEFAULT DEFERRABLE INITIALLY DEFERRED);
    INSERT INTO orders VALUES (1)`);
  const rebuild = [
    'DROP TABLE users',
    'CREATE TABLE users (id INTEGER PRIMARY KEY)',
    'INSERT INTO users VALUES (1), (2)',
  ];
  await expect(sql.batch(rebuild)).rejects.toThrow(LOSS);
  expect(await valuesOf(sql, 'SELECT user FROM orders')).toEqual([[1]]);
});
