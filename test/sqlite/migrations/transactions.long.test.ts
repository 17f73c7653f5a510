import { SqlClient } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { followWriters } from '../../../lab/scenarios/features/service/parts/writer-calls.ts';
import { Deployments, FIRST, step } from './deployments.ts';

const NEXT = [FIRST, step('migration')];

/** Leaves the second migration waiting only for the returned function, which restarts the last member. */
async function beforeLastRestart(cluster: Deployments): Promise<() => Promise<unknown>> {
  await cluster.deploy([FIRST]);
  await cluster.deploy(NEXT, ['n1', 'n2']);
  await cluster.lead('n1');
  return () => cluster.restart('n3', NEXT);
}

it('a migration waits for an open transaction', () =>
  Deployments.play(async (cluster) => {
    const restartLast = await beforeLastRestart(cluster);
    const transaction = await cluster.client().transaction();
    await transaction.execute(step('transaction'));
    await restartLast();
    await cluster.sleep(4000);
    await transaction.commit();
    await cluster.sleep(500);
    expect(await cluster.runs()).toEqual(['transaction', 'migration']);
  }));

it.each([1, 2, 3, 4])(
  'a migration finds a gap between the transactions of several members (seed %i)',
  (seed) =>
    Deployments.play(async (cluster) => {
      const restartLast = await beforeLastRestart(cluster);
      const transact = async (id: string) => {
        const db = cluster.client(cluster.nodes.get(id));
        while (cluster.status.applied.length < 2) {
          const transaction = await db.transaction();
          await transaction.execute(step(id));
          await cluster.sleep(40);
          await transaction.commit();
          await cluster.sleep(cluster.thread.random.integer(0, 120));
        }
      };
      await Promise.all([transact('n1'), transact('n2'), restartLast()]);
    }, seed),
);

it('a migration ends a transaction that stays open for more than 5 s', () =>
  Deployments.play(async (cluster) => {
    const restartLast = await beforeLastRestart(cluster);
    const transaction = await cluster.client().transaction();
    await transaction.execute(step('transaction'));
    await restartLast();
    await cluster.sleep(8000);
    await expect(transaction.commit()).rejects.toMatchObject({ extendedCode: 'SQLITE_BUSY_SNAPSHOT' });
    expect(await cluster.runs()).toEqual(['migration']);
  }));

it.each([
  { ids: ['n1'], downMs: 0, waitMsMax: 2500 },
  { ids: ['n1'], downMs: 2000, waitMsMax: 500 },
  { ids: ['n1', 'n2', 'n3'], downMs: 0, waitMsMax: 2500 },
  { ids: ['n1', 'n2', 'n3'], downMs: 2000, waitMsMax: 500 },
])(
  'on $ids, a migration waits at most $waitMsMax ms for a transaction whose process died $downMs ms before',
  ({ ids, downMs, waitMsMax }) =>
    Deployments.play(async (cluster) => {
      cluster.ids = ids;
      await cluster.deploy([FIRST]);
      await cluster.deploy(NEXT, ids.slice(0, -1));
      await cluster.lead('n1');
      // This ticket gets the lock, and is never renewed.
      await cluster.leader.propose(['lock', true]);
      await cluster.sleep(downMs);
      const node = await cluster.restart(ids.at(-1), NEXT);
      await cluster.sleep(waitMsMax);
      expect(node.status().versions.migrations.applied).toHaveLength(2);
    }),
);

it.each([false, true])(
  'a migration waits for a transaction whose statement outlasts the lease (sharedCommits: %s)',
  (sharedCommits) =>
    Deployments.play(async (cluster) => {
      followWriters(cluster.thread, (writer) => ({
        onResult([, method, [work]]) {
          if (method === 'step' && JSON.stringify(work).includes('long')) writer.spend(3000);
        },
      }));
      const restartLast = await beforeLastRestart(cluster);
      const db = new SqlClient(cluster.leader, { sharedCommits, platform: { clock: cluster.thread.clock } });
      const transact = async (name: string) => {
        const transaction = await db.transaction();
        await transaction.execute(step(name));
        await transaction.commit();
      };
      const transactions = Promise.all(['short', 'long'].map(transact));
      await cluster.sleep(2500);
      await Promise.all([restartLast(), transactions]);
      await cluster.sleep(500);
      expect(await cluster.runs()).toEqual(['short', 'long', 'migration']);
    }),
);

it('a call of activateVersion does not time out for an open transaction', () =>
  Deployments.play(async (cluster) => {
    const restartLast = await beforeLastRestart(cluster);
    const transaction = await cluster.client().transaction();
    await restartLast();
    await cluster.leader.activateVersion(2, { timeoutMs: 2000 });
    transaction.close();
  }));
