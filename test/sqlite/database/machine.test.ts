import { hooks, type Persistence } from 'kontiki';
import { type SqlCommand, sqlDatabase } from 'kontiki/sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { goldenFile } from '../../golden-file.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { nextTurn } from '../../support/waiting.ts';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

it('holds back the queries of a new database until it has the latest migration', async () => {
  const migrations = ['CREATE TABLE a (v)', 'CREATE TABLE b (v)'];
  const machine = sqlDatabase({ directory: temporaryFolder(), driver, migrations });
  const persistence = machine[hooks].persistence as Persistence;
  await persistence.open();
  const early = Promise.race([
    machine.query(['read', null, [['SELECT * FROM b', []]]]),
    nextTurn().then(() => 'waits'),
  ]);
  // Closing answers a query that has gone to a process.
  await persistence.close();
  expect(await early).toBe('waits');

  const { client } = await sqlCluster({ migrations });
  expect(await valuesOf(client(), 'SELECT count(*) FROM b')).toEqual([[0]]);
});

it('gives a transaction other random values than the group of writes that hands it the lock', async () => {
  const machine = sqlDatabase({ directory: temporaryFolder(), driver });
  const persistence = machine[hooks].persistence as Persistence;
  await persistence.open();
  onTestFinished(() => persistence.close());
  let index = 0;
  const apply = (...command: SqlCommand) =>
    machine.apply(command, { index: ++index, term: 1, version: 1, stamp: { time: 0, seed: `${index}` } });
  const insert = ['INSERT INTO t VALUES (random())', []] as const;
  await apply('write', null, [['CREATE TABLE t (v UNIQUE)', null]]);
  const [[group], [transaction]] = [apply('lock', false), apply('lock', true)] as [[string], [string]];
  await apply('each', group, [insert]);
  expect(await apply('commit', transaction, [[insert, false]])).toEqual([]);
});

it('has a commit announced if it hands the lock to a caller on another replica', async () => {
  const machine = sqlDatabase({ directory: temporaryFolder(), driver });
  const announceCommit = vi.fn();
  machine[hooks][Symbol.for('kontiki.plugin')].writer.attach({ announceCommit });
  let index = 0;
  const apply = (...command: SqlCommand) =>
    machine.apply(command, { index: ++index, term: 1, version: 1, stamp: { time: 0, seed: `${index}` } });
  const tickets = [1, 2, 3].map(() => apply('lock', true)[0]);
  void machine.query(['wait', tickets[1]]);
  const announcements = tickets.map((ticket) => {
    apply('unlock', ticket);
    return announceCommit.mock.calls.splice(0).length;
  });
  expect(announcements).toEqual([0, 1, 0]);
});

// Logs hold these commands, so the recorded results must never change.
it('gives the commands of the first format their recorded results', async () => {
  const machine = sqlDatabase({ directory: temporaryFolder(), driver });
  const persistence = machine[hooks].persistence as Persistence;
  await persistence.open();
  onTestFinished(() => persistence.close());
  const insert = ["INSERT INTO t VALUES (random(), datetime('now'))", []] as const;
  const [first, second] = ['2.222222222222', '4.444444444444'];
  const log: [timeMs: number, SqlCommand][] = [
    [0, ['write', null, [['CREATE TABLE t (v, at)', null]]]],
    [1000, ['lock', true]],
    [1000, ['write', null, [insert]]],
    [2000, ['lock', true]],
    [3001, ['renew', second]],
    [3001, ['commit', first, [[insert, false]]]],
    [
      4000,
      [
        'commit',
        second,
        [
          [insert, false],
          [['INSERT INTO missing VALUES (1)', []], true],
          [insert, false],
        ],
      ],
    ],
    [5000, ['each', null, [insert, ['DELETE FROM missing', []], insert]]],
    [5000, ['write', null, [['SELECT *, :text AS text FROM t ORDER BY rowid', { text: ['.\uFEFF'] }]]]],
  ];
  const results = [];
  for (const [at, [time, command]] of log.entries()) {
    const stamp = { time, seed: String(at + 1).repeat(64) };
    results.push(await machine.apply(command, { index: at + 1, term: 1, version: 1, stamp }));
  }
  const text = JSON.stringify(results, (_, value) => (typeof value === 'bigint' ? `${value}n` : value));
  expect(text).toBe(String(await goldenFile('sql-database/commands-1.txt', () => text)));
});

it.each([2, 3])(
  'gives the commands of format 3 their recorded results in format %i',
  async (commandFormat) => {
    const machine = sqlDatabase({ directory: temporaryFolder(), driver });
    const { persistence } = machine[hooks];
    const { migrations } = machine[hooks][Symbol.for('kontiki.plugin')];
    migrations.attach(() => {});
    await persistence.open();
    onTestFinished(() => persistence.close());
    const stampOf = (index: number) => ({ time: index, seed: 'a' });
    const endEntry = (index: number) =>
      persistence.commit({ position: { index, term: 1, cluster: 'c' }, records: new Map() });
    await migrations.store({ isFirst: true, bytes: await migrations.prepare(0, stampOf(1)) });
    await migrations.activate({ from: 1, to: 1, index: 1, stamp: stampOf(1), commandFormat, isFirst: true });
    endEntry(1);
    const insert = ["INSERT INTO t VALUES (random(), unixepoch('subsec'))", []];
    const writes = [[insert, false]];
    const full = { message: 'no "room"', code: 'SQLITE_FULL', rawCode: 13 };
    const log = [
      ['write', null, [['CREATE TABLE t (v, at)', null]]],
      ...Array(4).fill(['lock', true]),
      ['commit-turn', '3.a', writes, [0, null], 'successor'],
      ['write', null, [insert]],
      ['commit-turn', '3.a', [[['refuse', null, full], true], ...writes], [2, 0], 'writes'],
      ['each', '3.a+', [['refuse', null, full], insert]],
      ['commit-turn', '4.a', writes, [1, 0], 'successor'],
      ['commit-turn', '5.a', [[['DELETE FROM missing', []], false]], [0, null], 'successor'],
      ['commit-turn', '5.a', writes, [1, 0], 'queue'],
      ['refuse', '6.a', full],
      ['refuse', null, 'no failure'],
      ['write', null, [['SELECT * FROM t ORDER BY rowid', []]]],
    ];
    const lines = [];
    for (const [at, command] of log.entries()) {
      const index = at + 2;
      const apply = async () => machine.apply(command, { index, term: 1, version: 1, stamp: stampOf(index) });
      const result = await apply().catch(({ name, message, details }) => ({ name, message, details }));
      endEntry(index);
      const line = [command, result, await machine[hooks].digest()];
      lines.push(JSON.stringify(line, (_, value) => (typeof value === 'bigint' ? `${value}n` : value)));
    }
    const text = lines.join('\n');
    expect(text).toBe(String(await goldenFile(`sql-database/commands-${commandFormat}.txt`, () => text)));
  },
);

it('shows a query process the writes that follow a restore', async () => {
  const { first, client, restart } = await sqlCluster({ migrations: ['CREATE TABLE t (v)'] });
  await client().execute('INSERT INTO t VALUES (0)');
  await first.snapshot();
  await restart(0, { directory: temporaryFolder() });
  const db = client();
  for (const count of [2, 3]) {
    await db.execute('INSERT INTO t VALUES (0)');
    expect(await valuesOf(db, 'SELECT count(*) FROM t')).toEqual([[count]]);
  }
});
