import { cpSync } from 'node:fs';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { closedLater, current, release0_7_0, type ServiceLibrary } from './0.3.0-workloads.ts';
import { deploy, expectAgreement, lead, members } from './definition-cluster.ts';

// A definition runs on replicas and clients of 0.7.0 together with current ones. 0.2.0-release.long.test.ts and
// 0.3.0-release.long.test.ts run the hosts and services of this release.

const fixtures = `${import.meta.dirname}/../fixtures/0.7.0`;
const { openWarehouse, readWarehouse, warehouse, writeRound } = await import(`${fixtures}/warehouse.mjs`);

/** Runs the members `a` and `b` with `majority`, and `c` with `minority`. Returns all that the clients saw. */
async function historyOf(majority: ServiceLibrary, minority: ServiceLibrary): Promise<unknown[]> {
  const history: unknown[] = [];
  await VirtualCluster.play(async (cluster) => {
    const platform = cluster.clientPlatform;
    const round = async (kontiki: ServiceLibrary, number: number): Promise<void> => {
      const client = kontiki.connect({ members, platform });
      history.push(await writeRound(kontiki, client, number), await readWarehouse(kontiki, client));
      await client.close();
    };
    const start = (id: string, version: number) => {
      const kontiki = id === 'c' ? minority : majority;
      return deploy(cluster, id, kontiki, warehouse(kontiki, version));
    };

    await Promise.all(members.map(({ id }) => start(id, 1)));
    await lead(cluster, 'a');
    await round(minority, 1);
    await expectAgreement(cluster);

    // Both builds must report the same commands for version 2, and migrate alike.
    for (const { id } of members) await start(id, 2);
    await lead(cluster, 'a');
    await cluster.leader.activateVersion(2);
    await expectAgreement(cluster);

    await cluster.stop('c');
    await round(minority, 2);
    // A leader keeps the entries for a follower that it has recently heard from.
    await cluster.sleep(120_000);
    for (const node of cluster.nodes) await node.snapshot();
    let installed = 0;
    (await start('c', 2)).on('snapshot-installed', () => void installed++);
    await expectAgreement(cluster);
    expect(installed).toBe(1);

    // The receiver of the snapshot fires its timers, and answers retries from its idempotency records.
    await lead(cluster, 'c');
    await cluster.sleep(310_000);
    await round(majority, 3);
    await expectAgreement(cluster);
    await cluster.close();
  });
  return history;
}

let unmixed: Promise<unknown[]> | undefined;

it.for([
  { from: '0.7.0', to: 'current' },
  { from: 'current', to: '0.7.0' },
])(
  'a mixed cluster gives the results of 0.7.0 through a migration, and a snapshot transfer from $from to $to',
  async ({ from }, context) => {
    const release = await release0_7_0(context);
    unmixed ??= historyOf(release, release);
    const expected = await unmixed;
    expect(JSON.stringify(expected.at(-1))).toContain("released:'pending:2'");
    expect(await (from === 'current' ? historyOf(current, release) : historyOf(release, current))).toEqual(
      expected,
    );
  },
);

it('0.7.0 opens its directory after the current code has added a snapshot and a log tail', async (context) => {
  const release = await release0_7_0(context);
  const directory = temporaryFolder();
  cpSync(`${fixtures}/additions/warehouse`, directory, { recursive: true });
  const upgraded = await openWarehouse(current, directory);
  const { index } = await closedLater(upgraded.node).snapshot();
  await writeRound(current, upgraded.node, 3);
  const contents = await upgraded.contents();
  await upgraded.node.close();

  const downgraded = await openWarehouse(release, directory);
  closedLater(downgraded.node);
  expect(await downgraded.contents()).toEqual(contents);
  expect(Object.entries(downgraded.applied)).toEqual(
    Object.entries(upgraded.applied).filter(([at]) => Number(at) > index),
  );
});
