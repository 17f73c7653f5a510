import { expect, it } from 'vitest';
import { valuesOf } from '../sql-cluster.ts';
import { FULL, grow, MIB, onDisks, SCHEMA } from './small-disks.ts';

it('small inserts stop at the budget, and then use the pages that a delete frees', () =>
  onDisks([1, 1, 1], async (cluster) => {
    const db = cluster.client();
    const insert = () => db.execute('INSERT INTO bulk VALUES (?)', ['x'.repeat(4000)]);
    const fill = async () => {
      for (let rows = 0; rows < 80; rows += 1) await insert();
    };
    await expect(fill()).rejects.toMatchObject(FULL);
    cluster.limitDisk('n1', 0.6 * MIB);
    await cluster.sleep(2000);
    expect(cluster.leader.metrics().raft_sql_room_bytes).toBe(0);
    await expect(insert()).rejects.toMatchObject(FULL);
    await expect(db.execute('VACUUM')).rejects.toMatchObject(FULL);
    await expect(db.execute('UPDATE bulk SET body = upper(body)')).rejects.toThrow(
      'change fewer rows at a time',
    );
    await db.execute('DELETE FROM bulk WHERE rowid <= 10');
    await insert();
    for (const device of cluster.devices.values()) expect(device.failedOperations).toBe(0);
  }));

it('the statements of a transaction share the budget, also on a follower', () =>
  onDisks([2, 2, 2], async (cluster) => {
    const db = cluster.client(cluster.nodes.get('n2'));
    const transaction = await db.transaction();
    await transaction.execute(grow(80));
    await expect(transaction.execute(grow(80))).rejects.toMatchObject(FULL);
    await expect(transaction.commit()).rejects.toThrow();
    await db.execute(grow(1));
    expect(await valuesOf(db, 'SELECT count(*) FROM bulk')).toEqual([[1]]);
  }));

it('a migration that does not fit runs once the disks are larger', () =>
  onDisks([2, 2, 2], async (cluster) => {
    await cluster.deploy([...SCHEMA, grow(180)]);
    expect(cluster.messages.join()).toContain('does not fit');
    expect(cluster.status.applied).toHaveLength(1);
    for (const id of cluster.ids) cluster.limitDisk(id, 9 * MIB);
    await cluster.sleep(20_000);
    expect(cluster.status.applied).toHaveLength(2);
  }));

it('a member without room pauses, keeps its free space, opens again, and resumes', () =>
  onDisks([9, 9, 1], async (cluster) => {
    const isPaused = () => cluster.nodes.get('n3').metrics().raft_sql_writer_paused === 1;
    const events: string[] = [];
    cluster.nodes.get('n3').on('writer-paused', ({ message }) => events.push(message));
    await cluster.client().execute(grow(300));
    await cluster.sleep(20_000);
    expect(events).toEqual([expect.stringContaining('applies no SQL')]);
    await cluster.restart('n3', SCHEMA);
    await cluster.sleep(20_000);
    expect(isPaused()).toBe(true);
    expect(cluster.devices.get('n3').freeBytes).toBeGreaterThan(0.8 * MIB);
    cluster.limitDisk('n3', 9 * MIB);
    await cluster.sleep(2000);
    expect(isPaused()).toBe(false);
    expect(await cluster.runs()).toEqual([]);
  }));

it('a refused write that ends the writer does not fail a snapshot', () =>
  onDisks([20, 20, 20], async (cluster) => {
    const db = cluster.client();
    await db.execute(grow(800));
    cluster.disks.get('n1').files.writer.exceedsNext = 'timeMs';
    const snapshot = cluster.leader.snapshot();
    await expect(db.execute(grow(1))).rejects.toThrow('SQLITE_INTERRUPT');
    expect(await snapshot).not.toBeNull();
  }));

it('the trigger of a delete cannot take the space of the next snapshot', () =>
  onDisks([20, 1, 1], async (cluster) => {
    const db = cluster.client();
    await db.execute(
      'CREATE TRIGGER audit AFTER DELETE ON runs BEGIN INSERT INTO bulk VALUES (zeroblob(20000)); END',
    );
    const churn = async () => {
      for (let rows = 0; rows < 27; rows += 1) {
        await db.execute('INSERT INTO runs VALUES (1)');
        await db.execute('DELETE FROM runs');
      }
    };
    await expect(churn()).rejects.toMatchObject(FULL);
  }));

it('a burst of inserts into a full database is refused in time, and a delete behind it succeeds', () =>
  onDisks([20, 20, 20], async (cluster) => {
    const db = cluster.client();
    const insert = () => db.execute('INSERT INTO bulk VALUES (?)', ['x'.repeat(30)]);
    await db.execute(grow(800));
    cluster.limitDisk('n1', 8 * MIB);
    await cluster.sleep(2000);
    let calls = 0;
    cluster.disks.get('n1').files.writer.taps.push({
      toChild(requests: unknown[]) {
        calls += requests.length;
      },
      toParent() {},
    });
    const burst = Array.from({ length: 4000 }, () =>
      insert().then(
        () => 'ok',
        ({ code }) => code,
      ),
    );
    await db.execute('DELETE FROM bulk WHERE rowid = 1');
    expect(calls).toBeLessThan(10 * burst.length);
    expect(new Set(await Promise.all(burst)).add('ok')).toEqual(new Set(['ok', FULL.code]));
    expect(cluster.leader.metrics().raft_sql_writes_refused_total).toBeLessThan(60);
  }));

it.each([
  ['one client, which groups them', 1],
  ['several clients, whose commands share a trial', 8],
])('updates that each fit a full database succeed when they come at once from %s', (_, count) =>
  onDisks([2, 2, 2], async (cluster) => {
    const clients = Array.from({ length: count }, () => cluster.client());
    for (const db of clients) await db.execute(grow(120 / count));
    cluster.limitDisk('n1', 1.1 * MIB);
    cluster.limitDisk('n2', 1.1 * MIB);
    cluster.limitDisk('n3', 1.1 * MIB);
    await cluster.sleep(2000);
    const sql = 'UPDATE bulk SET body = randomblob(4000) WHERE (rowid - 1) / 15 = ?';
    await expect(clients[0].execute('UPDATE bulk SET body = randomblob(4000)')).rejects.toMatchObject(FULL);
    const results = await Promise.all(
      Array.from({ length: 8 }, (_, part) => clients[part % count].execute(sql, [part])),
    );
    expect(results.map(({ rowsAffected }) => rowsAffected)).toEqual(Array(8).fill(15));
  }),
);

it('an idle member takes a snapshot once its postponed checkpoint fits', () =>
  onDisks([9, 9, 9], async (cluster) => {
    const [db, node] = [cluster.client(), cluster.nodes.get('n3')];
    await db.execute(grow(1));
    await cluster.sleep(100);
    const heal = cluster.devices.get('n3').fill(600_000);
    await db.execute(grow(100));
    await cluster.sleep(300);
    await expect(node.snapshot()).rejects.toThrow('no room for a checkpoint');
    heal();
    await node.snapshot();
  }));
