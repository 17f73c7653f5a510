import { describe, expect, it } from 'vitest';
import { listOf } from '../../../src/sqlite/migrations/steps/folder.ts';
import { valuesOf } from '../database/sql-cluster.ts';
import { accepted, Deployments, FIRST, type Folder, step, stepsIn } from './deployments.ts';

const BASE = { '1_init.sql': FIRST, '3_cents.sql': step('cents') };
const MERGED = { ...BASE, '2_coupons.sql': step('coupons') };
const { play } = Deployments;
const alone = (script: (cluster: Deployments) => Promise<unknown>) =>
  play((cluster) => script(Object.assign(cluster, { ids: ['n1'] })));

describe('with a journal', () => {
  it('a merged step runs once all members have it, and survives a rollback and a member without files', () =>
    play(async (cluster) => {
      await cluster.deploy(BASE);
      await cluster.deploy(MERGED, ['n1', 'n2']);
      await cluster.lead('n1');
      await expect(cluster.leader.activateVersion(3)).rejects.toMatchObject({
        members: ['n3'],
        message: expect.stringContaining('n3 lacks migration 2_coupons.sql'),
      });
      await cluster.deploy(MERGED, ['n3']);
      expect(cluster.messages).toEqual([]);
      await cluster.deploy(BASE, ['n1']);
      expect(cluster.messages).toEqual([
        expect.stringContaining('lacks the applied migration 2_coupons.sql'),
      ]);
      await cluster.wipe('n2');
      await cluster.deploy(undefined, ['n2']);
      expect(await cluster.runs()).toEqual(['cents', 'coupons']);
    }));

  it('a corrected step waits for the members that still have the failing one', () =>
    play(async (cluster) => {
      await cluster.deploy({ ...BASE, '3_cents.sql': `${step('cents')}\nDELETE FROM missing` });
      expect(cluster.messages[0]).toMatch(/migration 3_cents.sql fails at "DELETE FROM missing".*\(line 3\)/);
      await cluster.deploy(BASE, ['n1']);
      await cluster.lead('n1');
      expect(await cluster.runs()).toEqual([]);
      await cluster.deploy(BASE, ['n2', 'n3']);
      expect(await cluster.runs()).toEqual(['cents']);
    }));

  it('a file that is renamed, edited and renamed again does not run again', () =>
    alone(async (cluster) => {
      await cluster.deploy(BASE);
      await cluster.deploy({ '1_init.sql': FIRST, '4.sql': step('cents') });
      await cluster.deploy({ '1_init.sql': FIRST, '4.sql': accepted(step('edited')) });
      await cluster.deploy({ '1_init.sql': FIRST, '5.sql': accepted(step('edited')), '6.sql': step('new') });
      expect(await cluster.runs()).toEqual(['cents', 'new']);
    }));

  it('a file that is overwritten, and returns under the next number, does not run again', () =>
    alone(async (cluster) => {
      await cluster.deploy({ '1.sql': FIRST, '2.sql': step('a') });
      await cluster.deploy({ '1.sql': FIRST, '2.sql': accepted(step('b')) });
      await cluster.deploy({ '1.sql': FIRST, '2.sql': accepted(step('b')), '3.sql': step('a') });
      expect(await cluster.runs()).toEqual(['a']);
      expect(cluster.status.obstacle).toContain('3.sql has the text that was applied as 2.sql');
      await cluster.deploy({ '1.sql': FIRST, '2.sql': step('a'), '3.sql': step('b') });
      expect(await cluster.runs()).toEqual(['a', 'b']);
    }));

  it('a function that is inserted before an applied one holds both back', () =>
    alone(async (cluster) => {
      const [a, b] = [(db) => db.exec(step('a')), (db) => db.exec(step('b'))];
      await cluster.deploy([FIRST, a]);
      await cluster.deploy([FIRST, b, a]);
      expect(await cluster.runs()).toEqual(['a']);
      await cluster.deploy([FIRST, (bundled) => a(bundled), b]);
      expect([await cluster.runs(), cluster.status.warnings]).toEqual([['a', 'b'], []]);
    }));

  it('a wiped member replays the functions that follow a folder, although the folder has grown', () =>
    play(async (cluster) => {
      const withFunctions = (folder: Folder) => {
        const list = listOf(stepsIn(folder));
        for (const id of ['a', 'b']) list.push((db) => db.exec(step(id)));
        return list;
      };
      await cluster.deploy(withFunctions(BASE));
      await cluster.wipe('n1');
      await cluster.deploy(withFunctions(MERGED));
      expect(await cluster.runs()).toEqual(['cents', 'a', 'b', 'coupons']);
    }));

  it('the first step runs although the cluster began without any, or with a failing one', () =>
    alone(async (cluster) => {
      await cluster.deploy(['DELETE FROM missing']);
      await cluster.client().execute('CREATE TABLE other (v)');
      await cluster.deploy(undefined);
      await cluster.deploy([FIRST]);
      expect(await cluster.runs()).toEqual([]);
    }));

  it('an upgrade to the number of files does not succeed while one of them is held back', () =>
    alone(async (cluster) => {
      await cluster.deploy(BASE);
      await cluster.deploy({ '1_init.sql': FIRST, '4_other.sql': step('other') });
      for (const version of [2, 3])
        await expect(cluster.leader.activateVersion(version)).rejects.toThrow(
          'may repeat the applied migration 3_cents.sql',
        );
    }));

  it('runs a step that is larger than a command, and one that is a function', () =>
    alone(async (cluster) => {
      await cluster.deploy([FIRST, step('é'.repeat(1_500_000)), (db) => db.exec(step('function'))]);
      expect(await valuesOf(cluster.client(), 'SELECT length(step) FROM runs')).toEqual([[1_500_000], [8]]);
    }));

  it('a step that commits, turns foreign keys off and begins again keeps child rows', () =>
    alone(async (cluster) => {
      const around = (setting: string) => `COMMIT; PRAGMA foreign_keys = ${setting}; BEGIN;`;
      const create = 'CREATE TABLE p (id PRIMARY KEY); INSERT INTO p VALUES (1);';
      const rebuild = `${around('OFF')} DROP TABLE p; ${create} ${around('ON')}`;
      const child = 'CREATE TABLE runs (step REFERENCES p ON DELETE CASCADE); INSERT INTO runs VALUES (1)';
      await cluster.deploy([create + child, rebuild]);
      await cluster.client().migrate(rebuild.split(';'));
      expect([cluster.status.pending, await cluster.runs()]).toEqual([[], [1]]);
    }));

  it.each([
    ["CREATE TABLE v (at DEFAULT (datetime('now', 'localtime')))", "'localtime'"],
    ["CREATE TABLE v (at CHECK (date(at, 'utc') > 0))", "'utc'"],
    ['CREATE TABLE v (id DEFAULT (uuid7()))', 'no such function'],
    [
      "CREATE TRIGGER v AFTER INSERT ON runs BEGIN SELECT strftime('%H', new.step, 'LocalTime'); END",
      "'localtime'",
    ],
    ["CREATE TABLE v (at DEFAULT (date('now'))); CREATE INDEX i ON runs (date(step))", 'an index'],
  ])('%j is refused, unless a later step removes it', (sql, cause) =>
    alone(async (cluster) => {
      await cluster.deploy([FIRST, sql]);
      expect(cluster.messages[0]).toContain(cause);
      await cluster.deploy([FIRST, sql, 'DROP TRIGGER IF EXISTS v; DROP TABLE IF EXISTS v']);
      expect(cluster.status.pending).toEqual([]);
    }),
  );

  it("'utc' and 'localtime' are accepted as data and in comments", () =>
    alone(async (cluster) => {
      const sql = `CREATE TABLE v (
        zone DEFAULT (lower('UTC')) CHECK (zone IN ('utc', 'localtime')),
        at DEFAULT (datetime('now')) -- not datetime('now', 'localtime')
      )`;
      await cluster.deploy([FIRST, sql]);
      expect([cluster.messages, cluster.status.pending]).toEqual([[], []]);
    }));
});

describe('a database of 0.3.0', () => {
  const upgraded = async (cluster: Deployments, release: Parameters<Deployments['deploy']>[0]) => {
    cluster.isEarlierRelease = true;
    await cluster.deploy(release);
    cluster.isEarlierRelease = false;
    await cluster.deploy(release);
  };

  it('takes a merged step only with a journal, after which a new member needs no files', () =>
    play(async (cluster) => {
      await upgraded(cluster, BASE);
      await cluster.deploy(MERGED);
      expect(cluster.messages[0]).toContain('2_coupons.sql stands where 3_cents.sql was applied');
      await cluster.leader.activateVersion(2, { journal: true, dryRun: true });
      expect([cluster.status.journal, await cluster.runs()]).toEqual(['inactive', ['cents']]);
      await cluster.leader.activateVersion(2, { journal: true });
      await cluster.sleep(2000);
      await cluster.wipe('n2');
      await cluster.deploy(undefined, ['n2']);
      expect(await cluster.runs()).toEqual(['cents', 'coupons']);
      expect(cluster.status.applied.map(({ isVerified }) => isVerified)).toEqual([false, false, true]);
    }));

  it('a leader of 0.3.0 gets no offer from a member whose steps have shifted', () =>
    play(async (cluster) => {
      await upgraded(cluster, BASE);
      await cluster.deploy(MERGED, ['n3']);
      await cluster.wipe('n1');
      cluster.isEarlierRelease = true;
      await cluster.deploy(BASE, ['n1']);
      await cluster.deploy(MERGED, ['n1', 'n2']);
      await cluster.lead('n1');
      await expect(cluster.leader.activateVersion(3)).rejects.toMatchObject({ members: ['n3'] });
      await cluster.lead('n3');
      await expect(cluster.leader.activateVersion(2, { journal: true })).rejects.toThrow(
        'does not support format 2',
      );
    }));

  it('replays a "down" section that it ran, and holds back a pending one until the journal begins', () =>
    play(async (cluster) => {
      const both = (id: string) => `-- migrate:up\n${step(id)}-- migrate:down\n${step(`not ${id}`)}`;
      const files = { '1.sql': FIRST, '2.sql': both('a'), '2.undo.sql': step('undo') };
      await upgraded(cluster, files);
      await cluster.wipe('n1');
      await cluster.deploy({ ...files, '3.sql': both('b') });
      expect(await cluster.runs()).toEqual(['a', 'not a', 'undo']);
      await cluster.leader.activateVersion(3, { journal: true });
      await cluster.sleep(2000);
      expect([await cluster.runs(), cluster.status.warnings]).toEqual([['a', 'not a', 'undo', 'b'], []]);
    }));

  it('does not repeat a file that only 0.3.0 took for a migration, when that file gets a number', () =>
    alone(async (cluster) => {
      await upgraded(cluster, { '1.up.sql': FIRST, 'seed.sql': step('seed') });
      await cluster.leader.activateVersion(2, { journal: true });
      await cluster.deploy({ '1.up.sql': FIRST, '2_seed.up.sql': step('seed') });
      expect(await cluster.runs()).toEqual(['seed']);
      expect(cluster.status.obstacle).toContain('has the text of seed.sql');
    }));

  it('compares the text of a pending step, and survives a rollback', () =>
    play(async (cluster) => {
      await upgraded(cluster, [FIRST]);
      await cluster.deploy([FIRST, step('a')], ['n1', 'n2']);
      await cluster.deploy([FIRST, step('b')], ['n3']);
      expect(await cluster.runs()).toEqual([]);
      await cluster.deploy([FIRST, step('a')], ['n3']);
      await cluster.deploy([FIRST], ['n3']);
      expect(await cluster.runs()).toEqual(['a']);
    }));
});
