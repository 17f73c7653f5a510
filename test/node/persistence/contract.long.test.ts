import { describe, expect, it, vi } from 'vitest';
import { hooks, snapshotPolicy } from '../../../src/index.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { HeldStorage } from '../held-storage.ts';
import { Total } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';
import { StoredCluster } from './stored-cluster.ts';
import { StateDisk, type StoredTotal, type StoredTotalOptions } from './stored-total.ts';

const { run } = StoredCluster;
const compacting = { snapshots: snapshotPolicy({ entries: 10, keepEntries: 0 }) };
const failing = (name: string): StoredTotalOptions => ({
  before: (call) => (call === name ? Promise.reject(new Error('EIO')) : undefined),
});
const machines: [string, (cluster: StoredCluster) => StoredTotalOptions][] = [
  ['synchronous', () => ({})],
  ['asynchronous', (cluster) => ({ before: () => cluster.sleep(3) })],
];

describe.each(machines)('a persistent state machine that is %s', (_name, machine) => {
  it('continues from its position, without a restore or a replay', () =>
    run({ machine, node: compacting }, async (cluster, _leader, follower) => {
      await cluster.add(25);
      await follower.node.close();
      await cluster.add(1);
      await cluster.boot(follower);
      expect(await follower.node.read('')).toBe(26);
      expect([follower.machine.count('apply'), follower.machine.count('restore')]).toEqual([1, 0]);
      expect(follower.rebuilt).toEqual([]);
    }));

  it.each([0, 1, 2, 3, 4])(
    'answers retries with the first outcomes if %i commits survive a power loss',
    (kept) =>
      run({ machine, size: 1 }, async (cluster, server) => {
        const session = await server.node.session();
        const { token } = session;
        const outcomesOf = (one: typeof session): Promise<unknown[]> =>
          Promise.all([5, 0, 7].map((amount) => one.propose(amount).catch(({ message }) => message)));
        expect(await outcomesOf(session)).toEqual([5, 'nothing to add', 12]);
        await server.node.close();
        server.disk.losePower(kept);
        await cluster.boot(server);
        await cluster.settle();
        expect(await outcomesOf(await server.node.session({ resume: token }))).toEqual([
          5,
          'nothing to add',
          12,
        ]);
        expect(await server.node.read('')).toBe(12);
      }),
  );

  it('is committed before every query, digest and snapshot, which keep their indexes', () =>
    run({ machine, node: compacting }, async (cluster, { node, machine: own }) => {
      const taken: number[] = [];
      node.on('snapshot-taken', ({ index }) => taken.push(index));
      const adding = cluster.add(12);
      const reads = [1, 4, 9, 16].map((ms) =>
        cluster.sleep(ms).then(() => node.read('', { consistency: 'local' })),
      );
      expect(await node.checkConsistency()).toMatchObject({ verdict: 'agreed' });
      await Promise.all([adding, ...reads]);
      await cluster.until(() => taken.length > 0);
      expect([taken, own.count('query')]).toEqual([[10], 4]);
    }));

  it("stores a leader's snapshot with its position and sessions, and continues from it after a power loss", () =>
    run({ machine, node: compacting }, async (cluster, leader, follower) => {
      await follower.node.close();
      const session = await leader.node.session();
      const { token } = session;
      await session.propose(100);
      await cluster.add(20);
      await leader.node.snapshot();
      await cluster.boot(follower);
      await cluster.settle();
      expect(follower.machine.count('restore')).toBe(1);
      expect(follower.disk.latest?.position).toEqual(leader.disk.latest?.position);
      await follower.node.close();
      follower.disk.losePower();
      await cluster.boot(follower);
      await cluster.settle();
      expect(await (await follower.node.session({ resume: token })).propose(100)).toBe(100);
      expect([await follower.node.read(''), follower.machine.count('restore')]).toEqual([120, 0]);
    }));
});

describe('commits', () => {
  it.each([
    [false, 1],
    [true, 8],
  ])('with commitEveryEntry %s, a batch of 8 commands makes %i', (commitEveryEntry, commits) =>
    run({ size: 1, machine: () => ({ commitEveryEntry }) }, async (cluster, { machine }) => {
      const before = machine.count('commit');
      await cluster.add(8);
      expect([machine.count('commit') - before, machine.count('sync')]).toEqual([commits, 0]);
    }),
  );

  it('never include the changes of an apply that failed', () =>
    run({ size: 1 }, async (cluster, server) => {
      const before = (call: string): undefined => {
        if (call !== 'apply' || server.machine.total < 2) return;
        server.machine.total = 666;
        throw new Error('EIO');
      };
      await cluster.boot(server, { before });
      await cluster.settle();
      await Promise.allSettled([1, 1, 1].map((amount) => server.node.propose(amount)));
      await cluster.boot(server);
      expect(await server.node.read('')).toBe(3);
    }));
});

describe('the log is compacted', () => {
  it('only after a sync, during which commands are applied', () =>
    run({ size: 1, node: compacting }, async (cluster, server) => {
      let release = (): void => {};
      const held = new Promise<void>((resolve) => (release = resolve));
      await cluster.boot(server, { before: (call) => (call === 'sync' ? held : undefined) });
      await cluster.settle();
      await cluster.add(10);
      await cluster.add(3);
      await cluster.sleep(1_000);
      expect([server.node.status().floorIndex, server.machine.total]).toEqual([0, 13]);
      release();
      await cluster.until(() => server.node.status().floorIndex === 10);
      expect(server.disk.durableIndex).toBeGreaterThanOrEqual(10);
    }));
});

it('a sync waits for a restore that is in progress', () =>
  run({ node: compacting }, async (cluster, _leader, follower) => {
    let isRestoring = false;
    const before = async (call: string): Promise<void> => {
      if (call === 'sync' && isRestoring) follower.machine.breaches.push('sync was called during a restore');
      if (call !== 'restore') return;
      isRestoring = true;
      await cluster.sleep(1_000);
      isRestoring = false;
    };
    await cluster.boot(follower, { before });
    await cluster.add(1);
    const chunks = follower.machine.snapshot();
    follower.machine.snapshot = async function* () {
      await cluster.until(() => isRestoring);
      yield* chunks;
    } as never;
    const taken = follower.node.snapshot();
    const heal = cluster.partition([follower.node]);
    await Promise.all(Array.from({ length: 25 }, () => cluster.leader.propose(1)));
    await cluster.sleep(100);
    heal();
    await taken;
    await cluster.settle();
    expect([follower.machine.total, follower.machine.count('sync')]).toEqual([26, 2]);
  }));

describe('a slow digest', () => {
  /** Gives the state machine a concurrent digest, which ends when `wait` settles. */
  function slowDown(machine: StoredTotal, wait: () => Promise<unknown>): void {
    const digest = (): Promise<string> => {
      const { total } = machine;
      return wait().then(() => String(total));
    };
    Object.assign(machine[hooks], { digest, digestIsConcurrent: true });
  }

  it('is not started again for each restart of a member, and the last restart is still checked', () =>
    run({}, async (cluster, leader, follower) => {
      await cluster.add(1);
      const running = { now: 0, most: 0 };
      slowDown(leader.machine, async () => {
        running.now += 1;
        running.most = Math.max(running.most, running.now);
        await cluster.sleep(10_000);
        running.now -= 1;
      });
      for (let restarts = 0; restarts < 3; restarts += 1) {
        if (restarts === 2) Object.assign(follower.disk.latest ?? {}, { total: 1_000 });
        await cluster.boot(follower);
        await cluster.sleep(2_000);
      }
      await cluster.sleep(20_000);
      expect([running.most, follower.node.status().consistency.isolated]).toEqual([1, true]);
    }));

  it.each(['restore', 'close'])('and its snapshot are not reported as failed if a %s ends them', (ender) =>
    run({ node: compacting }, async (cluster, _leader, follower) => {
      let end = (): void => {};
      const ended = new Promise<never>((_resolve, reject) => {
        end = () => reject(new Error('the database was closed or replaced'));
      });
      const before = async (call: string): Promise<void> => {
        if (call !== ender) return;
        end();
        await cluster.sleep(10);
      };
      const node = await cluster.boot(follower, { before });
      await cluster.add(1);
      await cluster.sleep(2_000);
      await cluster.add(1);
      const failures: string[] = [];
      for (const name of ['digest-failed', 'snapshot-failed'] as const)
        node.on(name, () => failures.push(name));
      const { machine } = follower;
      const { digest } = machine[hooks];
      slowDown(machine, () => {
        Object.assign(machine[hooks], { digest });
        return ended;
      });
      vi.spyOn(machine, 'snapshot').mockReturnValueOnce({
        [Symbol.asyncIterator]: () => ({ next: () => ended }),
      } as never);
      const taken = node.snapshot().then(
        () => 'stored',
        (error: { code: string }) => error.code,
      );
      const heal = cluster.partition([node]);
      await Promise.all(Array.from({ length: 25 }, () => cluster.leader.propose(1)));
      await cluster.sleep(100);
      if (ender === 'close') await node.close();
      heal();
      expect(await taken).toBe(ender === 'close' ? 'KONTIKI_CLOSED' : 'stored');
      await cluster.settle();
      expect(failures).toEqual([]);
    }),
  );
});

it.each([0, 1])('a snapshot that the storage abandons after %i chunks is ended', (count) => {
  const storage = (): Storage => {
    const inner = memoryStorage();
    const write = async (_at: unknown, chunks: unknown): Promise<never> => {
      if (count > 0) for await (const _chunk of chunks as AsyncIterable<Uint8Array>) break;
      throw new Error('ENOSPC');
    };
    return {
      open: async (request) => wrapInstance(await inner.open(request), { snapshots: () => ({ write }) }),
    };
  };
  return run({ size: 1, storage }, async (cluster, { node, machine }) => {
    let held = 0;
    machine.snapshot = () => {
      held += 1;
      const end = (): IteratorResult<Uint8Array> => {
        held -= 1;
        return { done: true, value: undefined };
      };
      return { [Symbol.iterator]: () => ({ next: end, return: end }) };
    };
    node.once('storage-failed', () => void node.close());
    await expect(node.snapshot()).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
    await cluster.sleep(10);
    expect(held).toBe(0);
  });
});

describe('a failing hook', () => {
  it.each(['commit', 'sync'])('%s stops the replica, which recovers after a restart', (name) =>
    run({ node: compacting }, async (cluster, _leader, follower) => {
      await cluster.boot(follower, failing(name));
      await cluster.add(12);
      await cluster.until(() => follower.failure !== null);
      const message = expect.stringMatching(`^the state machine's persistence.${name}\\(\\) failed: EIO`);
      expect(follower.failure).toMatchObject({ reason: 'persistence-failed', message });
      await cluster.boot(follower);
      expect(await follower.node.read('')).toBe(12);
    }),
  );

  it('open refuses the node, leaves the state alone, and releases the storage', () =>
    run({ size: 1 }, async (cluster, server) => {
      await cluster.add(2);
      await expect(cluster.boot(server, failing('open'))).rejects.toMatchObject({
        reason: 'persistence-failed',
      });
      expect(server.machine.calls).toEqual(['open', 'close']);
      await cluster.boot(server, failing('close'));
      expect([await server.node.read(''), server.machine.count('apply')]).toEqual([2, 0]);
    }));

  it('is found by the validation of the options if it is missing', () =>
    run({ size: 1 }, async (cluster, server) => {
      const stateMachine = Object.assign(new Total(), {
        [hooks]: { persistence: { open: () => null } as never },
      });
      await expect(cluster.boot(server, {}, { stateMachine })).rejects.toThrow(
        'stateMachine[hooks].persistence: expected an object with commit(), sync(), discard(), close()',
      );
    }));
});

describe('closing', () => {
  it.each(['apply', 'commit', 'sync', 'restore'])('waits for a pending %s', (name) =>
    run({ node: compacting }, async (cluster, _leader, follower) => {
      let isPending = false;
      const before = (call: string): Promise<void> | undefined => {
        if (call === 'close' && isPending) follower.machine.breaches.push(`close was called during ${name}`);
        if (call !== name) return undefined;
        isPending = true;
        return cluster.sleep(3_000).then(() => {
          isPending = false;
        });
      };
      await follower.node.close();
      if (name === 'restore') await cluster.add(25);
      await cluster.boot(follower, { before });
      await Promise.all(Array.from({ length: 12 }, () => cluster.leader.propose(1)));
      await cluster.until(() => isPending);
      await follower.node.close();
      await cluster.sleep(5_000);
    }),
  );

  it('closes the state machine even if a call never settles', () =>
    run({ size: 1 }, async (cluster, server) => {
      await cluster.boot(server, {
        before: (call) => (call === 'apply' ? new Promise(() => {}) : undefined),
      });
      await cluster.settle();
      server.node.propose(1).catch(() => {});
      await cluster.until(() => server.machine.count('apply') === 1);
      await server.node.close();
      expect(server.machine.calls.at(-1)).toBe('close');
    }));

  it('does not follow an open if another node holds the storage', () =>
    run({ size: 1 }, async (cluster, server) => {
      const second = { ...server, node: undefined as never };
      await expect(cluster.boot(second)).rejects.toMatchObject({ code: 'KONTIKI_STORAGE_REFUSED' });
      expect(second.machine.calls).toEqual(['close']);
    }));
});

describe('a running persistent state machine', () => {
  it('is neither reopened nor restored when a failed write reopens the storage', () =>
    run({ storage: () => new HeldStorage(), node: compacting }, async (cluster, _leader, follower) => {
      await cluster.add(12);
      const storage = follower.storage as HeldStorage;
      storage.holding = true;
      await Promise.all([1, 1].map((amount) => cluster.leader.propose(amount)));
      await cluster.until(() => storage.waiting > 0);
      storage.failAll();
      await cluster.add(1);
      const { machine } = follower;
      expect([machine.total, ...['open', 'restore', 'close'].map((call) => machine.count(call))]).toEqual([
        15, 1, 0, 0,
      ]);
    }));

  it("is left unchanged, and its replica stops, if the reopened storage is another cluster's", () =>
    run({ size: 1, storage: () => new HeldStorage() }, async (cluster, server) => {
      const [own, foreign] = [server.storage as HeldStorage, memoryStorage()];
      const transport = memoryNetwork({ clock: cluster.clock }).transport('a');
      const other = await cluster.open('a', { ...cluster.options, storage: foreign, transport });
      await other.waitForLeader();
      for (let count = 0; count < 10; count += 1) await other.propose(100);
      await other.close();
      await cluster.add(3);
      own.holding = true;
      server.node.propose(1).catch(() => {});
      await cluster.until(() => own.waiting > 0);
      own.open = (request) => foreign.open(request);
      own.failAll();
      await cluster.sleep(5000);
      expect([server.machine.total, server.failure]).toMatchObject([3, { reason: 'other-cluster' }]);
    }));

  it.each([
    ['stops if it would start a new cluster', 1, 'other-cluster'],
    ['rejoins its cluster', 3, undefined],
  ] as const)('keeps its state if the reopened storage is empty, and its replica %s', (_, size, reason) =>
    run({ size, storage: () => new HeldStorage() }, async (cluster, server) => {
      const [own, empty] = [server.storage as HeldStorage, memoryStorage()];
      const { clusterId } = server.node.status();
      await cluster.add(3);
      own.holding = true;
      server.node.propose(0).catch(() => {});
      await cluster.until(() => own.waiting > 0);
      own.open = (request) => empty.open(request);
      own.failAll();
      await cluster.sleep(5000);
      expect(server.machine.total).toBe(3);
      if (reason === undefined) expect(server.node.status()).toMatchObject({ clusterId, notReady: null });
      else expect([server.failure, server.node.status().clusterId]).toMatchObject([{ reason }, null]);
    }),
  );

  it('is isolated after a restart if its stored state has diverged, and is repaired durably', () =>
    run({}, async (cluster, leader, faulty) => {
      faulty.machine.total = 1_000;
      await cluster.add(3);
      await cluster.boot(faulty);
      await cluster.until(() => faulty.node.status().consistency.isolated);
      const save = async (backup: AsyncIterable<Uint8Array>): Promise<void> => {
        for await (const _chunk of backup);
      };
      await faulty.node.repairState({ from: leader.id, save });
      await faulty.node.close();
      faulty.disk.losePower();
      await cluster.boot(faulty);
      await cluster.settle();
      expect([await faulty.node.read(''), faulty.rebuilt]).toEqual([3, []]);
      expect(await leader.node.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    }));

  it('can replace an in-memory one and be replaced by one, in a cluster that has both', () =>
    run({ node: compacting }, async (cluster, _leader, server) => {
      for (const [count, total, rebuilt] of [
        [1, 1, []],
        [20, 21, ['behind']],
      ] as const) {
        await cluster.boot(server, {}, { stateMachine: new Total() });
        await cluster.add(count);
        expect(await server.node.read('')).toBe(total);
        await cluster.boot(server);
        expect([await server.node.read(''), server.rebuilt]).toEqual([total, rebuilt]);
      }
      server.disk = new StateDisk();
      await cluster.boot(server);
      expect([await server.node.read(''), server.rebuilt]).toEqual([21, ['behind']]);
    }));
});

describe('versions', () => {
  it('are stored with the state, so a migration runs once and code without the version is refused', () => {
    let migrations = 0;
    const machine = (): StoredTotalOptions => ({
      versions: { min: 1, max: 2 },
      migrate: () => {
        migrations += 1;
      },
    });
    return run({ size: 1, machine }, async (cluster, server) => {
      await expect(cluster.boot(server, { versions: { min: 2, max: 2 } })).rejects.toMatchObject({
        reason: 'unsupported-version',
      });
      await cluster.boot(server);
      await cluster.settle();
      await server.node.activateVersion(2);
      await cluster.boot(server);
      await cluster.settle();
      expect([migrations, server.node.status().versions.active.stateMachine]).toEqual([1, 2]);
      await expect(cluster.boot(server, { versions: { min: 1, max: 1 } })).rejects.toMatchObject({
        reason: 'unsupported-version',
      });
      expect(server.machine.count('discard')).toBe(0);
    });
  });

  it('below the lowest supported one are never stored, so the first commit can be the last before a crash', () =>
    run({ size: 1, machine: () => ({ versions: { min: 2, max: 2 } }) }, async (cluster, server) => {
      await cluster.add(1);
      await server.node.close();
      server.disk.losePower(1);
      await cluster.boot(server);
      expect(await server.node.read('')).toBe(1);
    }));
});
