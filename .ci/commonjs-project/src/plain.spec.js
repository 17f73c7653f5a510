// Jest runs this file without a transform.
const { cell, defineStateMachine, KontikiError } = require('kontiki');
const { fc, serviceUnderFaults } = require('kontiki/lab');
const { start } = require('kontiki/service');

jest.setTimeout(60_000);

const machine = defineStateMachine({
  tables: { total: cell(0) },
  commands: { add: (db, amount) => db.total.set(db.total.get() + amount) },
  queries: {},
});

it('`require` and `import` return the same classes, and the same fast-check as the lab has', async () => {
  expect((await import('kontiki')).KontikiError).toBe(KontikiError);
  expect(require('fast-check').nat).toBe(fc.nat);
});

it("a service runs a definition on the test's thread, and SQL in its child processes", async () => {
  const cluster = await start({ temporary: true, module: { machine }, sql: {} });
  try {
    expect(await machine.bind(cluster.machine()).add(2)).toBe(2);
    expect((await cluster.sql.execute('SELECT 3 AS value')).rows[0].value).toBe(3);
  } finally {
    await cluster.close();
  }
});

it('the lab runs an application under faults', () =>
  serviceUnderFaults({ app: ({ kv }) => kv.put('key', 1), check() {}, rounds: 1 }));
