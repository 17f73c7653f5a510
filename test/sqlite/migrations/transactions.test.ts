import { expect, it } from 'vitest';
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

it('a call of activateVersion does not time out for an open transaction', () =>
  Deployments.play(async (cluster) => {
    const restartLast = await beforeLastRestart(cluster);
    const transaction = await cluster.client().transaction();
    await restartLast();
    await cluster.leader.activateVersion(2, { timeoutMs: 2000 });
    transaction.close();
  }));
