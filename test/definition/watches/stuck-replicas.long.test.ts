import { cell, defineStateMachine, snapshotPolicy, stream } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { hooks } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { VirtualClient } from '../../client/virtual-client.ts';
import { wrapInstance } from '../../node/wrap-instance.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Viewer } from './board.ts';

const counter = defineStateMachine({
  replicate: 'commands',
  tables: { count: cell(0), padding: cell('') },
  events: { added: stream() },
  commands: {
    add(db, padding, { emit }) {
      db.count.set(db.count.get() + 1);
      db.padding.set(padding);
      emit('added', db.count.get());
    },
  },
  queries: { count: (db) => db.count.get() },
});

/** The storage and state machine of one replica. Each operation first waits for its function in `before`. */
class Parts {
  readonly before: Record<string, (() => Promise<unknown>) | undefined> = {};
  readonly stateMachine = counter.create();
  readonly #storage = memoryStorage();
  setFull: (nearlyFull: boolean) => void;

  constructor() {
    this.stateMachine.apply = this.#delayed('apply', this.stateMachine.apply.bind(this.stateMachine));
  }

  readonly storage = {
    open: async (request) => {
      this.setFull = (nearlyFull) =>
        request.onSpace({ nearlyFull, directory: '/', freeBytes: 0, reserveBytes: 1, enoughBytes: 2 });
      return wrapInstance(await this.#storage.open(request), {
        log: (log) => ({ write: this.#delayed('write', log.write.bind(log)) }),
        snapshots: (store) => ({ read: this.#delayed('read', store.read.bind(store)) }),
      });
    },
  };

  /** Returns the function that ends the hang. */
  hang(operation: string): () => void {
    let release: () => void;
    const released = new Promise<void>((resolve) => (release = resolve));
    this.before[operation] = () => released;
    return release;
  }

  #delayed(operation: string, run) {
    return (...given) => this.before[operation]?.().then(() => run(...given)) ?? run(...given);
  }
}

/** Runs a script whose `target` is a follower's node, or a client that reaches only that follower, as in a service. */
function withFollower(on: string, script, raft = {}): Promise<void> {
  const cluster = new VirtualCluster();
  const parts = new Map(cluster.ids.map((id) => [id, new Parts()]));
  cluster.options = {
    serveClients: true,
    snapshots: snapshotPolicy({ keepEntries: 0 }),
    raft: {
      inflightMessagesMax: 4,
      messageBytesMax: 1024,
      inflightBytesMax: 3072,
      diskBacklogBytesMax: 4096,
      snapshotChunkBytes: 1024,
      ...raft,
    },
  };
  return cluster.play(async () => {
    await cluster.startAll((id) => ({
      storage: parts.get(id).storage,
      stateMachine: parts.get(id).stateMachine,
    }));
    const { leader, follower } = cluster;
    const virtual = new VirtualClient(cluster, cluster.ids);
    virtual.reachOnly([follower.id]);
    const target = on === 'node' ? follower : virtual.client;
    const watch = (options) => new Viewer(counter.bind(target).count.watch(undefined, options));
    const open = async (options) => {
      const viewers = [watch(options), new Viewer(target.subscribe('added', options))];
      await cluster.sleep(1000);
      return viewers;
    };
    const add = async (count: number, pauseMs = 100, bytes = 1000) => {
      for (let left = count; left > 0; left -= 1) {
        await counter.bind(leader).add('x'.repeat(bytes));
        await cluster.sleep(pauseMs);
      }
    };
    await cluster.sleep(1000);
    await script({
      cluster,
      leader,
      follower,
      parts,
      own: parts.get(follower.id),
      virtual,
      watch,
      open,
      add,
    });
    await virtual.client.close();
    await cluster.close();
  });
}

/** Each returns the function that heals it. */
const FAULTS = {
  'a nearly full disk': ({ own }) => {
    own.setFull(true);
    return () => own.setFull(false);
  },
  'a hung disk': ({ own }) => own.hang('write'),
  'a hung state machine': ({ own }) => own.hang('apply'),
  'a one-way cut': ({ cluster, leader, follower }) => {
    const link = { from: follower.id, to: leader.id };
    cluster.network.cut(link);
    return () => cluster.network.heal(link);
  },
};
const TIMED_OUT = {
  reason: 'timed-out',
  message: expect.stringContaining('neither current nor catching up'),
};

async function expectCount(cluster, [watch, subscription], count: number): Promise<void> {
  await cluster.until(() => watch.isDone || watch.values.at(-1) === count);
  await cluster.sleep(100);
  expect([watch.error, subscription.error, subscription.values.length]).toEqual([null, null, count]);
}

describe.each(['node', 'client'])('watches and subscriptions on a %s', (on) => {
  it.each(Object.keys(FAULTS))('time out after %s, or else resume', (fault) =>
    withFollower(on, async (world) => {
      const { cluster, open, add } = world;
      const limited = await open({ timeoutMs: 3000 });
      const others = [await open({}), await open({ timeoutMs: 20_000 })];
      const heal = FAULTS[fault](world);
      await add(30);
      expect(limited).toMatchObject([{ isDone: false }, { isDone: false }]);
      const more = fault === 'a hung state machine' ? 110 : 30;
      await add(more);
      expect(limited).toMatchObject([{ error: TIMED_OUT }, { error: TIMED_OUT }]);
      heal();
      await cluster.sleep(25_000);
      for (const viewers of others) await expectCount(cluster, viewers, 30 + more);
    }),
  );

  it('time out if entries still arrive, but the read of a joining viewer gets no answer', () =>
    withFollower(
      on,
      async (world) => {
        const [first] = await world.open({ timeoutMs: 1000 });
        FAULTS['a one-way cut'](world);
        world.watch({});
        await world.add(10, 500);
        expect(first.error).toMatchObject(TIMED_OUT);
      },
      { inflightMessagesMax: 64, inflightBytesMax: 2 ** 20, diskBacklogBytesMax: 2 ** 21 },
    ));

  it('go on in an idle cluster, even on a nearly full disk', () =>
    withFollower(on, async ({ cluster, own, open }) => {
      const viewers = await open({ timeoutMs: 100 });
      own.setFull(true);
      await cluster.sleep(20_000);
      await expectCount(cluster, viewers, 0);
    }));

  it.each([
    ['a backlog of commands', 'apply', 300, 100],
    ['long commands', 'apply', 8000, 3],
    ['a slow disk', 'write', 1500, 60],
  ])('go on behind %s', (_, operation, delayMs, count) =>
    withFollower(on, async ({ cluster, follower, own, open, add }) => {
      const viewers = await open({ timeoutMs: 100 });
      own.before[operation] = () => cluster.sleep(delayMs);
      await add(count, 1);
      await cluster.sleep(15_000);
      expect(follower.status().notReady).not.toBeNull();
      await expectCount(cluster, viewers, count);
    }),
  );

  it('go on behind long commands, even if one ends while a read is on its way', () =>
    withFollower(on, async ({ cluster, follower, own, open, add }) => {
      const viewers = await open({ timeoutMs: 100 });
      const reads = [];
      let commands = 0;
      cluster.fate = ({ kind }) => (kind === 'ReadIndexResponse' ? cluster.sleep(100) : 1);
      own.before.apply = async () => {
        await cluster.sleep(8000);
        commands += 1;
        if (commands % 2 === 0) reads.push(counter.bind(follower).count(undefined, { timeoutMs: 60_000 }));
        await cluster.sleep(1);
      };
      await add(6, 1, 10);
      await expectCount(cluster, viewers, 6);
      expect(await Promise.all(reads)).toEqual([6, 6, 6]);
    }));

  it('go on through the slow transfer and restore of a snapshot, after a partition', () =>
    withFollower(
      on,
      async ({ cluster, leader, follower, own, open, add }) => {
        const [watch] = await open({ timeoutMs: 5000 });
        const heal = cluster.isolate(follower.id);
        await add(1, 3000, 20_000);
        await leader.snapshot();
        own.before.read = () => cluster.sleep(1000);
        heal();
        await cluster.sleep(35_000);
        expect(watch.values).toEqual([0]);
        await cluster.until(() => watch.isDone || watch.values.length === 2);
        expect(watch).toMatchObject({ values: [0, 1], error: null });
      },
      { snapshotBytesPerSecondMax: 1000 },
    ));
});

it('a subscription goes on through a long migration', () => {
  const cluster = new VirtualCluster(() => ({
    apply: (amount, meta) => meta.emit('added', amount),
    query: () => 0,
    [hooks]: {
      events: { added: {} },
      versions: { min: 1, max: 2 },
      migrate: ({ to }) => (to === 2 ? cluster.sleep(30_000) : undefined),
    },
  }));
  return cluster.play(async () => {
    const { leader, follower } = await cluster.startAll();
    await leader.propose(1);
    const viewer = new Viewer(follower.subscribe('added', { timeoutMs: 3000 }));
    await cluster.sleep(1000);
    const beganAt = cluster.clock.now();
    await leader.activateVersion(2, { timeoutMs: 100_000 });
    await cluster.settle();
    expect(cluster.clock.now() - beganAt).toBeGreaterThan(30_000);
    expect(viewer.error).toBeNull();
    await cluster.close();
  });
});

describe("a follower's subscription, while the trial of a migration keeps the leader silent,", () => {
  it.each([
    ['goes on for the time that the leader has announced', 15_000, null],
    ['times out after that time', 70_000, { reason: 'timed-out' }],
  ])('%s', (_, silentMs, error) => {
    const cluster = new VirtualCluster(() => ({
      apply: (amount, meta) => meta.emit('added', amount),
      query: () => 0,
      [hooks]: {
        events: { added: {} },
        versions: { min: 1, max: 2 },
        migrate: () => {},
        tryMigrate() {
          const ended = cluster.sleep(silentMs);
          cluster.fate = () => ended;
          return ended;
        },
      },
    }));
    // A leader whose event loop is blocked does not check its quorum either.
    cluster.options = { raft: { checkQuorum: false } };
    return cluster.play(async () => {
      const { leader, follower } = await cluster.startAll();
      await leader.propose(1);
      const viewer = new Viewer(follower.subscribe('added', { timeoutMs: 1000 }));
      await cluster.sleep(1000);
      const calls = [leader.activateVersion(2, { timeoutMs: 60_000 }).catch(() => {})];
      for (let waitedMs = 0; waitedMs < silentMs + 3000; waitedMs += 200) {
        calls.push(follower.read('').catch(() => {}));
        await cluster.sleep(200);
      }
      await Promise.all(calls);
      expect(viewer).toMatchObject({ error });
      await cluster.close();
    });
  });
});

describe('a client that reaches both followers, but not the leader,', () => {
  const reachFollowers = ({ cluster, virtual }) => {
    virtual.reachOnly(cluster.followers.map(({ id }) => id));
    return cluster.sleep(5000);
  };

  it.each(Object.keys(FAULTS))('leaves the one with %s', (fault) =>
    withFollower('client', async (world) => {
      await reachFollowers(world);
      const viewers = await world.open({ timeoutMs: 1000 });
      expect(world.follower.metrics().raft_watches).toBe(1);
      const heal = FAULTS[fault](world);
      await world.add(20);
      await expectCount(world.cluster, viewers, 20);
      heal();
    }),
  );

  it('keeps waiting if the second has no space either', () =>
    withFollower('client', async (world) => {
      const { cluster, own, parts, open, add } = world;
      await reachFollowers(world);
      const viewers = await open({});
      const second = parts.get(cluster.followers[1].id);
      own.setFull(true);
      await add(1, 1000);
      // In a larger cluster, writes would go on. The second follower then refuses reads before it counts as stuck.
      second.setFull(true);
      cluster.fate = (message) => {
        if (message.kind === 'ReadIndexResponse') message.index += 1000;
      };
      await cluster.sleep(5000);
      cluster.fate = () => 1;
      await expectCount(cluster, viewers, 1);
    }));
});
