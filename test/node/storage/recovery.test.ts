import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { snapshotPolicy } from '../../../src/index.ts';
import { fileStorage, recoverCluster, restoreBackup } from '../../../src/storage-api/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { Nodes } from '../nodes.ts';

const nodes = Nodes.perTest();
let directory: string;
beforeEach(() => {
  directory = temporaryFolder();
});

const every = (entries: number) => snapshotPolicy({ entries, keepEntries: 2 });

it.each([
  ['from a log alone', every(1_000_000)],
  ['from a snapshot and a log', every(15)],
])(
  'a cluster recovered %s keeps working, and admits a new member that receives all its data',
  async (_what, snapshots) => {
    const { leader, nodes: old } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) => {
      return { snapshots, storage: fileStorage({ directory: join(directory, id) }) };
    });
    // Put configuration entries of the old cluster among the commands, both before and after the snapshot.
    for (let round = 1; round <= 4; round += 1) {
      for (let i = 0; i < 5; i += 1) await leader.propose(1);
      const update = [{ id: 'n1', metadata: { round: `${round}` } }];
      await until(() => leader.status().change === null);
      await leader.changeMembership({ update });
    }
    const total = await leader.propose(1);
    const before = leader.status();
    await until(() => old.every((node) => node.status().appliedIndex === before.appliedIndex));
    await nodes.close();

    const survivors = [join(directory, 'n2')];
    const out = join(directory, 'new');
    const members = ['m1', 'm2'].map((id) => ({ id, address: id }));
    const { account } = await recoverCluster({ survivors, out, members });
    expect(account.last.index).toBeGreaterThanOrEqual(before.appliedIndex);
    const { cluster } = await recoverCluster({ survivors, out, members, confirm: account.phrase });

    const fresh = await Promise.all(
      members.map(({ id }) =>
        nodes.open({ id, snapshots, storage: fileStorage({ directory: join(out, id) }) }),
      ),
    );
    const next = await electedAmong(fresh);
    expect(await next.read('total')).toBe(total);
    const { clusterId, configuration, term } = next.status();
    expect(clusterId).toBe(cluster?.clusterId);
    expect(configuration.voters).toEqual(cluster?.configuration.voters);
    expect(term).toBeGreaterThan(before.term);
    // The newcomer catches up by entries or by snapshot. Either way it would refuse a configuration of the old
    // cluster.
    const newcomer = await nodes.open({ id: 'm3', snapshots, join: { seeds: members } });
    await next.changeMembership({ add: [{ id: 'm3' }] });
    await next.propose(1);
    await until(() => newcomer.status().appliedIndex === next.status().appliedIndex);
    expect(newcomer.status().configuration.voters.map(({ id }) => id)).toEqual(['m1', 'm2', 'm3']);
    for (const node of fresh) expect(node.status().state).toBe('running');
    // A local read shows the data that the newcomer itself received.
    expect(await newcomer.read('total', { consistency: 'local' })).toBe(total + 1);
    expect(await next.read('total')).toBe(total + 1);
  },
);

it('a session can be resumed in a recovered or restored cluster if the recovered log or the backup contains it', async () => {
  const { leader, nodes: old } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) => {
    return { storage: fileStorage({ directory: join(directory, id) }) };
  });
  const session = await leader.session();
  const first = session.token;
  await session.propose(5);
  await writeFile(join(directory, 'backup'), leader.backup());
  const second = session.token;
  await session.propose(6);
  const late = await leader.session();
  const { appliedIndex } = leader.status();
  await until(() => old.every((node) => node.status().appliedIndex === appliedIndex));
  await nodes.close();

  const members = [{ id: 'm1', address: 'm1' }];
  const survivors = [join(directory, 'n2')];
  const recover = { survivors, out: join(directory, 'recovered'), members };
  const { phrase } = (await recoverCluster(recover)).account;
  await recoverCluster({ ...recover, confirm: phrase });
  const recovered = await nodes.open({
    id: 'm1',
    storage: fileStorage({ directory: join(directory, 'recovered', 'm1') }),
  });
  await recovered.waitForLeader();
  // Both commands were applied in the old cluster and are in the recovered log, where the second acknowledges
  // the first.
  await expect((await recovered.session({ resume: first })).propose(5)).rejects.toMatchObject({
    reason: 'acknowledged',
    outcomeKnown: false,
  });
  expect(await (await recovered.session({ resume: second })).propose(6)).toBe(11);
  expect(await (await recovered.session({ resume: late.token })).propose(1)).toBe(12);
  await recovered.close();

  await restoreBackup({ backup: join(directory, 'backup'), out: join(directory, 'restored'), members });
  const restored = await nodes.open({
    id: 'm1',
    storage: fileStorage({ directory: join(directory, 'restored', 'm1') }),
  });
  await restored.waitForLeader();
  expect(await (await restored.session({ resume: first })).propose(5)).toBe(5);
  // For the restored cluster, a command that is not in the backup was never applied.
  expect(await (await restored.session({ resume: second })).propose(6)).toBe(11);
  await expect((await restored.session({ resume: late.token })).propose(1)).rejects.toMatchObject({
    reason: 'session-gone',
    outcomeKnown: false,
  });
  expect(await restored.read('total')).toBe(11);
});
