import { expect, it, vi } from 'vitest';
import { Deployments, FIRST } from '../../migrations/deployments.ts';
import { driverWith } from '../drivers.ts';
import { valuesOf } from '../sql-cluster.ts';

const { play } = Deployments;
const INSERT = 'INSERT INTO runs VALUES (?)';
const writerOf = (cluster: Deployments, id = cluster.leader.id) => cluster.disks.get(id).files.writer;
const followerOf = (cluster: Deployments) =>
  [...cluster.nodes.values()].find((node) => node !== cluster.leader);
const outcomesOf = (calls: Promise<unknown>[]) =>
  Promise.all(
    calls.map((call) =>
      call.then(
        () => 'ok',
        ({ code }) => code,
      ),
    ),
  );

it('a write that would stop the replicas fails alone, also in a group and through a follower', () =>
  play(async (cluster) => {
    cluster.options = { driver: driverWith({ bug: '() => { throw new TypeError("a bug") }' }) };
    await cluster.deploy([FIRST]);
    for (const db of [cluster.client(), cluster.client(followerOf(cluster))]) {
      const calls = ['1', '2', 'bug()', '3'].map((value) => db.execute(`INSERT INTO runs VALUES (${value})`));
      expect(await outcomesOf(calls)).toEqual(['ok', 'ok', 'SQLITE_ERROR', 'ok']);
    }
    expect(await cluster.runs()).toEqual([1, 2, 3, 1, 2, 3]);
  }));

it('the refused writes of one member do not hold back those of another', () =>
  play(async (cluster) => {
    cluster.options = { driver: driverWith({ bug: '() => { throw new TypeError("a bug") }' }) };
    await cluster.deploy([FIRST]);
    const [own, other] = [cluster.client(), cluster.client(followerOf(cluster))];
    await Promise.all([own.execute(INSERT, [1]), other.execute(INSERT, [1])]);
    const refusals = () => cluster.leader.metrics().raft_sql_writes_refused_total;
    const bad = outcomesOf(
      Array.from({ length: 60 }, () => other.execute('INSERT INTO runs VALUES (bug())')),
    );
    await new Promise((resolve) => cluster.leader.on('write-refused', () => refusals() > 2 && resolve(null)));
    await own.execute(INSERT, [2]);
    expect(refusals()).toBeLessThan(60);
    expect(await bad).toEqual(Array(60).fill('SQLITE_ERROR'));
  }));

it('a known small write skips the trial until the schema changes', () =>
  play(async (cluster) => {
    await cluster.deploy([FIRST]);
    const db = cluster.client();
    await db.execute(INSERT, [1]);
    await db.execute('CREATE TABLE other (v)');
    writerOf(cluster).exceedsNext = 'timeMs';
    await expect(db.execute(INSERT, [2])).rejects.toThrow(
      'SQLITE_INTERRUPT: the write ran for longer than 4500 ms',
    );
    await db.execute(INSERT, [3]);
    writerOf(cluster).exceedsNext = 'memoryBytes';
    await db.execute(INSERT, [4]);
    expect(await cluster.runs()).toEqual([1, 3, 4]);
    expect(cluster.leader.metrics()).toMatchObject({
      raft_sql_writes_refused_total: 1,
      raft_sql_writer_restarts_total: 1,
    });
  }));

it('a trial sees the state, the time and the random values of its commit', () =>
  play(async (cluster) => {
    const seen = new Map<string, number>();
    vi.stubGlobal('note', (value: string) => seen.set(value, (seen.get(value) ?? 0) + 1).size && 0);
    cluster.options = { driver: driverWith({ note: '(value) => note(value)' }) };
    await cluster.deploy([FIRST]);
    const sql = "INSERT INTO runs SELECT note(count(*) || random() || unixepoch('subsec')) FROM runs";
    const clients = [...cluster.nodes.values()].map((node) => cluster.client(node));
    await Promise.all(
      clients.flatMap((db) => [db.execute(sql), db.execute(sql), db.batch([sql]), db.migrate([sql])]),
    );
    await cluster.runs();
    vi.unstubAllGlobals();
    expect([...seen.values()]).toEqual(Array(12).fill(4));
  }));

it('a new function is refused until every member has reported it, and then also while one is down', () =>
  play(async (cluster) => {
    await cluster.deploy([FIRST]);
    cluster.options = { driver: driverWith({ slug: '() => 1' }) };
    const write = () => cluster.client().execute('INSERT INTO runs VALUES (slug())');
    const restartWithoutThird = async () => {
      await cluster.nodes.get('n3').close();
      cluster.nodes.delete('n3');
      await cluster.deploy([FIRST], ['n1', 'n2']);
    };
    await cluster.deploy([FIRST], ['n1', 'n2']);
    await cluster.lead('n1');
    await expect(write()).rejects.toThrow('n3 has not reported the function slug()');
    await restartWithoutThird();
    await expect(write()).rejects.toThrow('n3 has not reported');
    await cluster.deploy([FIRST], ['n3']);
    await restartWithoutThird();
    await write();
  }));

it('a migration that calls a new function waits until every member has it', () =>
  play(async (cluster) => {
    const steps = [FIRST, 'INSERT INTO runs VALUES (slug())'];
    await cluster.deploy([FIRST]);
    cluster.options = { driver: driverWith({ slug: '() => 1' }) };
    await cluster.deploy(steps, ['n1', 'n2']);
    await cluster.lead('n1');
    const { options } = cluster;
    cluster.options = {};
    await cluster.deploy(steps, ['n3']);
    await expect(cluster.leader.activateVersion(2)).rejects.toThrow(
      'n3 has not reported the function slug()',
    );
    expect(await cluster.runs()).toEqual([]);
    cluster.options = options;
    await cluster.deploy(steps, ['n3']);
    await cluster.leader.activateVersion(2);
    expect(await cluster.runs()).toEqual([1]);
  }));

it('a write with a function that only the followers have changes no replica', () =>
  play(async (cluster) => {
    await cluster.deploy([FIRST]);
    cluster.options = { driver: driverWith({ slug: '() => 1' }) };
    await cluster.deploy([FIRST], ['n2', 'n3']);
    await cluster.lead('n1');
    const db = cluster.client();
    const sql = 'INSERT INTO runs VALUES (slug())';
    const calls = [db.execute(sql), db.execute(sql), db.migrate([sql]), db.executeMultiple(sql)];
    expect(await outcomesOf(calls)).toEqual(Array(4).fill('SQLITE_ERROR'));
    await expect(db.batch(['INSERT INTO runs VALUES (2)', sql])).rejects.toMatchObject({
      message: expect.stringContaining('SQLITE_ERROR: no such function: slug'),
      statementIndex: 1,
    });
    await expect(db.executeMultiple(`DELETE FROM runs;\n${sql}`)).rejects.toThrow('statement 2, line 2');
    const tx = await db.transaction();
    await expect(tx.execute(sql)).rejects.toThrow('no such function: slug');
    await tx.execute(INSERT, [3]);
    await tx.commit();
    expect(await cluster.runs()).toEqual([3]);
  }));

it.each([
  ['n1', 'n3 has not reported the function slug()'],
  ['n3', 'n2 has not reported the function slug()'],
])('a function whose arguments a deploy is changing changes no replica while %s leads', (leader, message) =>
  play(async (cluster) => {
    cluster.options = { driver: driverWith({ slug: '(a) => a' }) };
    await cluster.deploy([FIRST]);
    cluster.options = { driver: driverWith({ slug: '(a, b) => a + b' }) };
    await cluster.deploy([FIRST], ['n1', 'n2']);
    await cluster.lead(leader);
    await expect(cluster.client().execute('INSERT INTO runs VALUES (slug(1, 2))')).rejects.toThrow(message);
    expect(await cluster.runs()).toEqual([]);
  }),
);

it('a transaction is not repeated for its renewals, and survives the death of its writer', () =>
  play(async (cluster) => {
    cluster.ids = ['n1'];
    cluster.options = { driver: driverWith({ tick: '() => ++calls' }) };
    await cluster.deploy([FIRST]);
    const tx = await cluster.client().transaction();
    await tx.execute('INSERT INTO runs VALUES (tick())');
    await cluster.sleep(3000);
    expect(await valuesOf(tx, 'SELECT step FROM runs')).toEqual([[1]]);
    writerOf(cluster).kill();
    await tx.execute(INSERT, [0]);
    await tx.commit();
    expect(await cluster.runs()).toHaveLength(2);
  }));

it('repeated deaths at one entry stop the replica, and name the entry', () =>
  play(async (cluster) => {
    await cluster.deploy([FIRST]);
    const { id } = followerOf(cluster);
    cluster.options = { driver: driverWith({ unicode: '(value) => die(value)' }) };
    await cluster.deploy([FIRST], [id]);
    vi.stubGlobal('die', () => queueMicrotask(() => writerOf(cluster, id).kill()) ?? 0);
    const stopped = new Promise((resolve) =>
      cluster.nodes.get(id).on('stopped', ({ error }) => resolve(error.message)),
    );
    await cluster.client().execute('INSERT INTO runs VALUES (unicode(1))');
    const { appliedIndex } = cluster.leader.status();
    expect(await stopped).toContain(`died 5 times at entry ${appliedIndex}`);
    vi.unstubAllGlobals();
  }));

it('a full-text index that is out of step with its content fails the call, and stops no replica', () =>
  play(async (cluster) => {
    await cluster.deploy([
      `${FIRST}; CREATE TABLE docs (body); CREATE VIRTUAL TABLE words USING fts5(body, content=docs)`,
    ]);
    const db = cluster.client();
    await db.execute("INSERT INTO words (rowid, body) VALUES (1, 'orphan')");
    const search = "SELECT body FROM words WHERE words MATCH 'orphan'";
    const calls = [search, `INSERT INTO runs ${search}`].map((sql) => db.execute(sql));
    expect(await outcomesOf(calls)).toEqual(['SQLITE_CORRUPT', 'SQLITE_CORRUPT']);
    await db.execute(INSERT, [1]);
    expect(await cluster.runs()).toEqual([1]);
  }));
