import { CommandRefused, hooks } from 'kontiki';
import type { SqlConnection, SqlMigration } from 'kontiki/sqlite';
import { describe, expect, it } from 'vitest';
import { DrivenMachine } from './driven-machine.ts';

const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v)';
const trialTo = (to: number) => ({ from: 1, to, index: 9, term: 1, isTrial: true }) as const;

async function withDuplicates(...steps: SqlMigration[]): Promise<DrivenMachine> {
  const driven = await DrivenMachine.open({ migrations: [TABLE, ...steps] });
  await driven.exec('INSERT INTO t (v) VALUES (1), (1)');
  return driven;
}

describe('opening', () => {
  it.each([
    ['CREATE TABLE u (a); DELETE FROM u LIMIT 1', 'at "DELETE FROM u LIMIT 1": LIMIT is not allowed'],
    ['CREATE TABEL u (a)', 'at "CREATE TABEL u (a)": near "TABEL": syntax error'],
    ['CREATE TABLE u (\n  a', 'at "CREATE TABLE u ( a": incomplete input'],
    ["INSERT INTO t VALUES (1, 'x)", 'unrecognized token'],
    ['CREATE TABLE u (a); ALTER TABLE u ADD b INT DEFAULT,', 'near ",": syntax error'],
    [
      'CREATE TABLE u (a); CREATE TRIGGER g AFTER INSERT ON u BEGIN SELEC 1; END',
      'near "SELEC": syntax error',
    ],
    ['DROP TABLE t; CREATE TABLE t (a,, b)', 'near ",": syntax error'],
  ])('refuses the pending step %j, and names it', async (step, message) => {
    const { directory, persistence } = await withDuplicates();
    await persistence.close();
    await expect(DrivenMachine.open({ directory, migrations: [TABLE, '', step] })).rejects.toMatchObject({
      reason: 'migrate-failed',
      message: expect.stringMatching(/^step 3 of `migrations` fails at/),
    });
    await expect(DrivenMachine.open({ migrations: [TABLE, step] })).rejects.toThrow(message);
  });

  it('accepts a pending step for a table that does not exist yet, and names a first step that fails', async () => {
    await DrivenMachine.open({ migrations: [TABLE, 'ALTER TABLE later ADD w'] });
    await expect(DrivenMachine.open({ migrations: ['ALTER TABLE later ADD w'] })).rejects.toThrow(
      'step 1 of `migrations` fails at "ALTER TABLE later ADD w": no such table: later',
    );
  });
});

describe('a trial', () => {
  const bug = (db: SqlConnection): void => {
    db.exec('DELETE FROM t');
    throw new TypeError('a bug');
  };

  it.each<[string, SqlMigration, RegExp | null]>([
    ['succeeds', 'DROP TABLE t; CREATE TABLE t (other)', null],
    ['violates a constraint', 'CREATE UNIQUE INDEX i ON t (v)', /^step 3 .* UNIQUE constraint failed/],
    ['has a bug', bug, /^a bug$/],
  ])('whose last step %s leaves no trace, and commands continue', async (_outcome, step, error) => {
    const driven = await withDuplicates(
      'CREATE TABLE u (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO u VALUES (7)',
      step,
    );
    const before = await driven.digest();
    const trial = (): unknown => driven.machine[hooks].tryMigrate?.(trialTo(3));
    if (error === null) trial();
    else expect(trial).toThrow(error);
    expect(await driven.digest()).toBe(before);
    expect(() => driven.apply('SELECT * FROM u')).toThrow('no such table');
    expect(() => driven.apply('INSERT INTO t VALUES (9223372036854775807, 1)')).toThrow('a rowid above');
    await driven.exec('INSERT INTO t (v) VALUES (2)');
    driven.machine[hooks].migrate?.({ from: 1, to: 2, index: 9, term: 1 });
    await driven.commit();
    expect([driven.values(), driven.rows('SELECT id FROM u')]).toEqual([[1, 1, 2], [{ id: 7 }]]);
  });
});

describe('the trial of a rebuild under the first rules', () => {
  const REBUILD =
    'CREATE TABLE n (id INTEGER PRIMARY KEY, v); INSERT INTO n SELECT * FROM t; DROP TABLE "T"; ALTER TABLE n RENAME TO t';
  async function withChild(action: string, step: string) {
    const driven = await withDuplicates(step);
    await driven.exec(`CREATE TABLE c (parent REFERENCES t ON DELETE ${action}); INSERT INTO c VALUES (1)`);
    return { driven, trial: () => driven.machine[hooks].tryMigrate?.(trialTo(2)) };
  }

  it.each([
    ['CASCADE', REBUILD, 'would delete or change rows of c'],
    ['SET NULL', REBUILD, 'would delete or change rows of c'],
    [
      'CASCADE',
      'ALTER TABLE t RENAME TO old; CREATE TABLE t AS SELECT * FROM old; DROP TABLE old',
      'rows of c',
    ],
    ['NO ACTION', REBUILD, 'FOREIGN KEY constraint failed'],
    ['CASCADE', `PRAGMA foreign_keys = OFF; ${REBUILD}`, 'PRAGMA is not allowed'],
  ])('refuses to lose a child with %s in %j, and names the remedy', async (action, step, message) => {
    const { driven, trial } = await withChild(action, step);
    expect(trial).toThrow(message);
    expect(trial).toThrow('kontiki upgrade 2 --stamps');
    expect(driven.rows('SELECT parent FROM c')).toEqual([{ parent: 1 }]);
  });

  it.each([
    `DELETE FROM c; ${REBUILD}`,
    `${REBUILD}; DROP TABLE c`,
    `CREATE TABLE kept AS SELECT * FROM c; ${REBUILD}; INSERT INTO c SELECT * FROM kept`,
  ])('accepts %j, which deals with the children', async (step) => {
    expect((await withChild('CASCADE', step)).trial).not.toThrow();
  });

  it('does not change how an activated rebuild replays', async () => {
    const { driven } = await withChild('CASCADE', REBUILD);
    driven.machine[hooks].migrate?.({ from: 1, to: 2, index: 9, term: 1 });
    await driven.commit();
    expect(driven.rows('SELECT parent FROM c')).toEqual([]);
  });
});

it('a step that fails at the start of a command does not refuse that command', async () => {
  const driven = await withDuplicates('CREATE UNIQUE INDEX i ON t (v)');
  expect(() => driven.apply('SELECT 1', 2)).toThrow(
    expect.toSatisfy((error) => !(error instanceof CommandRefused) && error.reason === 'migrate-failed'),
  );
});
