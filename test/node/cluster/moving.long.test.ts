import { describe, expect, it, vi } from 'vitest';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, type Options } from '../nodes.ts';

const nodes = Nodes.perTest();

const ids = ['n1', 'n2', 'n3'];
const listAt = (suffix: string, subset = ids) => subset.map((id) => ({ id, address: `${id}${suffix}` }));

/** Bootstraps a cluster whose storages survive restarts of its nodes. */
async function bootstrapped() {
  const storages = new Map<string, Storage>(ids.map((id) => [id, memoryStorage()]));
  const storageOf = (id: string): Storage => storages.get(id) ?? memoryStorage();
  const { nodes: all, leader } = await nodes.bootstrap(ids, (id) => ({ storage: storageOf(id) }));
  await leader.propose(5);
  await until(() => all.every((node) => node.status().appliedIndex >= 3));
  const open = (id: string, at: string, members = listAt(''), more: Partial<Options> = {}) =>
    nodes.open({ id, at, storage: storageOf(id), bootstrap: { members }, ...more });
  return { all, leader, open };
}

const addressesIn = (node: Node): string[] =>
  node
    .status()
    .configuration.voters.map(({ address }) => address)
    .sort();

describe('a cluster whose servers all moved to new addresses', () => {
  it('elects a leader once the servers have the new list, and updates the addresses in its configuration', async () => {
    const { all, open } = await bootstrapped();
    await Promise.all(all.map((node) => node.close()));
    const moved = await Promise.all(ids.map((id) => open(id, `${id}-new`, listAt('-new'))));
    const leader = await electedAmong(moved);
    expect(await leader.read('')).toBe(5);
    await until(() => moved.every((node) => addressesIn(node).join() === 'n1-new,n2-new,n3-new'));
    expect(leader.status().leader?.address).toBe(`${leader.id}-new`);
  });

  it('reconnects a member that still has the old list and does not know the new addresses', async () => {
    const { all, open } = await bootstrapped();
    await Promise.all(all.map((node) => node.close()));
    const members = [...listAt('-new', ['n1', 'n2']), { id: 'n3', address: 'n3' }];
    const moved = await Promise.all(['n1', 'n2'].map((id) => open(id, `${id}-new`, members)));
    const leader = await electedAmong(moved);
    const unaware = await open('n3', 'n3');
    expect(await leader.propose(1)).toBe(6);
    await until(() => unaware.status().appliedIndex >= leader.status().commitIndex);
    expect(unaware.status().leader?.id).toBe(leader.id);
  });
});

it('a replica that has probed its own address clears the probe timer when it closes', async () => {
  const set = vi.spyOn(globalThis, 'setTimeout');
  const cleared = vi.spyOn(globalThis, 'clearTimeout');
  const probeTimers = () =>
    set.mock.results.filter((_, at) => Math.round(Number(set.mock.calls[at]?.[1]) / 1000) === 10);
  try {
    const { all, open } = await bootstrapped();
    await Promise.all(all.map((node) => node.close()));
    const moved = await Promise.all(ids.map((id) => open(id, `${id}-new`, listAt('-new'))));
    await until(() => moved.every((node) => addressesIn(node).join() === 'n1-new,n2-new,n3-new'));
    expect(probeTimers()).not.toEqual([]);
    await Promise.all(moved.map((node) => node.close()));
    const clearedTimers = new Set(cleared.mock.calls.map(([timer]) => timer));
    expect(probeTimers().filter(({ value }) => !clearedTimers.has(value))).toEqual([]);
  } finally {
    set.mockRestore();
    cleared.mockRestore();
  }
});

describe('a member whose address an operator changed in the configuration', () => {
  it('keeps that address when it restarts with its original bootstrap list', async () => {
    const { all, open } = await bootstrapped();
    await all.find(({ id }) => id === 'n2')?.close();
    const leader = await electedAmong(all.filter(({ id }) => id !== 'n2'));
    await leader.changeMembership({ update: [{ id: 'n2', address: 'n2-new' }] });
    // With a wildcard listening address, the bootstrap list is the only address that the replica could
    // advertise.
    const start = async (): Promise<Node> => {
      const transport = nodes.network.transport('n2-new');
      const restarted = await open('n2', 'n2-new', listAt(''), {
        transport: Object.defineProperty(transport, 'listensEverywhere', { value: true }),
      });
      await until(() => restarted.status().appliedIndex >= leader.status().commitIndex);
      return restarted;
    };
    await (await start()).close();
    // Now the replica's own log has the new address, which conflicts with the list.
    const restarted = await start();
    await new Promise((resolve) => setTimeout(resolve, 1_200));
    expect(addressesIn(leader)).toEqual(['n1', 'n2-new', 'n3']);
    expect(await leader.propose(1)).toBe(6);
    await until(() => restarted.status().appliedIndex >= leader.status().commitIndex);
  });
});

describe('the timeout error of a replica that reaches no peer', () => {
  it('names the unresponsive members and their addresses', async () => {
    const { all, open } = await bootstrapped();
    await Promise.all(all.map((node) => node.close()));
    const alone = await open('n1', 'n1-new');
    await expect(alone.waitForLeader({ timeoutMs: 100 })).rejects.toThrow(
      'no response from n2 at n2, n3 at n3',
    );
    await expect(alone.read('', { timeoutMs: 100 })).rejects.toThrow('no leader is known: no response');
  });

  it('says what the bootstrap or the join is waiting for', async () => {
    const node = await nodes.open({ id: 'n1', bootstrap: { members: listAt('') } });
    await expect(node.waitForLeader({ timeoutMs: 100 })).rejects.toThrow(
      'cluster not bootstrapped yet: no response yet from n2, n3',
    );
    const joining = await nodes.open({ id: 'n4', join: { seeds: listAt('') } });
    await expect(joining.waitForLeader({ timeoutMs: 100 })).rejects.toThrow(
      'no cluster has admitted this replica',
    );
  });
});

describe('a member that was down while the majority was replaced', () => {
  it('catches up, because the new leader announces its address', async () => {
    const { all, leader: first, open } = await bootstrapped();
    const [away, ...others] = all.filter((node) => node !== first);
    if (away === undefined) throw new Error('no follower');
    await away.close();
    const seeds = [{ id: first.id, address: first.id }];
    const replacements = await Promise.all(['n4', 'n5'].map((id) => nodes.open({ id, join: { seeds } })));
    await first.changeMembership({
      add: [{ id: 'n4' }, { id: 'n5' }],
      remove: [first, ...others].map(({ id }) => id),
    });
    const leader = await electedAmong(replacements);
    await Promise.all([first, ...others].map((node) => node.close()));
    const restarted = await open(away.id, away.id);
    expect(await leader.propose(1)).toBe(6);
    await until(() => restarted.status().appliedIndex >= leader.status().commitIndex);
    expect(await restarted.read('')).toBe(6);
  });
});
