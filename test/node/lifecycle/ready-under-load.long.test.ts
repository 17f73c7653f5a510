import { describe, expect, it } from 'vitest';
import { HostedCluster } from '../../support/hosted-cluster.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { gate } from '../../support/waiting.ts';

const THREE = ['a', 'b', 'c'];

/** Runs a cluster in which each command is the time that it takes to apply, in milliseconds. */
function withSlowCommands(ids: string[], script: (cluster: VirtualCluster) => Promise<void>): Promise<void> {
  return VirtualCluster.play(async (cluster) => {
    const apply = (ms: number) => cluster.sleep(ms).then(() => ms);
    await cluster.bootstrap(ids, () => ({ stateMachine: { apply, query: () => 0 } }));
    await script(cluster).finally(() => cluster.close());
  });
}

function startLoad({ leader }: VirtualCluster, load: { callers: number; applyMs: number }): void {
  const call = (): void => void leader.propose(load.applyMs).then(call, () => {});
  for (let caller = 0; caller < load.callers; caller += 1) call();
}

const unready = ({ nodes }: Pick<VirtualCluster, 'nodes'>): string[] =>
  nodes.filter((node) => node.status().notReady !== null).map(({ id }) => id);

describe.each([[['a']], [THREE]])('the members %j', (ids) => {
  it.each([
    { callers: 4, applyMs: 100, probeMs: 11_003 },
    { callers: 50, applyMs: 50, probeMs: 97 },
    { callers: 1, applyMs: 4000, probeMs: 97 },
  ])('stay ready under %j', (load) =>
    withSlowCommands(ids, async (cluster) => {
      startLoad(cluster, load);
      for (let ms = 0; ms < 20_000; ms += load.probeMs) {
        await cluster.sleep(load.probeMs);
        expect(unready(cluster)).toEqual([]);
      }
    }),
  );

  it.each([
    { callers: 1, applyMs: 15_000 },
    { callers: 150, applyMs: 100 },
  ])('are not ready once they are far behind, under %j', (load) =>
    withSlowCommands(ids, async (cluster) => {
      startLoad(cluster, load);
      await cluster.sleep(10_500);
      expect(unready(cluster)).toEqual(ids);
    }),
  );
});

it('a follower that has missed entries is not ready until it has applied them', () =>
  withSlowCommands(THREE, async (cluster) => {
    const { follower } = cluster;
    const heal = cluster.partition([follower]);
    await cluster.leader.propose(3000);
    heal();
    await follower.ready();
    expect(follower.status().appliedIndex).toBe(cluster.leader.status().appliedIndex);
  }));

it('a follower that gets heartbeats but no entries is soon not ready', () =>
  withSlowCommands(THREE, async (cluster) => {
    const { follower, leader } = cluster;
    const heal = cluster.partition([follower]);
    await leader.propose(1);
    cluster.fate = ({ kind }) => (kind === 'AppendEntries' ? 0 : 1);
    heal();
    await cluster.sleep(2100);
    expect(unready(cluster)).toEqual([follower.id]);
  }));

it('a group that was quiescent stays ready during a slow command', async () => {
  const [finished, finish] = gate();
  const create = () => ({ apply: () => finished.then(() => 0), query: () => 0 });
  const cluster = await new HostedCluster<number, number, string, number>('slow', create).startAll();
  await cluster.sleep(30_000);
  expect(cluster.follower.status().stalenessMs).toBeGreaterThan(10_000);
  const proposal = cluster.leader.propose(1);
  for (let probe = 0; probe < 80; probe += 1) {
    await cluster.sleep(50);
    expect(unready(cluster)).toEqual([]);
  }
  finish();
  await cluster.settle(proposal);
});
