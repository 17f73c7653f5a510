import { describe, expect, it } from 'vitest';
import { ReadFailed } from '../../../src/index.ts';
import { type LogPosition, memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { gate } from '../../support/waiting.ts';
import { DamagedStorage } from '../damaged-storage.ts';
import { HeldStorage } from '../held-storage.ts';
import { type Node, type Options, Total } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';

const readLocally = (node: Node) => node.read('', { consistency: 'local', timeoutMs: 3000 });

/** Runs a test on a cluster that holds 42 everywhere. The follower n3 uses the given storage. */
function withCluster(storage: Storage, script: (cluster: VirtualCluster, n3: Node) => Promise<void>) {
  return VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(['n1', 'n2', 'n3'], (id) => (id === 'n3' ? { storage } : {}));
    const n3 = cluster.nodes[2] as Node;
    expect(n3).not.toBe(cluster.leader);
    for (const amount of [30, 10, 2]) await cluster.leader.propose(amount);
    expect(await n3.read('')).toBe(42);
    await script(cluster, n3);
    await cluster.close();
  });
}

async function restart(cluster: VirtualCluster, options: Partial<Options>): Promise<Node> {
  const node = await cluster.open('n3', options);
  cluster.nodes.push(node);
  return node;
}

describe('a local read after a restart', () => {
  it('sees the state from before the restart, without a quorum', () => {
    const storage = memoryStorage();
    return withCluster(storage, async (cluster) => {
      await cluster.close();
      const alone = await restart(cluster, { storage });
      expect(await readLocally(alone)).toBe(42);
      expect(alone.status().notReady).toMatch(/^no leader is known/);
    });
  });

  it('waits for a slow replay, which the error and the status describe', () => {
    const storage = memoryStorage();
    return withCluster(storage, async (cluster, n3) => {
      await n3.close();
      const total = new Total();
      const [resumed, resume] = gate();
      const apply = async (amount: number) => {
        if (amount === 10) await resumed;
        return total.apply(amount);
      };
      const restarted = await restart(cluster, {
        storage,
        stateMachine: { apply, query: () => total.total },
      });
      const replay = 'has applied only 3 of the 5 entries that it knew to be committed';
      await expect(readLocally(restarted)).rejects.toThrow(replay);
      expect(restarted.status()).toMatchObject({ commitIndex: 5, notReady: expect.stringContaining(replay) });
      const answer = readLocally(restarted);
      resume();
      expect(await answer).toBe(42);
      await restarted.ready();
    });
  });

  it('does not see an entry that is in the log but was never committed', () => {
    const storage = memoryStorage();
    return withCluster(storage, async (cluster, n3) => {
      await cluster.leader.transferLeadership('n3');
      await cluster.until(() => n3.status().commitIndex === 6);
      cluster.partition([n3]);
      await expect(n3.propose(100, { timeoutMs: 100 })).rejects.toThrow();
      await cluster.close();
      const alone = await restart(cluster, { storage });
      expect(await readLocally(alone)).toBe(42);
      expect(alone.status()).toMatchObject({ appliedIndex: 6, lastIndex: 7 });
    });
  });

  it('is refused while damage hides committed entries, and answered once they are back', () => {
    const storage = new DamagedStorage();
    return withCluster(storage, async (cluster, n3) => {
      await n3.close();
      storage.lose({ from: 4, to: 4 });
      const restarted = await restart(cluster, { storage });
      const heal = cluster.partition([restarted]);
      await expect(readLocally(restarted)).rejects.toThrow(ReadFailed);
      heal();
      expect(await readLocally(restarted)).toBe(42);
    });
  });

  it('is answered at once on a storage that keeps no position', () => {
    const memory = memoryStorage();
    const storage: Storage = {
      open: async (request) =>
        wrapInstance(await memory.open(request), { log: () => ({ saveCommitted: () => {} }) }),
    };
    return withCluster(storage, async (cluster) => {
      await cluster.close();
      expect(await readLocally(await restart(cluster, { storage }))).toBe(0);
    });
  });
});

describe('the saved position', () => {
  function recording(storage: Storage, saved: LogPosition[]): Storage {
    const log = () => ({ saveCommitted: (position: LogPosition) => saved.push(position) });
    return { open: async (request) => wrapInstance(await storage.open(request), { log }) };
  }

  it.each([false, true])('includes an applied entry only once it is durable (closing: %s)', (isClosing) => {
    const [held, saved] = [new HeldStorage(), [] as LogPosition[]];
    return withCluster(recording(held, saved), async (cluster, n3) => {
      held.holding = true;
      await cluster.leader.propose(1);
      await cluster.leader.propose(1);
      await cluster.until(() => n3.status().appliedIndex === 6);
      expect(saved.at(-1)?.index).toBe(5);
      const closed = isClosing ? n3.close() : null;
      held.releaseAll();
      await closed;
      await cluster.until(() => saved.at(-1)?.index !== 5);
      expect(saved.at(-1)?.index).toBe(6);
    });
  });

  it('includes the entry during whose application the node was closed', () => {
    const saved: LogPosition[] = [];
    const storage = recording(memoryStorage(), saved);
    return withCluster(storage, async (cluster, n3) => {
      await n3.close();
      const apply = (amount: number) => {
        if (amount === 7) restarted.close();
        return amount;
      };
      const restarted = await restart(cluster, { storage, stateMachine: { apply, query: () => 0 } });
      await restarted.ready();
      await cluster.leader.propose(7);
      await cluster.until(() => restarted.status().state === 'stopped');
      expect(saved.at(-1)?.index).toBe(6);
    });
  });

  it('excludes an entry that the core committed just before the node was closed, and never applied', () => {
    const saved: LogPosition[] = [];
    const storage = recording(memoryStorage(), saved);
    return withCluster(storage, async (cluster, n3) => {
      await n3.close();
      const closeIfCommitted = (): void => {
        if (restarted.status().commitIndex === 6) restarted.close();
      };
      const observer: Options['observer'] = ({ kind }) => {
        if (kind === 'received') queueMicrotask(closeIfCommitted);
      };
      const restarted = await restart(cluster, { storage, observer });
      await restarted.ready();
      await cluster.leader.propose(7);
      await cluster.until(() => restarted.status().state === 'stopped');
      expect([restarted.status().appliedIndex, saved.at(-1)?.index]).toEqual([5, 5]);
    });
  });

  it('does not hold back the reads of a state machine that kept running while the storage was reopened', () => {
    const [memory, disk] = [memoryStorage(), { isFailing: false }];
    const storage: Storage = {
      open: async (request) =>
        wrapInstance(await memory.open(request), {
          log: (log) => ({
            recovered: { ...log.recovered, ...(disk.isFailing ? { committed: { index: 9, term: 9 } } : {}) },
            write: (write) =>
              disk.isFailing && log.recovered.lastIndex === 0
                ? Promise.reject(new Error('EIO'))
                : log.write(write),
          }),
        }),
    };
    return withCluster(storage, async (cluster, n3) => {
      disk.isFailing = true;
      await cluster.leader.propose(1);
      await cluster.until(() => n3.status().boot === 2 && n3.status().appliedIndex === 6);
      expect(await readLocally(n3)).toBe(43);
    });
  });
});
