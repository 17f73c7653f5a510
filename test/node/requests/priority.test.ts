import { expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const IDS = ['a', 'b', 'c'];
const limits = { raft: { uncommittedBytesMax: 256 }, forwardProposals: true, serveClients: true };
const high = { priority: 'high' } as const;
const overloaded = { reason: { name: 'Overloaded', reason: 'uncommitted-bytes' } };
const fulfilled = { status: 'fulfilled' };

/** Makes the calls 10 ms apart while nothing can be committed, and returns their outcomes. */
async function whileStalled(cluster: VirtualCluster, calls: (() => Promise<unknown>)[]) {
  let resume = (): void => {};
  const stall = new Promise<void>((resolve) => {
    resume = resolve;
  });
  cluster.fate = ({ kind }) => (kind === 'AppendEntries' ? stall : undefined);
  const outcomes = [];
  for (const call of calls) {
    outcomes.push(Promise.allSettled([call()]));
    await cluster.sleep(10);
  }
  cluster.fate = () => undefined;
  resume();
  return (await Promise.all(outcomes)).flat();
}

it('a full leader accepts one batch from each member, and high-priority commands from all', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(IDS, limits);
    await cluster.settle();
    const nodes = [leader, ...followers];
    const calls = [{}, {}, high, high].flatMap((options) =>
      nodes.map((node) => () => node.propose(1, options)),
    );
    expect(await whileStalled(cluster, calls)).toMatchObject([
      ...Array(3).fill(fulfilled),
      ...Array(3).fill(overloaded),
      ...Array(6).fill(fulfilled),
    ]);
    await cluster.close();
  }));

it('high-priority commands are refused beyond their reserve, which a commit frees', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader } = await cluster.bootstrap(IDS, limits);
    await cluster.settle();
    // The reserve of 32 KiB holds 70 of these commands.
    const many = (length: number) => () => Promise.all(Array.from({ length }, () => leader.propose(1, high)));
    for (const _round of [1, 2])
      expect(await whileStalled(cluster, [many(60), many(10), many(1)])).toMatchObject([
        fulfilled,
        fulfilled,
        overloaded,
      ]);
    await cluster.close();
  }));

it("the leader's timestamp entries do not starve a command", () =>
  VirtualCluster.play(async (cluster) => {
    const { leader } = await cluster.bootstrap(IDS, { ...limits, sessionTimeStepMaxMs: 2 });
    const session = await leader.session();
    for (let total = 1; total <= 10; total += 1) {
      await cluster.sleep(5);
      expect(await session.propose(1)).toBe(total);
    }
    await cluster.close();
  }));

it('a high-priority command is proposed first, and passes the limit of a client', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader } = await cluster.bootstrap(IDS, { serveClients: true });
    await cluster.settle();
    expect(await Promise.all([leader.propose(1), leader.propose(10, high)])).toEqual([11, 10]);
    const client = connect<number>({
      members: cluster.members,
      pendingRequestsMax: 1,
      platform: cluster.clientPlatform,
    });
    expect(
      await Promise.allSettled([client.propose(1), client.propose(1), client.propose(1, high)]),
    ).toMatchObject([fulfilled, { reason: { reason: 'pending-requests' } }, fulfilled]);
    for (const target of [leader, client])
      await expect(target.propose(1, { priority: 'urgent' as never })).rejects.toThrow('priority: expected');
    await client.close();
    await cluster.close();
  }));
