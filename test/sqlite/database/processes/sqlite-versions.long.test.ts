import { mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Deployments, FIRST } from '../../migrations/deployments.ts';
import { driverWith } from '../drivers.ts';

const { play } = Deployments;
const INSERT = 'INSERT INTO runs VALUES (date(?, ?))';
const ORDINARY = ['2024-02-10', 'start of month'];
const CHANGED = ['2024-02-10 24:00', '+1 day'];
const REFUSAL =
  /SQLite 3\.54\.0 has changed the result of date\(\) with the hour 24, and n\d has not reported/;

/** Restarts members with a driver that claims this version of SQLite. */
function deploy(cluster: Deployments, version: string, ids?: string[], steps = [FIRST]) {
  cluster.options = { driver: driverWith({ sqlite_version: `() => '${version}'` }) };
  return cluster.deploy(steps, ids);
}

it.each(['n1', 'n3'])('only changed dates are refused, and only during an update, while %s leads', (leader) =>
  play(async (cluster) => {
    await deploy(cluster, '3.53.4');
    if (leader === 'n3') await deploy(cluster, '3.54.1', ['n3']);
    await cluster.lead(leader);
    const db = cluster.client();
    // The leader learns that this statement is small, and needs no trial.
    await db.execute(INSERT, leader === 'n1' ? CHANGED : ORDINARY);
    await deploy(cluster, '3.54.1', ['n2']);
    expect(cluster.leader.id).toBe(leader);
    await expect(db.execute(INSERT, CHANGED)).rejects.toThrow(REFUSAL);
    await db.execute(INSERT, ORDINARY);
    const grouped = await Promise.allSettled([CHANGED, ORDINARY].map((args) => db.execute(INSERT, args)));
    expect(grouped.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
    expect(cluster.leader.metrics().raft_sql_writes_refused_total).toBe(2);
    await db.execute('SELECT date(?, ?)', CHANGED);
    await deploy(cluster, '3.54.2', [leader === 'n1' ? 'n3' : 'n1']);
    if (leader === 'n1') await deploy(cluster, '3.54.1', ['n1']);
    await cluster.client().execute(INSERT, CHANGED);
    expect(await cluster.runs()).toHaveLength(4);
  }),
);

it('a changed date is refused wherever its value comes from, and in every kind of write', () =>
  play(async (cluster) => {
    await deploy(cluster, '3.53.4');
    await cluster.client().executeMultiple(`
      CREATE TABLE stored (at); INSERT INTO stored VALUES ('24:00');
      CREATE TABLE defaulted (id, at DEFAULT (date('24:00')));
      CREATE TABLE checked (at CHECK (date(at) > '2000'));
      CREATE TABLE derived (at, day AS (date(at)) STORED);
      CREATE TABLE indexed (at); CREATE INDEX days ON indexed (date(at));
      CREATE TABLE triggered (at);
      CREATE TRIGGER copy AFTER INSERT ON triggered BEGIN INSERT INTO runs VALUES (date(new.at)); END`);
    await deploy(cluster, '3.54.1', ['n3']);
    const db = cluster.client(cluster.nodes.get('n3'));
    for (const table of ['checked', 'derived', 'indexed', 'triggered']) {
      await db.execute(`INSERT INTO ${table} (at) VALUES (?)`, ['2024-02-10']);
      await expect(db.execute(`INSERT INTO ${table} (at) VALUES (?)`, ['24:00'])).rejects.toThrow(REFUSAL);
    }
    const copy = 'INSERT INTO runs SELECT date(at) FROM stored';
    for (const sql of [copy, 'INSERT INTO defaulted (id) VALUES (1)', 'CREATE INDEX i ON stored (date(at))'])
      await expect(db.execute(sql)).rejects.toThrow(REFUSAL);
    await expect(db.batch(['DELETE FROM runs', copy])).rejects.toMatchObject({ statementIndex: 1 });
    await expect(db.executeMultiple(`DELETE FROM runs; ${copy}`)).rejects.toThrow(REFUSAL);
    await expect(db.migrate([copy])).rejects.toThrow(REFUSAL);
    // The second statement fails here, but could succeed on another member.
    for (const sql of [copy, "INSERT INTO checked VALUES (iif(date('24:00') > '', '1999-01-01', NULL))"]) {
      const tx = await db.transaction();
      await tx.execute('DELETE FROM runs');
      await tx.execute(sql).catch(() => {});
      await expect(tx.commit()).rejects.toThrow(REFUSAL);
    }
    expect(await cluster.runs()).toEqual(['2024-02-10']);
  }));

it('a member that has reported other dates still counts as different just after its restart', () =>
  play(async (cluster) => {
    await deploy(cluster, '3.53.4');
    await cluster.lead('n1');
    await deploy(cluster, '3.54.1', ['n3']);
    for (let delayMs = 0; delayMs < 120; delayMs += 4) {
      const node = await cluster.restart('n3', [FIRST]);
      await cluster.sleep(delayMs);
      const db = cluster.client();
      for (let left = 10; left > 0; left -= 1)
        await expect(db.execute(INSERT, CHANGED)).rejects.toThrow(REFUSAL);
      await node.ready();
    }
  }));

it.each(['3.53.4', '3.54.1'])(
  'a wiped member that returns with SQLite %s counts by that version',
  (version) =>
    play(async (cluster) => {
      const isSame = version === '3.53.4';
      await deploy(cluster, '3.53.4');
      await cluster.lead('n1');
      if (isSame) await deploy(cluster, '3.54.1', ['n3']);
      await cluster.wipe('n3');
      await deploy(cluster, version, ['n3']);
      const written = cluster.client().execute(INSERT, CHANGED);
      await (isSame ? written : expect(written).rejects.toThrow(REFUSAL));
    }),
);

it('a member that is down counts as different until the leader has seen it with the same dates', () =>
  play(async (cluster) => {
    const restartWithoutThird = async () => {
      await cluster.nodes.get('n3').close();
      cluster.nodes.delete('n3');
      await deploy(cluster, '3.54.1', ['n1', 'n2']);
    };
    await deploy(cluster, '3.53.4');
    await restartWithoutThird();
    await expect(cluster.client().execute(INSERT, CHANGED)).rejects.toThrow('n3 has not reported');
    await deploy(cluster, '3.54.1', ['n3']);
    await restartWithoutThird();
    await cluster.client().execute(INSERT, CHANGED);
  }));

it.each(['restarted', 'wiped'])('the leader remembers through its restart the dates of a %s member', (how) =>
  play(async (cluster) => {
    const writeWithoutThird = async (third: string) => {
      await cluster.lead('n1');
      if (how === 'wiped') await cluster.wipe('n3');
      await deploy(cluster, third, ['n3']);
      await cluster.nodes.get('n3').close();
      cluster.nodes.delete('n3');
      await deploy(cluster, '3.53.4', ['n1']);
      await cluster.lead('n1');
      await cluster.client().execute(INSERT, ORDINARY);
      return cluster.client().execute(INSERT, CHANGED);
    };
    await deploy(cluster, '3.53.4');
    await expect(writeWithoutThird('3.54.1')).rejects.toThrow('n3 has not reported');
    await writeWithoutThird('3.53.4');
  }),
);

it('a leader that cannot store a difference of dates refuses meanwhile, and stores it later', () =>
  play(async (cluster) => {
    await deploy(cluster, '3.53.4');
    await cluster.lead('n1');
    const file = join(cluster.disks.get('n1').files.directory, 'functions.txt');
    const confirmed = readFileSync(file, 'utf8');
    // The file is replaced through this name, so a directory there makes each write fail.
    mkdirSync(`${file}.new`);
    await deploy(cluster, '3.54.1', ['n3']);
    await expect(cluster.client().execute(INSERT, CHANGED)).rejects.toThrow(REFUSAL);
    await cluster.client().execute(INSERT, ORDINARY);
    expect(readFileSync(file, 'utf8')).toBe(confirmed);
    rmdirSync(`${file}.new`);
    await cluster.sleep(5000);
    await cluster.nodes.get('n3').close();
    cluster.nodes.delete('n3');
    await deploy(cluster, '3.53.4', ['n1']);
    await cluster.lead('n1');
    await expect(cluster.client().execute(INSERT, CHANGED)).rejects.toThrow('n3 has not reported');
  }));

it('a member with other dates no longer counts after its removal, even if another member is down later', () =>
  play(async (cluster) => {
    cluster.ids.push('n4');
    await deploy(cluster, '3.53.4');
    await cluster.lead('n1');
    await deploy(cluster, '3.54.1', ['n4']);
    await cluster.leader.changeMembership({ remove: ['n4'] });
    await cluster.wipe('n4');
    cluster.nodes.delete('n4');
    await cluster.sleep(5000);
    await cluster.nodes.get('n3').close();
    cluster.nodes.delete('n3');
    await deploy(cluster, '3.53.4', ['n1']);
    await cluster.lead('n1');
    await cluster.client().execute(INSERT, CHANGED);
  }));

it('a migration with a changed date runs once the last member is updated, and others run at once', () =>
  play(async (cluster) => {
    const steps = [FIRST, "CREATE TABLE t (at DEFAULT (date('24:00')))", 'INSERT INTO runs VALUES (1)'];
    await deploy(cluster, '3.54.1', ['n1', 'n2', 'n3']);
    await deploy(cluster, '3.53.4', ['n3'], steps);
    await deploy(cluster, '3.54.1', ['n1', 'n2'], steps);
    expect(await cluster.runs()).toEqual([1]);
    steps.push("INSERT INTO runs VALUES (length(date('24:00')))");
    await deploy(cluster, '3.54.1', ['n1', 'n2'], steps);
    await cluster.lead('n1');
    await deploy(cluster, '3.53.4', ['n3'], steps);
    expect(cluster.messages.at(-1)).toMatch(REFUSAL);
    expect(await cluster.runs()).toEqual([1]);
    await deploy(cluster, '3.54.1', ['n3'], steps);
    expect([cluster.leader.id, await cluster.runs()]).toEqual(['n1', [1, 10]]);
  }));

it('a member whose SQLite stores another value is isolated within 15 s', () =>
  play(async (cluster) => {
    const deployWith = (version: string, result: number, ids?: string[]) => {
      cluster.options = {
        driver: driverWith({ sqlite_version: `() => '${version}'`, pi: `() => ${result}` }),
      };
      return cluster.deploy([FIRST], ids);
    };
    await deployWith('3.54.1', 3);
    await deployWith('3.54.2', 4, ['n3']);
    await cluster.client().execute('INSERT INTO runs VALUES (pi())');
    await cluster.sleep(15_000);
    expect(cluster.nodes.get('n3').status().consistency).toMatchObject({
      isolated: true,
      reason: expect.stringMatching(/this member has SQLite 3\.54\.2 .* but n1 has SQLite 3\.54\.1/),
    });
  }));
