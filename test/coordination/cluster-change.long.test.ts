import { describe, expect, it } from 'vitest';
import { Coordinator, type Entry, type Lock, type RangeOptions } from '../../src/coordination/index.ts';
import { Compacted, ForeignCursor } from '../../src/index.ts';
import { gate } from '../support/waiting.ts';
import { Cluster, collect, type User } from './cluster.ts';

/** No lease expires during a test, so only the change of cluster can end one. */
const ttlMs = 60_000;
const changed = { reason: 'cluster-changed' };
const failed = { reason: 'condition-failed' };

/** Replaces the cluster with an empty one, in which `before` runs before the user's client can reach it. */
async function replace(
  cluster: Cluster,
  user: User,
  before: (other: User) => Promise<unknown>,
): Promise<void> {
  const heal = cluster.isolate(user.name);
  await cluster.recreate();
  await before(cluster.user('n1', { ttlMs }));
  cluster.applied.length = 0;
  heal();
}

const follow = (cluster: Cluster, { coordinator }: User): Promise<unknown> =>
  cluster.settle(coordinator.kv.get('none', { timeoutMs: 30_000 }));

async function held(cluster: Cluster, user: User) {
  const holding = await cluster.hold(user);
  await cluster.until(() => holding.lock !== undefined);
  return Object.assign(holding, { lock: holding.lock as Lock });
}

describe('when another cluster has issued the same lease id and token', () => {
  it.each([
    ['a client that follows', 'follow', false],
    ['a wrapper whose clusterId stays null', 'follow', true],
    ['a client that does not follow', 'fail', false],
  ] as const)(
    'the lock ends, and its renewal and release never get there, on %s',
    async (_, mode, isWrapped) => {
      const cluster = await Cluster.ready(['n1']);
      const user = cluster.user('a', { ttlMs }, mode);
      if (isWrapped) user.clusterId = () => null;
      const first = await held(cluster, user);
      let second = first;
      await replace(cluster, user, async (other) => (second = await held(cluster, other)));
      expect(second.lock).toMatchObject({ lease: first.lock.lease, token: first.lock.token });
      await cluster.sleep(ttlMs / 2);
      expect(first.lock.signal.reason).toMatchObject({ code: 'KONTIKI_LEASE_LOST', ...changed });
      first.release();
      await cluster.settle(first.ended.then(() => user.coordinator.close()));
      await cluster.sleep(1000);
      // The one renewal is that of the second holder.
      expect([cluster.applied, second.abortedAt]).toEqual([[['renew', [1]]], undefined]);
    },
  );

  it('a lease that is not renewed ends as soon as its client has followed', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const lease = await cluster.settle(user.coordinator.leases.grant({ keepAlive: false }));
    await cluster.recreate();
    await cluster.sleep(5000);
    expect(lease.signal.reason).toMatchObject(changed);
  });

  it('calls that were waiting in the client are not sent', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const { kv, leases } = user.coordinator;
    const { lock, release } = await held(cluster, user);
    const lease = await cluster.settle(leases.grant());
    await cluster.recreate();
    cluster.kill('n1');
    await cluster.sleep(100);
    const options = { timeoutMs: 30_000 };
    const calls = Promise.allSettled([
      kv.put('a', 1, { ifLock: lock, ...options }),
      kv.put('a', 1, { ifRevision: 2, ...options }),
      kv.put('a', 1, { lease, ...options }),
      lease.renew(options),
      lease.revoke(options),
    ]);
    release();
    const closed = user.coordinator.close();
    await cluster.start('n1');
    expect(await cluster.settle(calls)).toMatchObject([
      { reason: failed },
      { reason: changed },
      { reason: { reason: 'lease-not-found' } },
      { reason: { code: 'KONTIKI_LEASE_LOST' } },
      { status: 'fulfilled' },
    ]);
    await cluster.settle(closed);
    expect(cluster.applied).toEqual([['revoke', []]]);
  });

  it.each([
    ['its own coordinator', (_: Cluster, user: User) => user, true],
    ['a new client', (cluster: Cluster) => cluster.user('b'), false],
    ['the new node', (cluster: Cluster) => cluster.user('n1'), false],
  ])('an old handle is refused by %s', async (_, userOf, knowsNumbers) => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const { lock } = await held(cluster, user);
    const lease = await cluster.settle(user.coordinator.leases.grant());
    await replace(cluster, user, async (other) => {
      await held(cluster, other);
      await cluster.settle(other.coordinator.leases.grant());
    });
    await follow(cluster, user);
    const { kv, leases } = userOf(cluster, user).coordinator;
    const bare = [{ name: lock.name, token: lock.token }, lease.id] as const;
    const play = async (): Promise<void> => {
      for (const [ifLock, reference] of [[{ ...lock }, lease] as const, ...(knowsNumbers ? [bare] : [])]) {
        await expect(kv.delete('a', { ifLock })).rejects.toMatchObject(failed);
        await expect(kv.put('a', 1, { lease: reference })).rejects.toMatchObject({
          reason: 'lease-not-found',
        });
        const fenced = {
          compare: [{ lock: ifLock }],
          success: [{ put: 'a', value: 1 }],
          failure: [{ get: 'a' }],
        };
        expect(await kv.transaction(fenced)).toEqual({
          revision: 1,
          succeeded: false,
          results: [{ count: 0, entries: [] }],
        });
        expect(await leases.get(reference)).toBeNull();
        expect(await leases.revoke(reference)).toEqual({ revision: 1, revoked: false });
      }
      // The same numbers work if they are the new cluster's.
      await kv.put('a', 1, { ifLock: bare[0], lease: bare[1], clusterId: cluster.leader.clusterId });
    };
    await cluster.settle(play());
  });

  it('its own old lease id and token stay foreign after it has seen them there', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const { kv, leases, locks } = user.coordinator;
    const { name, token, lease } = (await held(cluster, user)).lock;
    await replace(cluster, user, (other) => held(cluster, other));
    await follow(cluster, user);
    const play = async (): Promise<void> => {
      expect((await locks.query(name)).held).toMatchObject([{ token, lease }]);
      await expect(kv.put('a', 1, { ifLock: { name, token } })).rejects.toMatchObject(failed);
      expect(await leases.revoke(lease)).toMatchObject({ revoked: false });
      expect(await leases.get({ id: lease, clusterId: cluster.leader.clusterId })).not.toBeNull();
    };
    await cluster.settle(play());
  });

  it("a node that has no cluster yet does not take another cluster's lock for its own", async () => {
    const cluster = await Cluster.ready(['n1']);
    const { lock } = await held(cluster, cluster.user('n1'));
    const other = new Cluster(['m1', 'm2']);
    await other.start('m2');
    expect(other.node('m2')?.clusterId).toBeNull();
    const user = other.user('m2');
    const write = user.coordinator.kv.put('a', 1, { ifLock: lock, timeoutMs: 30_000 });
    write.catch(() => {});
    await other.start('m1');
    await expect(other.settle(write)).rejects.toMatchObject(failed);
    expect(user.proposed).toEqual([]);
  });

  it('revoking an old lease leaves the new one with its id alone', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const { leases } = user.coordinator;
    const former = await cluster.settle(leases.grant());
    await cluster.recreate();
    const lease = await cluster.settle(leases.grant());
    await cluster.settle(Promise.all([former.revoke(), former[Symbol.asyncDispose]()]));
    expect([lease.id, lease.signal.aborted]).toEqual([former.id, false]);
    expect(await cluster.settle(leases.get(lease))).not.toBeNull();
  });

  it("a waiter and a candidate queue again, and take no other request's grant", async () => {
    const cluster = await Cluster.ready(['n1']);
    let first = await held(cluster, cluster.user('n1'));
    const user = cluster.user('a', { ttlMs });
    const waiter = await cluster.hold(user);
    const leadership = user.coordinator.elections.campaign('job', 'a');
    await cluster.sleep(100);
    await replace(cluster, user, async (other) => {
      await cluster.settle(other.coordinator.leases.grant());
      first = await held(cluster, other);
    });
    await follow(cluster, user);
    await cluster.sleep(1000);
    expect(waiter.lock).toBeUndefined();
    first.release();
    await cluster.until(() => waiter.lock !== undefined);
    waiter.release();
    expect(await cluster.settle(leadership)).toMatchObject({ clusterId: cluster.leader.clusterId, token: 3 });
  });
});

describe('a client that has not found the new cluster yet', () => {
  async function lagging(mode: 'follow' | 'fail') {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs }, mode);
    const former = await cluster.settle(user.coordinator.leases.grant());
    const heal = cluster.isolate('a');
    await cluster.recreate();
    const { lock } = await held(cluster, cluster.user('n1', { ttlMs }));
    heal();
    expect(user.clusterId()).toBe(former.clusterId);
    return { cluster, user, former, lock, lease: { id: lock.lease, clusterId: lock.clusterId } };
  }
  const options = { timeoutMs: 30_000 };

  it("accepts that cluster's handles, and tells them from old ones", async () => {
    const { cluster, user, former, lock, lease } = await lagging('follow');
    const { kv, leases } = user.coordinator;
    const calls = Promise.allSettled([
      kv.put('a', 1, { ifLock: lock, ...options }),
      kv.put('a', 1, { ifLock: lock, lease: former, ...options }),
      leases.get(lease, options),
      leases.revoke(7, options),
    ]);
    expect(await cluster.settle(calls)).toMatchObject([
      { value: { revision: 2 } },
      { reason: { reason: 'lease-not-found' } },
      { value: { ttlMs } },
      // A number of unknown origin may be from either cluster.
      { reason: changed },
    ]);
  });

  it('and does not follow it does not claim that its lease is gone', async () => {
    const { cluster, user, lease } = await lagging('fail');
    await expect(cluster.settle(user.coordinator.leases.revoke(lease, options))).rejects.toMatchObject({
      code: 'KONTIKI_PROPOSAL_DROPPED',
      ...changed,
    });
  });
});

describe('a wrapper', () => {
  it('whose clusterId is a copy gets one lease from the new cluster, which a late answer does not end', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const { kv, leases } = user.coordinator;
    const former = await cluster.settle(leases.grant());
    user.clusterId = () => former.clusterId;
    const [resumed, resume] = gate();
    user.afterRead = resumed;
    const late = kv.get('a');
    user.afterRead = null;
    await cluster.sleep(100);
    await cluster.recreate();
    const lease = await cluster.settle(leases.grant());
    resume();
    await cluster.settle(late.then(() => lease.renew()));
    expect([lease.id, former.signal.reason]).toMatchObject([1, changed]);
  });

  it('that names another cluster after each grant does not cause endless grants', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('n1');
    let reads = 0;
    user.clusterId = () => `cluster ${reads++}`;
    await expect(cluster.settle(user.coordinator.leases.grant())).rejects.toMatchObject(changed);
    expect(user.proposed).toHaveLength(5);
  });

  it('is refused without a getter for clusterId', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { target } = cluster.user('a');
    const [propose, read, subscribe] = [target.propose, target.read, target.subscribe].map((one) =>
      one.bind(target),
    );
    const methods = { propose, read, subscribe };
    for (const wrapper of [methods, { ...methods, clusterId: null }, { ...methods, clusterId: 'copied' }])
      expect(() => new Coordinator(wrapper)).toThrow('Add `get clusterId()');
    // The getter of a client returns null until it has connected.
    const withGetter = Object.defineProperty({ ...methods }, 'clusterId', { get: () => null });
    for (const wrapper of [withGetter, new Proxy(target, { get: (to, name) => to[name] })])
      await new Coordinator(wrapper).close();
  });
});

describe('when another cluster has issued the same revision', () => {
  const fill = async (cluster: Cluster, { coordinator }: User): Promise<void> => {
    for (const key of 'abc') await cluster.settle(coordinator.kv.put(key, 0));
  };

  it('a condition, a page and a watch are refused until the revision has been read there', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    const { kv } = user.coordinator;
    await fill(cluster, cluster.user('n1'));
    const { entries, next, revision } = await cluster.settle(kv.range({ limit: 1 }));
    const { modRevision, createRevision } = entries[0] as Entry<unknown>;
    await replace(cluster, user, (other) => fill(cluster, other));
    await follow(cluster, user);
    const play = async (): Promise<void> => {
      await expect(kv.get('a', { revision })).rejects.toBeInstanceOf(Compacted);
      await expect(kv.watch({ fromRevision: revision + 1 }).ready()).rejects.toBeInstanceOf(Compacted);
      await expect(kv.put('a', 1, { ifRevision: modRevision })).rejects.toMatchObject(failed);
      expect(await kv.transaction({ compare: [{ key: 'a', createRevision }] })).toMatchObject({
        succeeded: false,
      });
      // This coordinator has never seen the revision of `b`, so it may come from the new cluster.
      await kv.put('b', 1, { ifRevision: 3 });
      expect(await kv.get('a')).toMatchObject({ modRevision });
      await kv.put('a', 1, { ifRevision: modRevision });
      const stored: RangeOptions = JSON.parse(JSON.stringify(next));
      await expect(cluster.user('n1').coordinator.kv.range(stored)).rejects.toBeInstanceOf(Compacted);
    };
    await cluster.settle(play());
  });

  it.each([
    ['a put', async ({ coordinator }: User) => void (await coordinator.kv.put('a', 0))],
    [
      'a transaction',
      ({ coordinator }: User) => coordinator.kv.transaction({ success: [{ put: 'a', value: 0 }] }),
    ],
    [
      'a watch',
      async ({ coordinator }: User, writer: User) => {
        await writer.coordinator.kv.put('a', 0);
        await coordinator.kv.watch({ fromRevision: 2 }).revisions().next();
      },
    ],
  ])('a revision that came from %s is refused too', async (_, learn) => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    await cluster.settle<unknown>(learn(user, cluster.user('n1')));
    await replace(cluster, user, (other) => fill(cluster, other));
    await follow(cluster, user);
    await expect(cluster.settle(user.coordinator.kv.delete('a', { ifRevision: 2 }))).rejects.toMatchObject(
      failed,
    );
  });

  it.each<[string, (coordinator: Coordinator) => Promise<number>]>([
    ['status', async (coordinator) => (await coordinator.status()).revision],
    ['jump', (coordinator) => coordinator.jump(1)],
    ['leases.revoke', async ({ leases }) => (await leases.revoke(7)).revision],
  ])('the revision that %s returns belongs to the cluster that last returned it', async (_, revisionOf) => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    const list = (revision: number) => cluster.settle(user.coordinator.kv.list({ revision }));
    await fill(cluster, cluster.user('n1'));
    const revision = await cluster.settle(revisionOf(user.coordinator));
    await replace(cluster, user, (other) => fill(cluster, other));
    await follow(cluster, user);
    await expect(list(revision)).rejects.toBeInstanceOf(Compacted);
    expect(await list(await cluster.settle(revisionOf(user.coordinator)))).toMatchObject({ revision });
  });

  it('a watch starts at or after a revision of the new cluster, but not at one of the former', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    const { kv } = user.coordinator;
    const watch = (fromRevision: number) => cluster.settle(kv.watch({ fromRevision }).ready());
    await fill(cluster, user);
    await fill(cluster, cluster.user('n1'));
    const former = await cluster.settle(kv.put('a', 0));
    await replace(cluster, user, ({ coordinator }) => cluster.settle(coordinator.kv.put('a', 0)));
    await follow(cluster, user);
    const { revision } = await cluster.settle(kv.put('a', 0));
    await watch(revision);
    await watch(revision + 1);
    await expect(watch(former.revision)).rejects.toBeInstanceOf(Compacted);
  });

  it('a watch or an observer that read the former cluster does not subscribe to the new one', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    const { kv, elections } = user.coordinator;
    await fill(cluster, user);
    const observer = elections.observe('boss');
    await cluster.settle(observer.next());
    const [resumed, resume] = gate();
    user.afterRead = resumed;
    const watch = collect(kv.watch({ initial: true }));
    await cluster.sleep(100);
    user.afterRead = null;
    await replace(cluster, user, (other) => fill(cluster, other));
    await follow(cluster, user);
    resume();
    expect(await cluster.settle(watch.ended)).toBeInstanceOf(ForeignCursor);
    await expect(cluster.settle(observer.next())).rejects.toBeInstanceOf(ForeignCursor);
  });
});

it("a coordinator's tokens keep growing through restores of one backup, and in an empty cluster", async () => {
  const cluster = await Cluster.ready(['n1']);
  const user = cluster.user('a');
  const tokens: number[] = [];
  const lockTwice = async (): Promise<void> => {
    for (const name of 'ab')
      await cluster.settle(user.coordinator.locks.request(name, ({ token }) => tokens.push(token)));
  };
  await lockTwice();
  const backup = await cluster.backup();
  for (const change of [
    () => cluster.restore(backup),
    () => cluster.restore(backup),
    () => cluster.recreate(),
  ]) {
    await change();
    await lockTwice();
  }
  expect(tokens).toEqual([1, 2, 1e12 + 3, 1e12 + 4, 2e12 + 6, 2e12 + 7, 3e12 + 9, 3e12 + 10]);
});

it('a new cluster jumps once, however many coordinators hold higher tokens', async () => {
  const cluster = await Cluster.ready(['n1']);
  const users = ['a', 'b', 'c'].map((name) => cluster.user(name));
  const tokenOf = ({ name, coordinator }: User) => coordinator.locks.request(name, ({ token }) => token);
  for (const user of users) {
    await cluster.settle(user.coordinator.jump(100));
    await cluster.settle(tokenOf(user));
  }
  await cluster.recreate();
  for (const user of users) await follow(cluster, user);
  const tokens = await cluster.settle(Promise.all(users.slice(0, 2).map(tokenOf)));
  tokens.push(await cluster.settle(tokenOf(users[2] as User)));
  expect(Math.min(...tokens)).toBeGreaterThan(303);
  expect(cluster.applied.filter(([name]) => name === 'jump')).toHaveLength(1);
});
