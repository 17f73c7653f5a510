import { expect, it } from 'vitest';
import { adoptGroup } from '../../src/host/adopt-group.ts';
import type { RaftHost, VersionRange } from '../../src/index.ts';
import { inspectDirectory } from '../../src/storage/offline/inspection.ts';
import { Counter, DOUBLE } from '../node/versions/counter.ts';
import { bytesOf } from '../support/chunks.ts';
import { rebuild } from '../support/rebuilding.ts';
import { type Node, type Options, SimulatedHosts } from '../support/simulated-hosts.ts';

const oneToTwo = { min: 1, max: 2 };

function openGroup(
  host: RaftHost,
  ids: readonly string[],
  versions?: VersionRange,
  options: Partial<Options> = {},
): Promise<Node> {
  const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
  return host.open<number, number, string, number>('orders', {
    stateMachine: new Counter(versions),
    bootstrap,
    ...options,
  });
}

it('an idle group stays quiescent while its members are polled, and switches once the last one is reopened', async () => {
  const world = new SimulatedHosts();
  const ids = ['n1', 'n2', 'n3'];
  const hosts = [await world.host('n1'), await world.host('n2'), await world.host('n3')] as const;
  const sent: string[] = [];
  const options: Partial<Options> = {
    versionActivation: 'automatic',
    observer: (seen) => void (seen.kind === 'sent' && sent.push(seen.envelope.message.kind)),
  };
  const nodes = await world.settle(
    Promise.all(hosts.map((host) => openGroup(host, ids, host.id === 'n3' ? undefined : oneToTwo, options))),
  );
  await world.settle(Promise.all(nodes.map((node) => node.ready())));
  const leaderOf = (): Node => nodes.find((node) => node.status().role === 'leader') as Node;
  if (leaderOf().id === 'n3') await world.settle(leaderOf().transferLeadership('n1'));
  await world.advance(5_000);

  sent.length = 0;
  await expect(world.settle(leaderOf().activateVersion(2))).rejects.toMatchObject({ members: ['n3'] });
  await world.advance(3_000);
  expect(new Set(sent)).toEqual(new Set(['RepairAnswer']));

  await world.settle((nodes[2] as Node).close());
  nodes[2] = await world.settle(openGroup(hosts[2], ids, oneToTwo, options));
  await world.until(() => nodes.every((node) => node.status().versions.active.stateMachine === 2));
  await world.settle(Promise.all(hosts.map((host) => host.close())));
});

it.each(['a backup', 'a survivor'])(
  'a group that is rebuilt from %s keeps its active version',
  async (source) => {
    const world = new SimulatedHosts();
    const machine = world.machine('n1');
    const host = await world.host('n1');
    const node = await world.settle(openGroup(host, ['n1'], oneToTwo));
    await world.settle(node.ready());
    await world.settle(node.propose(1).then(() => node.activateVersion(2)));
    const { active } = node.status().versions;
    // Without a backup there is no snapshot, so the survivor has the version only in its log.
    const backup = source === 'a backup' ? await world.settle(bytesOf(node.backup())) : null;
    await world.settle(host.close());

    machine.kill();
    const platform = await rebuild(world, 'n1', backup);
    if (source === 'a backup') {
      const { groups } = await world.settle(
        inspectDirectory('/new/n1', { platform, scratch: '/scratch', decode: true }),
      );
      expect(groups[0]?.snapshots).toMatchObject([{ versions: active }]);
    }
    await world.settle(adoptGroup({ made: '/new/n1', into: '/data', replace: true, platform }));

    const again = await world.host('n1');
    const rebuilt = await world.settle(openGroup(again, ['n1'], oneToTwo));
    await world.settle(rebuilt.ready());
    expect(rebuilt.status().clusterId).not.toBe(node.status().clusterId);
    expect(rebuilt.status().versions.active).toEqual(active);
    expect(await world.settle(rebuilt.propose(DOUBLE))).toBe(20);
    await world.settle(again.close());
  },
);
