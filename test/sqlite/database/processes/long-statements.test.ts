import { SqlClient } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { followWriters } from '../../../../lab/scenarios/features/service/parts/writer-calls.ts';
import { WriteLock } from '../../../../src/sqlite/database/commands/write-lock.ts';
import { Deployments, FIRST } from '../../migrations/deployments.ts';

/** Inserts a number, and takes this much simulated time. */
const write = (number: number, ms = 0) => `INSERT INTO runs /* ${ms} ms */ SELECT ${number}`;

const play = (script: (cluster: Deployments) => Promise<unknown>) =>
  Deployments.play(async (cluster) => {
    followWriters(cluster.thread, (writer) => ({
      onResult([, , [work = null]], result) {
        const ms = /\/\* (\d+) ms/.exec(JSON.stringify(work))?.[1];
        if (ms !== undefined && result !== 'late') writer.spend(Number(ms));
      },
    }));
    await cluster.deploy([FIRST]);
    await cluster.lead('n1');
    await script(cluster);
  });

it('an endless write in a forwarded group is tried once, even if its batch is divided', () =>
  play(async (cluster) => {
    const options = { forward: true };
    const session = await cluster.nodes.get('n2').session(options);
    await Promise.all([
      session.propose(['write', null, [[write(1), []]]], options),
      session.propose(['each', null, [write(2, 1e6), write(3)].map((sql) => [sql, []] as const)], options),
    ]);
    expect(await cluster.runs()).toEqual([1, 3]);
    expect(cluster.leader.metrics().raft_sql_writer_restarts_total).toBe(1);
  }));

it.each([false, true])(
  'a transaction keeps the lock during a long statement (sharedCommits: %s)',
  (sharedCommits) =>
    play(async (cluster) => {
      const db = new SqlClient(cluster.leader, { sharedCommits, platform: { clock: cluster.thread.clock } });
      const other = cluster.client(cluster.nodes.get('n2'));
      const run = async (sql: string) => {
        const transaction = await db.transaction();
        await transaction.execute(sql);
        await transaction.commit();
      };
      await other.execute(write(0));
      const transactions = Promise.all([write(1), write(2, 2300)].map(run));
      await cluster.sleep(200);
      await Promise.all([
        transactions,
        other.execute(write(3)).catch(({ code }) => expect(code).toBe('SQLITE_BUSY')),
      ]);
      expect((await cluster.runs()).slice(0, 3)).toEqual([0, 1, 2]);
    }),
);

it('the lease of a shared hold is extended only once without a renewal', () => {
  let lock = new WriteLock();
  lock.join('a', true, { time: 0, seed: '' });
  lock.onCommit([0, null], 'successor');
  const isHeldAfter = (ticket: string, time: number) => {
    lock.renew(ticket, { time, seed: '' });
    lock = new WriteLock(lock.takeChange());
    return lock.isHeldByTransaction;
  };
  const held = [
    isHeldAfter('b', 3000),
    isHeldAfter('a', 3100),
    isHeldAfter('b', 6000),
    isHeldAfter('b', 6600),
  ];
  expect(held).toEqual([true, true, true, false]);
});
