import { expect, it } from 'vitest';
import { describeRollback } from '../../../cli/operate/cluster/diagnosis/lost-quorum.ts';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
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

it('every member names a majority that was rolled back, and the member to recover from', () =>
  VirtualCluster.play(async (cluster) => {
    const storages = { n1: memoryStorage(), n2: memoryStorage(), n3: memoryStorage() };
    await cluster.bootstrap(cluster.ids, (id) => ({ storage: storages[id] }));
    await lead(cluster, 'n3');
    for (const id of ['n1', 'n2']) await cluster.start(id, { storage: inLaterBoot(storages[id]) });
    await cluster.sleep(2_000);
    for (const id of ['n1', 'n2']) await cluster.stop(id);
    await cluster.sleep(2_000);
    for (const id of ['n1', 'n2']) await cluster.start(id, { storage: storages[id] });
    const events = [];
    for (const node of cluster.nodes) node.on('majority-rolled-back', (event) => events.push(event));
    await cluster.sleep(6_000);
    const report = expect.stringMatching(
      /storage of n1, n2 was rolled back.*Do not restart.*directory of n3$/,
    );
    expect(events).toEqual(Array(3).fill({ members: ['n1', 'n2'], report }));
    const statuses = cluster.nodes.map((node) => node.status());
    expect(statuses).toMatchObject(Array(3).fill({ rolledBack: ['n1', 'n2'], notReady: report }));
    const views = statuses.map((status) => ({ status }));
    expect(describeRollback(statuses[0].configuration, views).advice).toContain(
      'recover DIRECTORY_OF_n3 --out',
    );
  }));

it('delayed messages of a member that has restarted are not taken for a rollback', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(cluster.ids);
    await lead(cluster, 'n3');
    cluster.fate = ({ kind }) => (kind === 'Heartbeat' ? cluster.sleep(2_500) : 1);
    await cluster.sleep(400);
    cluster.fate = () => 1;
    await cluster.start('n3');
    for (let check = 0; check < 50; check += 1) {
      await cluster.sleep(100);
      expect(cluster.nodes.map((node) => node.status().rolledBack)).toEqual([
        undefined,
        undefined,
        undefined,
      ]);
    }
  }));
