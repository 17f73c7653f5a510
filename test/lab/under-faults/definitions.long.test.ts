import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cell, defineStateMachine, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { hotel } from '../../definition/hotel.ts';
import { DIST } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';

const limits = { seed: 1, runs: 1, timeMs: 600_000 };
const add = (db, amount) => db.total.set(db.total.get() + amount);
const counter = (options = {}) =>
  defineStateMachine({
    replicate: 'commands',
    tables: { total: cell(0), rows: table((row) => row.id) },
    commands: { add },
    queries: { total: (db) => db.total.get() },
    ...options,
  });
const test = (stateMachine, options = {}) =>
  underFaults({ stateMachine, commands: { add: fc.nat(5) }, ...limits, ...options });

it('a correct definition with timers, events and a schema passes without a warning', async () => {
  const room = fc.constantFrom('101', '102');
  const id = fc.constantFrom('b1', 'b2', 'b3');
  const report = await underFaults({
    stateMachine: hotel,
    // The schema refuses a stay of no nights.
    commands: {
      hold: fc.record({ room, nights: fc.nat(2), ttlMs: fc.constantFrom(30, 5000) }),
      pay: id,
      cancel: id,
    },
    queries: { booking: id, byRoom: room, count: fc.constant(undefined) },
    invariant: (db) => db.bookings.size <= 2,
    ...limits,
  });
  expect(report).toMatchObject({ clusters: 1 });
  expect(report.warnings).toBeUndefined();
});

it.each([
  ['from version 1', counter(), { versions: { 2: { retired: ['add'], commands: ['sub'] } } }],
  ['from version 2', counter({ minVersion: 2 }), { minVersion: 2, versions: { 3: { commands: ['sub'] } } }],
  ['without previous code', undefined, { minVersion: 2, versions: { 3: { commands: ['sub'] } } }],
])('a correct upgrade passes, %s', async (_, previous, options) => {
  const next = counter({ commands: { add, sub: add }, ...options });
  const report = await test(next, { previous, commands: { add: fc.nat(5), sub: fc.nat(5) } });
  expect(report.warnings).toBeUndefined();
});

const sent: number[] = [];
it.each([
  [
    'the clock',
    { commands: { add: (db) => void db.rows.put({ id: Date.now() }) } },
    {},
    /the table `rows` differs.*Date\.now/,
  ],
  ['a side effect', { commands: { add: (_db, amount) => void sent.push(amount) } }, {}, /changes `sent`/],
  [
    'an error',
    { commands: { add: (_db, amount) => amount.a.b } },
    {},
    /the command add threw[\s\S]*1\. add\(\d\)/,
  ],
  ['a broken invariant', {}, { invariant: (db) => db.total.get() < 5 }, /invariant is broken, after add\(/],
  ['an unlisted command', { commands: { add, sub: add } }, { previous: counter() }, /sub is new/],
  [
    'a removed command',
    {},
    { previous: counter({ commands: { add, sub: add } }) },
    /has the command sub.*retired/,
  ],
  [
    'a changed handler',
    { commands: { add: (db, amount) => add(db, 2 * amount) } },
    { previous: counter() },
    /Declare a new version/,
  ],
  [
    'a failing migration',
    { versions: { 2: { migrate: (db) => db.missing.clear() } } },
    {},
    /migrate\(\) from version 1 to 2 threw/,
  ],
])('%s is found', (_, changes, options, message) =>
  expect(test(counter(changes), options)).rejects.toThrow(message),
);

it.each([
  [{ commands: fc.nat() }, 'as in { hold: fc.nat() }'],
  [{ commands: { holt: fc.nat() } }, 'did you mean hold?'],
  [{ commands: { hold: 7 } }, 'commands.hold: expected a fast-check arbitrary'],
  [{ commands: { hold: fc.nat() } }, 'commands.hold: generates no valid input'],
  [{ commands: { pay: fc.string() }, previous: hotel.create }, 'previous: expected a definition'],
])('invalid options are refused: %#', (options, message) =>
  expect(test(hotel, options)).rejects.toThrow(message),
);

it.each([[['run', 'partition-leader']], [['fuzz', '--runs', '1', '--time', '5m']]])(
  '`kontiki %j --machine` takes a definition',
  async (command) => {
    const file = join(temporaryFolder(DIST), 'faults.mjs');
    writeFileSync(
      file,
      `import { cell, defineStateMachine } from 'kontiki';
    import { fc } from 'kontiki/lab';
    const commands = { add: (db, amount) => db.total.set(db.total.get() + amount) };
    export default { stateMachine: defineStateMachine({ tables: { total: cell(0) }, commands, queries: {} }), commands: { add: fc.nat(5) } };`,
    );
    expect(await runCli([...command, '--machine', file])).toMatchObject({ code: 0 });
  },
);

it('a migration that iterates over a table is not blamed for the pauses of its node', async () => {
  const commands = { add: (db, id) => db.rows.put({ id }) };
  async function migrate(db) {
    for await (const row of db.rows) db.rows.put({ ...row, isOld: true });
  }
  const next = counter({ commands, versions: { 2: { migrate } } });
  const report = await test(next, {
    previous: counter({ commands }),
    replay: withRelease('cluster:1320046538'),
  });
  expect(report).toMatchObject({ clusters: 1 });
});
