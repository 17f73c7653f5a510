import { expect, it } from 'vitest';
import { journalOutlook } from '../../../src/sqlite/migrations/steps/plans.ts';
import { Deployments, FIRST, type Folder, step, stepsIn } from './deployments.ts';

const BASE = { '1.sql': FIRST };
const withUndo = (heading: string) => `${step('b')}${heading}\nDELETE FROM runs;`;
const confirmed = (name: string, text: string) => `-- kontiki: run ${name} as written\r\n${text}`;

function outlookOf(folder: Folder, applied: Folder = {}) {
  const journal = stepsIn(applied).current.map((one) => ({ identities: [one], sql: one.body as string }));
  const { plan, warnings } = journalOutlook(journal, stepsIn(folder).current);
  return { obstacle: plan.obstacle, pending: plan.pending.length, warnings };
}

it.each([
  ...[
    '-- Rollback',
    '/* Down */',
    '-- !Downs',
    '-- //@UNDO',
    '---- create above / drop below ----',
    '-- == ROLLBACK SCRIPT (if needed) ==',
    '-- Rollback: remove the rows again',
    '-- Down migration for 3_b.sql',
    '/*\n * ROLLBACK\n * Run this by hand.\n */',
    '-- Rollback instructions',
    '-- Rollback: remove the table',
    '-- Rollback (not tested)',
    '-- Rollback: do not run in production',
    '-- Rollback: no data is lost',
    '-- Rollback\n-- Delete from runs what was added',
    '-- Rollback\n-- DROP TABLES',
    '-- Rollback\n-- DROP TABLE',
    '-- Rollback\n-- Drop the table; its data is lost',
    '-- Rollback\n-- Delete the rows that were added;',
    '-- Rollback: restore the rows from the backup table',
    '-- Rollback: not needed in production',
    '-- Rollback\n-- Only run this if a fix is not possible',
    '-- Rollback (backup not required)',
    '-- Rollback\n-- Warning, this cannot be undone',
    '-- Rollback\n-- This cannot be undone!',
  ].map((heading) => ['3.sql', withUndo(heading), 'undo itself from line 2']),
  ...[
    'CREATE TABLE a (x); CREATE TABLE b (x);\n-- Rollback\n-- DROP TABLE b;\nDROP TABLE a;',
    'CREATE TABLE IF NOT EXISTS "A" (x); CREATE INDEX b ON a (x);\n-- Revert\n-- DROP INDEX b;\nDROP TABLE IF EXISTS a',
    'ALTER TABLE t ADD COLUMN a; ALTER TABLE t ADD b;\n-- Undo\n-- ALTER TABLE t DROP b;\nALTER TABLE t DROP a;',
    ...['DELETE FROM a', 'PRAGMA foreign_keys = OFF', 'DROP INDEX IF EXISTS old'].map(
      (first) => `CREATE TABLE a (x); CREATE TABLE b (x);\n-- Undo\n-- DROP TABLE b;\n${first}; DROP TABLE a`,
    ),
    ...[
      '-- Rollback (irreversible!)',
      '-- Rollback\n-- IRREVERSIBLE: deletes all addresses',
      '-- Down (cannot be undone)',
      '-- Rollback: not possible',
    ].map((heading) => `CREATE TABLE a (x);\n${heading}\nDROP TABLE a`),
    'CREATE TABLE b AS SELECT x FROM a; ALTER TABLE a DROP x;\n-- Undo (irreversible)\nALTER TABLE a ADD x; UPDATE a SET x = (SELECT x FROM b); DROP TABLE b',
    'CREATE TABLE new_a (x); ALTER TABLE new_a RENAME TO a;\n-- Rollback (irreversible!)\nDROP TABLE a',
    'ALTER TABLE a ADD new_x; ALTER TABLE a RENAME COLUMN new_x TO x;\n-- Rollback (irreversible!)\nALTER TABLE a DROP x',
    'CREATE TABLE b AS SELECT x FROM a; ALTER TABLE a DROP x;\n-- Rollback (irreversible!)\nDELETE FROM b;',
    'ALTER TABLE a ADD x;\n-- Undo (irreversible)\nCREATE TABLE b AS SELECT id FROM a; DROP TABLE a; ALTER TABLE b RENAME TO a',
    'CREATE TABLE scratch (x);\n-- Rollback: not possible\nINSERT INTO a SELECT x FROM scratch; DROP TABLE scratch',
    'ALTER TABLE a ADD x;\n-- Rollback: restore the backup\nALTER TABLE a DROP COLUMN x',
  ].map((text) => ['3.sql', text, 'undo itself from line 2']),
  ['3.sql', 'CREATE TABLE t (\n\u00a0\u00a0name TEXT)', '(U+00A0) in line 2'],
  ['3.sql', 'CREATE TABLE t (state DEFAULT ‘new’)', 'a typographic quote'],
  ...['2_b copy.sql', '2_b - Copy (2).sql', '2_b 2.sql', 'Copy of 2_b.sql'].map((name) => [
    name,
    step('edited'),
    'same step as 2_b.sql',
  ]),
  ['2_other.sql', step('a'), 'same step as 2_b.sql'],
  ['reset.sql', 'DELETE FROM runs', 'reset.sql has no number'],
])('%s with %j is held back until it is confirmed, unless it has been applied', (name, text, message) => {
  const before = { '2_b.sql': step('a') };
  const [doubtful, clear] = [text, confirmed(name, text)].map((one) => ({ ...before, [name]: one }));
  expect(outlookOf(doubtful, before).obstacle).toContain(message);
  expect(outlookOf(clear, before)).toEqual({ obstacle: null, pending: 1, warnings: [] });
  for (const folder of [doubtful, clear])
    expect(outlookOf(folder, doubtful)).toEqual({ obstacle: null, pending: 0, warnings: [] });
});

it.each([
  withUndo('-- Undo the import of March'),
  withUndo('--rollback DELETE FROM runs'),
  '-- Rollback\nDELETE FROM runs',
  'PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE t (\u00a0name);\nCOMMIT;',
  'SAVEPOINT a; DELETE FROM runs;\n-- Undo the changes\nROLLBACK TO a; RELEASE a',
  'CREATE TABLE a (b);\n-- Rollback:\n-- DROP TABLE a;\nALTER TABLE a ADD c REFERENCES d ON DELETE CASCADE',
  'CREATE TABLE edits (a);\n-- Undo\nCREATE TABLE undo_steps (a)',
  withUndo('-- rollback: DROP TABLE a'),
  'CREATE TABLE b (x);\n-- Rollback\n-- DROP TABLE b;\nDROP TABLE a; CREATE TABLE a (y)',
  'CREATE TABLE b AS SELECT * FROM a;\n-- Rollback\n-- DROP TABLE b;\nDROP TABLE a',
  'ALTER TABLE a ADD email;\n-- Rollback\n-- ALTER TABLE a DROP email;\nALTER TABLE b DROP COLUMN email',
  'ALTER TABLE a ADD address;\n-- Rollback\n-- ALTER TABLE a DROP address;\nDROP TABLE address',
  'CREATE TABLE address (x);\n-- Rollback\n-- DROP TABLE address;\nALTER TABLE a DROP address',
  'CREATE TABLE b AS SELECT * FROM a;\n-- Undo\n-- DROP TABLE b;\nDELETE FROM a; INSERT INTO a SELECT * FROM b; DROP TABLE b',
  '-- Rollback: not possible\nCREATE TABLE scratch (x); DROP TABLE scratch',
  'DELETE FROM a;\n-- Rollback: not possible\nCREATE TABLE scratch (x); DROP TABLE scratch',
  'CREATE TABLE b (x);\n-- Rollback (irreversible!)\nINSERT INTO b SELECT * FROM a; DROP TABLE a; ALTER TABLE b RENAME TO a',
  'ALTER TABLE a RENAME TO old_a;\n-- Rollback: not possible\nCREATE TABLE a AS SELECT x FROM old_a; DROP TABLE old_a',
  'CREATE TABLE b AS SELECT * FROM a;\n-- Rollback: not possible\nDELETE FROM b WHERE x IS NULL',
  'ALTER TABLE a ADD name;\n-- Rollback: impossible\nUPDATE a SET name = first; ALTER TABLE a DROP first',
  'CREATE TABLE scratch (x); CREATE INDEX i ON a (x);\n-- Rollback: DROP INDEX i;\nDROP TABLE scratch',
  ...[
    '-- Rollback: not possible',
    '-- Rollback: none',
    '-- Undo (not needed)',
    '-- Rollback - N/A, the rows are gone',
    '-- Rollback: this step cannot be undone',
    '-- Rollback:\r\n-- Not possible.\r',
    '/* Rollback: restore the backup */',
    '-- Rollback: restore from the nightly backup.',
    '-- Rollback: not possible without a backup',
    '-- Rollback: no rollback needed',
    '-- Rollback: this is not reversible',
    '-- Rollback: REPLACE INTO a SELECT * FROM b;',
    '-- Rollback:\n-- DROP INDEX IF EXISTS "by name";',
    '-- Rollback:\n-- delete from a where b = 1;',
    '-- Rollback:\n-- CREATE UNIQUE INDEX b ON a (b);',
    '-- Rollback:\n-- INSERT INTO a (b) VALUES (1);',
    '-- Rollback:\n-- DROP TABLE a',
    '-- Rollback\n--   alter table a drop column b;\n\n-- Clean up',
    '/* Rollback:\n   UPDATE a\n   SET b = 1;\n*/',
  ].map(withUndo),
  `${step('b')}-- Rollback:\n-- DELETE FROM runs`,
  'CREATE TABLE votes (up,\n/* down */\n"a\u00a0b") -- it’s\u00a0fine',
  step('\n-- Rollback\n\u00a0'),
  `${step('a')}\ufeff${step('b')}`,
  "CREATE TABLE größe (名前 DEFAULT '“new”', [it’s])",
])('%j causes no doubt', (text) => {
  expect(outlookOf({ '2.sql': text }).obstacle).toBe(null);
});

it.each([
  ['3_b_backup.sql', step('b')],
  ['2_b_2.sql', step('b')],
  ['2_backup.sql', step('b')],
  ['3_again.sql', step('a')],
])('%s with %j is no copy of 2_b.sql', (name, text) => {
  const before = { '2_b.sql': step('a') };
  expect(outlookOf({ ...before, [name]: text }, before)).toMatchObject({ obstacle: null, pending: 1 });
});

it.each([
  ['V2__mail.sql', `SELECT 'Dear \${name}'`, true],
  ['2_mail.sql', `-- +goose Up\n-- +goose ENVSUB ON\nSELECT '\${NAME}'`, true],
  ['2_mail.sql', `-- +goose Up\nSELECT 'Dear \${name}'`, false],
  ['2_mail.sql', `SELECT 'Dear \${name}'`, false],
  ['V2__price.sql', `SELECT '{"price": "$5"}' ->> '$.price'`, false],
])('%s with %j has a placeholder: %s', (name, text, isRefused) => {
  expect(outlookOf({ [name]: text }).obstacle).toEqual(
    isRefused ? expect.stringContaining('has placeholders') : null,
  );
});

it('a confirmation with a blank line below it is no edit', () => {
  const text = `-- migrate:up\n${withUndo('-- Undo')}\n-- migrate:down\n`;
  const folder = { '2.sql': confirmed('2.sql', `\n${text}`) };
  expect(outlookOf(folder).obstacle).toBe(null);
  expect(outlookOf(folder, { '2.sql': text }).warnings).toEqual([]);
});

it('an applied step that is renamed does not run again because its confirmation has the new name', () => {
  const folderWith = (name: string) => ({ [name]: confirmed(name, withUndo('-- Undo')) });
  for (const applied of [folderWith('2_a.sql'), { '2_a.sql': withUndo('-- Undo') }]) {
    expect(outlookOf(folderWith('2_b.sql'), applied).obstacle).toContain('restore its name');
    const text = confirmed('2_b.sql', `-- Again\n${withUndo('-- Undo')}`);
    expect(outlookOf({ '2_b.sql': text }, applied)).toMatchObject({ obstacle: null, pending: 1 });
  }
});

it('a confirmation does not carry over to a copy', () => {
  const text = confirmed('2.sql', step('a'));
  expect(outlookOf({ '2.sql': text, '2 copy.sql': text }).obstacle).toContain('delete the copy');
});

const HISTORY = { ...BASE, '2_add.sql': step('add'), '3_drop.sql': step('drop') };

it.each([
  [{ ...BASE, '4_add.sql': step('add') }, true],
  [{ '1.sql': step('squash'), '2_again.sql': step('add') }, true],
  [{ '1.sql': step('squash'), '4_again.sql': step('drop') }, true],
  [{ '2_add.sql': step('squash'), '3_renamed.sql': step('drop') }, false],
  [{ ...BASE, '2_renamed.sql': step('add') }, false],
  [{ '3_drop.sql': step('drop'), '4_add.sql': step('add') }, true],
  [{ ...BASE, '3_drop.sql': step('drop'), '4_add.sql': step('add') }, false],
  [{ '20_a.sql': step('add'), '30_b.sql': step('drop') }, false],
])('whether %j may have a new step with an old text is %s', (folder, isHeld) => {
  expect(outlookOf(folder, HISTORY).obstacle).toEqual(
    isHeld ? expect.stringContaining('If it was renamed') : null,
  );
});

it('after a squash, a new file with an old text waits for its confirmation, and then runs once', () =>
  Deployments.play(async (cluster) => {
    cluster.ids = ['n1'];
    await cluster.deploy(HISTORY);
    await cluster.deploy({ '3_drop.sql': FIRST.replace('TABLE', 'TABLE IF NOT EXISTS') });
    const deploy = (text: string) =>
      cluster.deploy({ '3_drop.sql': FIRST.replace('TABLE', 'TABLE IF NOT EXISTS'), '4.sql': text });
    await deploy(step('add'));
    expect(cluster.messages.at(-1)).toContain('"-- kontiki: run 4.sql as written"');
    expect(await cluster.runs()).toEqual(['add', 'drop']);
    await deploy(confirmed('4.sql', step('add')));
    await deploy(confirmed('4.sql', step('add')));
    expect(await cluster.runs()).toEqual(['add', 'drop', 'add']);
  }));

it('without a journal, a new member replays a doubtful step that was applied, and a pending one waits', () =>
  Deployments.play(async (cluster) => {
    const steps = [FIRST, `${step('a')}-- Undo\n${step('b')}DROP TABLE IF EXISTS gone`];
    cluster.isEarlierRelease = true;
    await cluster.deploy(steps);
    cluster.isEarlierRelease = false;
    await cluster.wipe('n1');
    await cluster.deploy([...steps, withUndo('-- Rollback')]);
    expect(cluster.status.obstacle).toContain('migration 3 seems to undo itself');
    expect(await cluster.runs()).toEqual(['a', 'b']);
    await cluster.deploy([FIRST, confirmed('this step', steps[1]), step('c')]);
    expect(await cluster.runs()).toEqual(['a', 'b', 'c']);
  }));

it('the refusal of PRAGMA user_version says to delete the line', () =>
  Deployments.play(async (cluster) => {
    cluster.ids = ['n1'];
    await cluster.deploy([`${FIRST};\nPRAGMA user_version = 1`]);
    expect(cluster.messages[0]).toContain('delete this line (line 2)');
  }));

it('a folder without any numbers causes no doubt', () => {
  expect(outlookOf({ 'a.sql': FIRST, 'b.sql': step('b') })).toMatchObject({ obstacle: null, pending: 2 });
});

it.each([
  ['9_a.sql', '10_convert.go', '11_drop.sql', '12_c.sql'],
  ['V1__a.sql', 'V1.1__Convert.java', 'V2__drop.sql', 'V3__c.sql'],
])('after %s, the program %s holds back only %s', (first, program, next, later) => {
  const before = { [first]: FIRST, [program]: '' };
  expect(outlookOf(before).obstacle).toBe(null);
  const folder = { ...before, [next]: step('drop') };
  expect(outlookOf(folder, before).obstacle).toContain(
    `${next} follows ${program}, which Kontiki cannot run`,
  );
  expect(outlookOf({ ...before, [next]: confirmed(next, step('drop')) }, before).obstacle).toBe(null);
  expect(outlookOf({ ...folder, [later]: step('c') }, folder)).toMatchObject({ obstacle: null, pending: 1 });
});

it('a program with the number of an SQL file causes no doubt', () => {
  expect(outlookOf({ '1_a.sql': FIRST, '1_a.test.ts': '', '2_b.sql': step('b') }).obstacle).toBe(null);
});
