import { expect, it } from 'vitest';
import { extensionIn } from '../../../src/node/peers/negotiation/extension-message.ts';
import type { Message } from '../../../src/raft/message.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const isReport = (message: Message): boolean => extensionIn(message)?.topic === 'boots';

async function lead(cluster: VirtualCluster, id: string): Promise<void> {
  await cluster.elected();
  await cluster.sleep(2_000);
  if (cluster.leader.id !== id) await cluster.leader.transferLeadership(id);
  await cluster.sleep(2_000);
}

/** Returns a view of `storage` that opens with a higher boot number, so that a later direct opening looks like a rollback. */
const inLaterBoot = (storage: Storage): Storage => ({
  async open(request) {
    const instance = await storage.open(request);
    return Object.defineProperty(instance, 'identity', { value: { ...instance.identity, boot: 9 } });
  },
});

/** Starts a cluster in which n3 leads, and sees a later boot of n1. Returns the function that rolls n1 back. */
async function withLaterBoot(cluster: VirtualCluster): Promise<() => Promise<unknown>> {
  const storage = memoryStorage();
  await cluster.bootstrap(cluster.ids, (id) => (id === 'n1' ? { storage } : {}));
  await lead(cluster, 'n3');
  await cluster.start('n1', { storage: inLaterBoot(storage) });
  await cluster.sleep(2_000);
  await cluster.stop('n1');
  return async () => (await cluster.start('n1', { storage })).on('error', () => {});
}

const hasNotice = (cluster: VirtualCluster): boolean =>
  cluster.ofKind('JoinAnswer').some(({ answer }) => answer === 'boot-went-back');

it('a rollback is detected after a rolling restart of all who saw the later boot', () =>
  VirtualCluster.play(async (cluster) => {
    const rollBack = await withLaterBoot(cluster);
    for (const id of ['n2', 'n3', 'n2']) {
      await cluster.start(id);
      await cluster.settle();
    }
    await rollBack();
    await cluster.until(() => hasNotice(cluster));
  }));

it.each(['n2', 'n1'])('a follower repeats its lost report of a rollback of n1 while %s leads', (leader) =>
  VirtualCluster.play(async (cluster) => {
    cluster.fate = (message) => (isReport(message) ? 0 : 1);
    const rollBack = await withLaterBoot(cluster);
    await lead(cluster, 'n2');
    await rollBack();
    await lead(cluster, leader);
    expect([cluster.leader.id, hasNotice(cluster)]).toEqual([leader, false]);
    cluster.fate = () => 1;
    await cluster.until(() => hasNotice(cluster));
  }),
);

it('late and repeated reports harm no intact member, and reports end once they are confirmed', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(cluster.ids);
    expect(cluster.sent.filter(isReport)).toEqual([]);
    const delay = cluster.sleep(30_000);
    cluster.fate = (message) => (isReport(message) ? delay : 1);
    for (const id of [...cluster.ids, ...cluster.ids]) {
      await cluster.start(id);
      await cluster.settle();
    }
    await cluster.sleep(32_000);
    const { length } = cluster.sent.filter(isReport);
    await cluster.sleep(70_000);
    expect([length > 0, cluster.sent.filter(isReport).length, hasNotice(cluster)]).toEqual([
      true,
      length,
      false,
    ]);
  }));
