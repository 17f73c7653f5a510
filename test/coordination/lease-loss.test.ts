import { describe, expect, it } from 'vitest';
import type { Coordinator, Lock } from '../../src/coordination/index.ts';
import { sleep } from '../../src/platform/timer.ts';
import { gate } from '../support/waiting.ts';
import { Cluster, collect } from './cluster.ts';

/** No renewal is due during a test, so only the call can show the loss. */
const ttlMs = 60_000;

type Call = (coordinator: Coordinator, lock: Lock) => Promise<unknown>;

const calls: Record<string, Call> = {
  'a put with its lease': ({ kv }, { lease }) => kv.put('a', 1, { lease }),
  'a transaction with several leases': async ({ kv, leases }, { lease }) =>
    kv.transaction({
      success: [
        { put: 'a', value: 1, lease: await leases.grant() },
        { put: 'b', value: 1, lease },
      ],
    }),
  ifLock: ({ kv }, ifLock) => kv.delete('a', { ifLock }),
  'one of two conditions, and the read that follows': async ({ kv }, ifLock) => {
    await kv.put('a', 1, { ifLock, ifRevision: 99 }).catch(() => {});
    await kv.get('a');
  },
  'leases.get': ({ leases }, { lease }) => leases.get(lease),
  'locks.query': ({ locks }) => locks.query('job'),
  'locks.list': async ({ locks }) => [await locks.list({ prefix: 'other' }), await locks.list()],
  'elections.leader': ({ elections }) => elections.leader('job'),
  'a grant under another lease': ({ locks }) =>
    locks.request('job', { ttlMs: 1000, ifAvailable: true }, () => {}),
};

describe('a holder learns that its lease was revoked', () => {
  it.each(Object.entries(calls))('from %s, which shows no loss before', async (_, call) => {
    const cluster = await Cluster.ready(['n1']);
    const { coordinator } = cluster.user('a', { ttlMs });
    const lease = await cluster.settle(coordinator.leases.grant());
    const leadership = await cluster.settle(coordinator.elections.campaign('job', 'a', { lease }));
    const lock: Lock = { ...leadership, mode: 'exclusive', lease: lease.id };
    await cluster.settle(call(coordinator, lock));
    expect(lock.signal.aborted).toBe(false);
    await cluster.settle(cluster.user('n1').coordinator.leases.revoke(lease.id));
    await cluster.settle(call(coordinator, lock).catch(() => {}));
    expect([lock.signal.reason, lease.remainingMs]).toMatchObject([{ reason: 'not-found' }, 0]);
  });

  it('from its observer, but not from one that lags or from an answer that precedes its grant', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs });
    const { elections, locks } = user.coordinator;
    const lagging = elections.observe('job');
    await cluster.settle(lagging.next());
    await cluster.settle(elections.campaign('job', 'a').then(({ resign }) => resign()));
    const [resumed, resume] = gate();
    user.afterRead = resumed;
    const early = Promise.all([locks.query('job'), locks.list(), elections.leader('job')]);
    user.afterRead = null;
    await cluster.sleep(100);
    const { signal } = await cluster.settle(elections.campaign('job', 'a'));
    resume();
    collect(lagging);
    await cluster.settle(early);
    await cluster.sleep(100);
    expect(signal.aborted).toBe(false);
    await cluster.settle(cluster.user('n1').coordinator.leases.revoke(1));
    await cluster.sleep(100);
    expect(signal.reason).toMatchObject({ reason: 'not-found' });
  });
});

describe('a new lease of 3 s', () => {
  async function userWithDelay(delayMs: number, clockDriftMaxRatio = 0.1) {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('n1', { ttlMs: 3000, clockDriftMaxRatio });
    await cluster.settle(user.coordinator.kv.put('ready', 1));
    const clock = user.clock.forProcess(user.process);
    user.intercept = (_command, send) => send().finally(() => sleep(clock, delayMs));
    return { cluster, user, leases: user.coordinator.leases };
  }

  it.each([
    [800, 0.1],
    [1100, 0.1],
    [450, 0.25],
  ])('is kept alive if every answer takes %i ms, with a drift bound of %f', async (delayMs, drift) => {
    const { cluster, leases } = await userWithDelay(delayMs, drift);
    const { signal } = await cluster.settle(leases.grant());
    await cluster.sleep(5000);
    expect(signal.reason).toBeUndefined();
  });

  it('is kept alive if its slow grant has just missed the renewal of another lease', async () => {
    const { cluster, leases } = await userWithDelay(800);
    await cluster.settle(leases.grant());
    await cluster.sleep(250);
    const { signal } = await cluster.settle(leases.grant());
    await cluster.sleep(5000);
    expect(signal.reason).toBeUndefined();
  });

  it.each([
    [400, true],
    [800, false],
  ])('is not renewed early after a grant of %i ms with keepAlive: %s', async (delayMs, keepAlive) => {
    const { cluster, user, leases } = await userWithDelay(delayMs);
    await cluster.settle(leases.grant({ keepAlive }));
    await cluster.sleep(900);
    expect(user.proposed.map(([name]) => name)).not.toContain('renew');
  });
});

describe('after a suspension that stopped the monotonic clock', () => {
  async function suspend(forMs: number) {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs: 9000 });
    const holding = await cluster.hold(user);
    const next = await cluster.hold(cluster.user('b'));
    const resume = user.clock.suspend();
    await cluster.sleep(forMs);
    resume();
    return { cluster, holding, next };
  }

  it('a holder whose lease has expired is told within 100 ms, without any message', async () => {
    const { cluster, holding, next } = await suspend(10_000);
    cluster.isolate('a');
    await cluster.sleep(100);
    const message = expect.stringMatching(/was suspended .* by 10000 ms/);
    expect([holding.lock?.signal.reason, next.lock]).toMatchObject([
      { reason: 'not-renewed', message },
      { token: 2 },
    ]);
  });

  it('a holder that is cut off still gives up before the next one starts', async () => {
    const { cluster, holding, next } = await suspend(2000);
    cluster.isolate('a');
    await cluster.until(() => next.lock !== undefined);
    expect(holding.abortedAt).toBeLessThan(next.grantedAt as number);
  });

  it('a lease that has time left is renewed at once', async () => {
    const { cluster, holding } = await suspend(7000);
    await cluster.sleep(5000);
    expect(holding.abortedAt).toBeUndefined();
  });
});

describe('a wall clock that steps back', () => {
  async function stepBack(forMs: number) {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a', { ttlMs: 9000 });
    const holding = await cluster.hold(user);
    user.clock.jumpWall(-30_000_000);
    await cluster.sleep(forMs);
    return { cluster, clock: user.clock, holding };
  }

  it('and is corrected ends no lock', async () => {
    const { cluster, clock, holding } = await stepBack(300);
    clock.jumpWall(30_000_000);
    await cluster.sleep(10_000);
    expect(holding.abortedAt).toBeUndefined();
  });

  it('hides no suspension after the next renewal', async () => {
    const { cluster, clock, holding } = await stepBack(3100);
    cluster.isolate('a');
    const resume = clock.suspend();
    await cluster.sleep(10_000);
    resume();
    await cluster.sleep(100);
    expect(holding.lock?.signal.reason).toMatchObject({ reason: 'not-renewed' });
  });
});
