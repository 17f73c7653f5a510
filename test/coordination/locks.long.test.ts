import { describe, expect, it } from 'vitest';
import { LeaseLost } from '../../src/coordination/index.ts';
import { Closed, OutcomeUnknown } from '../../src/index.ts';
import { Cluster, collect, type Holding } from './cluster.ts';

const granted = async (cluster: Cluster, holding: Holding): Promise<number> => {
  await cluster.until(() => holding.lock !== undefined);
  return holding.grantedAt as number;
};

describe('a lock', () => {
  it('passes between clients and members in the order of their requests, with growing tokens', async () => {
    const cluster = await Cluster.ready();
    const users = ['a', cluster.follower.id, cluster.leader.id, 'b'].map((name) => cluster.user(name));
    const queue = [];
    for (const user of users) queue.push(await cluster.hold(user));
    const { locks } = cluster.user('c').coordinator;
    expect(await cluster.settle(locks.request('job', { ifAvailable: true }, (lock) => lock))).toBeNull();
    expect((await cluster.settle(locks.query('job'))).pending).toHaveLength(3);
    await cluster.sleep(4000);
    for (const [at, holding] of queue.entries()) {
      await granted(cluster, holding);
      expect(queue.map(({ lock }) => lock?.token ?? 0)).toEqual(
        [1, 2, 3, 4].map((n) => (n <= at + 1 ? n : 0)),
      );
      expect(holding.abortedAt).toBeUndefined();
      holding.release();
      expect(await cluster.settle(holding.ended)).toBeNull();
    }
    const names = users[1]?.proposed.map(([name]) => name).filter((name) => name !== 'renew');
    expect(names).toEqual(['grant', 'request', 'release']);
    await expect(
      cluster.settle(locks.request('job', () => Promise.reject(new Error('failed')))),
    ).rejects.toThrow('failed');
    await cluster.sleep(3100);
    expect(await cluster.settle(users[0]?.coordinator.status() as Promise<object>)).toMatchObject({
      leases: 0,
      lockRequests: 0,
    });
  });

  it('aborts a disconnected holder before the next one starts, even at the greatest clock drift', async () => {
    const cluster = await Cluster.ready();
    const holder = cluster.user('a');
    holder.clock.setRate(950);
    for (const id of cluster.ids) cluster.world.machine(id).clock.setRate(1050);
    // The holder counts from when it sent a renewal, so the delay of the answer must not extend its deadline.
    holder.intercept = async ([name], send) => {
      const result = await send();
      if (name === 'renew') await cluster.world.simulation.sleep(500_000);
      return result;
    };
    const first = await cluster.hold(holder);
    const second = await cluster.hold(cluster.user('b'));
    await cluster.sleep(1600);
    cluster.isolate('a');
    expect(await granted(cluster, second)).toBeGreaterThan(first.abortedAt as number);
    expect(first.lock?.signal.reason).toMatchObject({ code: 'KONTIKI_LEASE_LOST', reason: 'not-renewed' });
  });

  it('refuses the writes of a holder that was paused past its lease', async () => {
    const cluster = await Cluster.ready(['n1']);
    const [a, b] = [cluster.user('a'), cluster.user('b')];
    const first = await cluster.hold(a);
    const second = await cluster.hold(b);
    const resume = a.process.holdPaused();
    await granted(cluster, second);
    resume();
    const late = a.coordinator.kv.put('report', 'stale', { ifLock: first.lock });
    await expect(cluster.settle(late)).rejects.toMatchObject({ reason: 'condition-failed' });
    await cluster.settle(b.coordinator.kv.put('report', 'current', { ifLock: second.lock }));
    expect(first.lock?.signal.reason).toBeInstanceOf(LeaseLost);
  });

  it('passes on within the time to live plus a second when the leader dies with the holder', async () => {
    const cluster = await Cluster.ready();
    const holder = cluster.user('a');
    await cluster.hold(holder);
    const second = await cluster.hold(cluster.user('b'));
    const killedAt = cluster.nowMs;
    holder.process.kill();
    cluster.kill(cluster.leader.id);
    expect((await granted(cluster, second)) - killedAt).toBeLessThan(4000);
  });

  it('of a dead holder expires on time through repeated elections', async () => {
    const cluster = await Cluster.ready();
    const holder = cluster.user('a');
    const first = await cluster.hold(holder);
    const second = await cluster.hold(cluster.user('b'));
    holder.process.kill();
    for (let election = 0; election < 12; election += 1) {
      await cluster.settle(cluster.leader.transferLeadership());
      await cluster.sleep(300);
    }
    const waitedMs = (second.grantedAt as number) - (first.grantedAt as number);
    expect(waitedMs).toBeGreaterThan(2990);
    expect(waitedMs).toBeLessThan(3100);
  });

  it('survives a stalled former leader, which neither expires it nor renews the lease of its own user', async () => {
    const cluster = await Cluster.ready();
    const former = cluster.leader;
    const stranded = await cluster.settle(cluster.user(former.id).coordinator.leases.grant());
    const holding = await cluster.hold(cluster.user(cluster.follower.id));
    const heal = cluster.isolate(former.id);
    await cluster.sleep(2750);
    expect(stranded.signal.aborted).toBe(true);
    const resume = cluster.world.machine(former.id).pause();
    await cluster.sleep(4000);
    heal();
    resume();
    await cluster.sleep(1500);
    expect(holding.abortedAt).toBeUndefined();
    expect((await cluster.settle(cluster.user('a').coordinator.locks.query('job'))).held).toHaveLength(1);
  });

  it('rejects a waiter whose own lease was lost, and does not run it on a grant that arrives late', async () => {
    const cluster = await Cluster.ready(['n1']);
    const first = await cluster.hold(cluster.user('a'));
    const b = cluster.user('b');
    const cutOff = await cluster.hold(b, { lease: await cluster.settle(b.coordinator.leases.grant()) });
    cluster.isolate('b');
    expect(await cluster.settle(cutOff.ended)).toMatchObject({ reason: 'not-renewed' });
    first.release();
    await cluster.sleep(500);

    // After a pause, an answer can be handled before the overdue timer. A clock that only moves `now` shows that.
    const real = cluster.world.machine('c').clock.forProcess(cluster.user('c').process);
    let skippedMs = 0;
    const late = cluster.user('d', { platform: { clock: { ...real, now: () => real.now() + skippedMs } } });
    late.intercept = async ([name], send) => {
      const result = await send();
      if (name === 'request') skippedMs = 3000;
      return result;
    };
    const holding = await cluster.hold(late, {
      lease: await cluster.settle(late.coordinator.leases.grant()),
    });
    expect(holding.lock).toBeUndefined();
    expect(await cluster.settle(holding.ended)).toBeInstanceOf(LeaseLost);
  });

  it.each(['client', 'n1'])(
    'and a campaign from %s wait through an outage that outlasts leases and timeouts',
    async (name) => {
      const cluster = await Cluster.ready();
      const first = await cluster.hold(cluster.user('first'));
      const user = cluster.user(name);
      const before = await cluster.hold(user);
      const heal = cluster.isolate(name);
      const campaign = user.coordinator.elections.campaign('boss', name, { ttlMs: 4000 });
      const during = await cluster.hold(user, { ttlMs: 5000 });
      await cluster.sleep(25_000);
      heal();
      await cluster.settle(campaign);
      first.release();
      const waiting = new Set([before, during]);
      while (waiting.size > 0) {
        await cluster.until(() => [...waiting].some(({ lock }) => lock !== undefined));
        for (const holding of waiting)
          if (holding.lock !== undefined && waiting.delete(holding)) holding.release();
      }
      expect(await cluster.settle(Promise.all([before.ended, during.ended]))).toEqual([null, null]);
    },
  );

  it('stops waiting for an outage at an abort, a close or with ifAvailable, and never runs a callback twice', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('client');
    const { locks } = user.coordinator;
    let runs = 0;
    const running = locks.request('other', ({ signal }) => {
      runs += 1;
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    });
    await cluster.until(() => runs === 1);
    cluster.isolate('client');
    await expect(cluster.settle(running)).rejects.toBeInstanceOf(LeaseLost);
    const trying = locks.request('job', { ifAvailable: true }, () => {});
    await expect(cluster.settle(trying)).rejects.toMatchObject({ reason: 'timed-out' });

    const abort = new AbortController();
    const [aborted, closed] = [await cluster.hold(user, { signal: abort.signal }), await cluster.hold(user)];
    await cluster.sleep(25_000);
    abort.abort('enough');
    expect(await aborted.ended).toBe('enough');
    await cluster.settle(user.coordinator.close());
    expect(await cluster.settle(closed.ended)).toBeInstanceOf(Closed);
  });

  it('is not left behind by an aborted request, whether its acquire is applied before or after the release', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    for (const isApplied of [true, false]) {
      let sendLate = (): Promise<unknown> => Promise.resolve();
      user.intercept = (command, send) => {
        if (command[0] !== 'request') return send();
        if (isApplied) send();
        else sendLate = send;
        return new Promise(() => {});
      };
      const controller = new AbortController();
      const holding = await cluster.hold(user, { signal: controller.signal });
      controller.abort('enough');
      expect(await cluster.settle(holding.ended)).toBe('enough');
      await cluster.sleep(50);
      await cluster.settle(sendLate());
      expect(await cluster.settle(user.coordinator.status())).toMatchObject({ leases: 1, lockRequests: 0 });
    }
  });

  it('repeats an acquire and a release whose outcome is unknown, and a duplicate does not take the lock again', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    const lost = new Map<string, () => Promise<unknown>>();
    user.intercept = async ([name], send) => {
      if (lost.has(name)) return send();
      lost.set(name, send);
      throw new OutcomeUnknown('lost', { reason: 'leader-lost' });
    };
    expect(await cluster.settle(user.coordinator.locks.request('job', ({ token }) => token))).toBe(1);
    expect([...lost.keys()]).toEqual(['grant', 'request', 'release']);
    await cluster.settle(lost.get('request')?.() as Promise<unknown>);
    expect(await cluster.settle(user.coordinator.locks.query('job'))).toEqual({ held: [], pending: [] });
  });

  it('is kept by a closing coordinator until its callback has returned', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('n1');
    const timers = user.clock.timersOf(user.process);
    const first = await cluster.hold(user);
    const waiting = await cluster.hold(user);
    const next = await cluster.hold(cluster.user('b'));
    const closing = user.coordinator.close();
    await cluster.sleep(500);
    expect([first.lock?.signal.reason.reason, next.lock]).toEqual(['closed', undefined]);
    expect(await waiting.ended).toMatchObject({ reason: 'closed' });
    first.release();
    await cluster.settle(closing);
    await cluster.sleep(100);
    expect(next.lock?.token).toBe(2);
    expect(user.clock.timersOf(user.process)).toBe(timers);
    await expect(user.coordinator.locks.request('job', () => {})).rejects.toThrow(
      'the coordinator is closed',
    );
  });

  it('delays `close` until its callback has returned, also under a lease without keepAlive', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('n1');
    const lease = await cluster.settle(user.coordinator.leases.grant({ keepAlive: false }));
    const holding = await cluster.hold(user, { lease });
    const closedAt = user.coordinator.close().then(() => cluster.nowMs);
    await cluster.sleep(500);
    const releasedAt = cluster.nowMs;
    holding.release();
    expect(await cluster.settle(closedAt)).toBeGreaterThanOrEqual(releasedAt);
  });
});

describe('leases', () => {
  it('are renewed together, and one without keepAlive expires with its keys', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('n1');
    const { leases, kv } = user.coordinator;
    const kept = await cluster.settle(Promise.all(Array.from({ length: 20 }, () => leases.grant())));
    const lease = await cluster.settle(leases.grant({ keepAlive: false }));
    await cluster.settle(kv.put('key', 1, { lease }));
    await cluster.sleep(2000);
    await cluster.settle(lease.renew());
    await cluster.sleep(2500);
    expect(await cluster.settle(leases.get(lease))).toEqual({ ttlMs: 3000, keys: ['key'] });
    expect(lease.signal.aborted).toBe(false);
    await cluster.sleep(600);
    expect([lease.signal.aborted, await cluster.settle(kv.get('key'))]).toEqual([true, null]);
    expect(kept.filter(({ signal }) => signal.aborted)).toEqual([]);
    expect(user.proposed.filter(([name]) => name === 'renew')).toHaveLength(5 + 1);
  });

  it('tell their holder at the next renewal that another process revoked them', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { lock } = await cluster.hold(cluster.user('a'));
    const { leases } = cluster.user('b').coordinator;
    expect(await cluster.settle(leases.revoke(lock?.lease as number))).toEqual({
      revision: 1,
      revoked: true,
    });
    await cluster.sleep(1000);
    expect(lock?.signal.reason).toMatchObject({ reason: 'not-found' });
  });
});

it('an observer sees each leader of an election, through a resignation and a crash', async () => {
  const cluster = await Cluster.ready(['n1']);
  const [a, b, observer] = [cluster.user('a'), cluster.user('b'), cluster.user('c').coordinator];
  const seen = collect(observer.elections.observe('boss'));
  await cluster.sleep(100);
  const first = await cluster.settle(a.coordinator.elections.campaign('boss', { url: 'a' }));
  const second = b.coordinator.elections.campaign('boss', 'b');
  await cluster.sleep(100);
  expect(await cluster.settle(observer.elections.leader('boss'))).toEqual({ value: { url: 'a' }, token: 1 });
  await cluster.settle(first.resign());
  expect([first.signal.aborted, (await cluster.settle(second)).token]).toEqual([true, 2]);
  b.process.kill();
  await cluster.sleep(3100);
  await cluster.settle(observer.close());
  expect(await cluster.settle(seen.ended)).toBeNull();
  expect(seen.items).toEqual([null, { value: { url: 'a' }, token: 1 }, { value: 'b', token: 2 }, null]);
});
