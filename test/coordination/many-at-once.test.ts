import { describe, expect, it } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { HeldLocks } from '../../src/coordination/held-locks.ts';
import { KEY_STREAM } from '../../src/coordination/protocol.ts';
import { Closed } from '../../src/index.ts';
import { Cluster, collect } from './cluster.ts';

/** More than two turns of paced steps. */
const MANY = 600;
const many = <Item>(make: (n: number) => Item): Item[] => Array.from({ length: MANY }, (_, n) => make(n));
const abortedIn = (signals: AbortSignal[]): number => signals.filter(({ aborted }) => aborted).length;

async function started(name = 'n1') {
  const cluster = await Cluster.ready(['n1']);
  const user = cluster.user(name);
  const grantMany = () => cluster.settle(Promise.all(many(() => user.coordinator.leases.grant())));
  return { cluster, user, coordinator: user.coordinator, grantMany };
}

it('a shared hold is not compared with the other shared holds', () => {
  const holds = new HeldLocks();
  let reads = 0;
  for (let token = 1; token <= MANY; token += 1) {
    const hold = { name: 'job', isShared: true };
    holds.add(Object.defineProperty(hold, 'token', { get: () => ++reads && token }) as never);
  }
  expect(reads).toBe(MANY);
});

describe('hundreds of leases', () => {
  it('end over several turns on close, show as ended at once, and are revoked after the last signal', async () => {
    const { cluster, user, coordinator, grantMany } = await started();
    const leases = await grantMany();
    // Asking a signal would abort it ahead of its turn.
    let events = 0;
    for (const { signal } of leases) signal.addEventListener('abort', () => (events += 1));
    const abortedAtRevocation: number[] = [];
    user.intercept = ([name], send) => {
      if (name === 'revoke') abortedAtRevocation.push(events);
      return send();
    };
    const closing = coordinator.close();
    expect(events).toBeLessThan(MANY / 2);
    expect(leases.at(-1)?.signal.reason).toMatchObject({ reason: 'closed' });
    expect(leases.at(-2)?.remainingMs).toBe(0);
    await cluster.settle(closing);
    expect(abortedAtRevocation).toEqual([MANY]);
    expect((await cluster.settle(cluster.user('other').coordinator.status())).leases).toBe(0);
  });

  it('are all aborted in the turn that finds a new cluster, and leave its leases with the same ids alone', async () => {
    const { cluster, coordinator, grantMany } = await started('a');
    const [unread, ...leases] = await grantMany();
    const signals = leases.map(({ signal }) => signal);
    let abortedTogether = 0;
    signals[0]?.addEventListener('abort', () => queueMicrotask(() => (abortedTogether = abortedIn(signals))));
    await cluster.recreate();
    const later = await grantMany();
    expect(abortedTogether).toBe(MANY - 1);
    expect(unread?.signal.reason).toMatchObject({ reason: 'cluster-changed' });
    await cluster.sleep(4000);
    expect(abortedIn(later.map(({ signal }) => signal))).toBe(0);
    expect((await cluster.settle(coordinator.status())).leases).toBe(MANY);
  });
});

describe('hundreds of waiters', () => {
  it('start their callbacks in order, and none starts after close', async () => {
    const { cluster, user, coordinator } = await started();
    const holding = await cluster.hold(user);
    const run: number[] = [];
    const requests = many((n) =>
      coordinator.locks
        .request('job', { mode: 'shared' }, () => {
          if (run.push(n) === 400) void coordinator.close();
        })
        .catch((error) => error.reason),
    );
    await cluster.sleep(500);
    holding.release();
    const outcomes = await cluster.settle(Promise.all(requests));
    expect(run).toEqual(many((n) => n).slice(0, 400));
    expect(outcomes.slice(400)).toEqual(Array(MANY - 400).fill('closed'));
  });
});

describe('hundreds of watches and subscriptions', () => {
  it('watches end without an error if the node is closed right after the coordinator', async () => {
    const { cluster, coordinator } = await started();
    const watches = many(() => collect(coordinator.kv.watch({ key: 'key' })));
    const observer = collect(coordinator.elections.observe('job'));
    await cluster.sleep(100);
    await cluster.settle(Promise.all([coordinator.close(), cluster.leader.close()]));
    const errors = await cluster.settle(Promise.all([observer, ...watches].map(({ ended }) => ended)));
    expect(new Set(errors)).toEqual(new Set([null]));
  });

  it.each(['node', 'client'])(
    'subscriptions fail over several turns before their %s has closed',
    async (kind) => {
      const { cluster } = await started();
      const platform = cluster.clientPlatform('c');
      const owner =
        kind === 'node'
          ? cluster.leader
          : connect({ members: cluster.members, group: 'coordination', platform });
      const errors: unknown[] = [];
      let failedTogether = 0;
      for (const subscription of many(() => owner.subscribe(KEY_STREAM))) {
        subscription.next().catch((error) => {
          if (errors.push(error) === 1) queueMicrotask(() => (failedTogether = errors.length));
        });
      }
      await cluster.sleep(100);
      expect(await cluster.settle(owner.close().then(() => errors.length))).toBe(MANY);
      expect(failedTogether).toBeLessThan(MANY / 2);
      expect(errors.every((error) => error instanceof Closed)).toBe(true);
    },
  );

  it("a client's watches continue after a leader change", async () => {
    const cluster = await Cluster.ready();
    const { coordinator } = cluster.user('a');
    const watches = many(() => collect(coordinator.kv.watch({ key: 'key' })));
    await cluster.sleep(500);
    cluster.kill(cluster.leader.id);
    await cluster.sleep(3000);
    await cluster.settle(coordinator.kv.put('key', 1));
    await cluster.sleep(1000);
    expect(new Set(watches.map(({ items }) => items.length))).toEqual(new Set([1]));
  });
});
