import { cell, defineStateMachine } from 'kontiki';
import { expect, it } from 'vitest';
import { withBusyCluster } from './busy-cluster.ts';
import { eventsOf, expectAgreement, shop } from './shop.ts';

function define(spend, clock) {
  const work = (db, ms) => {
    spend(Number(ms));
    return db.total.set(db.total.get() + 1);
  };
  const remind = (db, id, { timers }) => {
    spend(5);
    timers.set('remind', id, 300);
    db.items.put({ id, setAt: clock.now() });
  };
  const reminded = (db, id) => db.items.put({ id, afterMs: clock.now() - db.items.get(id).setAt });
  return shop({ commands: { work, remind }, timers: { work, remind: reminded } });
}

const range = (length) => Array.from({ length }, (_, at) => at);

it('a handler is reported above a quarter of the shortest election timeout, and not below', () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const slow = eventsOf(cluster, 'handler-slow');
    await Promise.all(range(5).map(() => bind(cluster.leader).work(120)));
    expect(slow).toEqual([]);
    await bind(cluster.leader).work(130);
    expect(slow).toMatchObject([{ handler: 'work', rowsRead: 1, rowsWritten: 1 }]);
  }));

it('a timer of 1.1 s completes on five members', () =>
  withBusyCluster({ define, size: 5 }, async (cluster, bind) => {
    eventsOf(cluster, 'handler-slow');
    await bind(cluster.leader).later(['work', '1100', 100]);
    await cluster.sleep(50);
    await cluster.until(() => cluster.nodes.every((node) => node.status().timers.pending === 0));
    expect(await bind(cluster.leader).total()).toBe(1);
  }));

it.each(['writes', 'commands'])(
  "with '%s', a query of 1.5 s deposes each leader at most once",
  (replicate) => {
    const define = (spend) =>
      defineStateMachine({
        replicate,
        tables: { total: cell(0) },
        commands: {},
        queries: { slow: () => spend(1500) ?? 1 },
      });
    return withBusyCluster({ define }, async (cluster, bind) => {
      eventsOf(cluster, 'handler-slow');
      const terms = new Set();
      for (let run = 0; run < 10; run += 1) {
        await cluster.until(() => cluster.nodes.some((node) => node.status().role === 'leader'));
        terms.add(cluster.leader.status().term);
        await bind(cluster.leader)
          .slow()
          .catch(() => {});
        await cluster.sleep(3000);
      }
      expect(terms.size).toBeLessThanOrEqual(1 + cluster.nodes.length);
    });
  },
);

it("a follower at a round trip of 20 ms gets most of the leader's time, in call order", () =>
  withBusyCluster({ define, latencyMs: 10 }, async (cluster, bind) => {
    await bind(cluster.follower).work(0);
    const beganAt = cluster.clock.now();
    const results = await Promise.all(range(600).map(() => bind(cluster.follower).work(5)));
    expect(results).toEqual(range(600).map((at) => at + 2));
    expect(3000 / (cluster.clock.now() - beganAt)).toBeGreaterThan(0.8);
  }));

it("a hand-over in the middle of a follower's batch runs each call once", () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const [caller, successor] = cluster.followers;
    await bind(caller).work(0);
    const calls = Promise.all(range(100).map(() => bind(caller).work(5)));
    await cluster.sleep(60);
    await cluster.leader.transferLeadership(successor.id);
    expect(await calls).toEqual(range(100).map((at) => at + 2));
    await expectAgreement(cluster);
  }));

it('a timer that is set late in a long batch is neither early nor much too late', () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    await Promise.all(range(200).map((at) => bind(cluster.follower).remind(`${at}`)));
    await cluster.sleep(1000);
    const delays = (await bind(cluster.leader).items()).map(({ afterMs }) => afterMs);
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(300);
    expect(Math.max(...delays)).toBeLessThan(600);
  }));

it('at twice the capacity, every member is served, and little work is wasted', () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const succeeded = [0, 0, 0];
    const call = (at) =>
      bind(cluster.nodes[at])
        .work(5, { timeoutMs: 2000 })
        .then(() => (succeeded[at] += 1));
    await Promise.allSettled(range(4800).map((at) => cluster.sleep(2.5 * at).then(() => call(at % 3))));
    await cluster.settle();
    expect(Math.min(...succeeded)).toBeGreaterThan(600);
    expect(succeeded[0] + succeeded[1] + succeeded[2]).toBeGreaterThan(
      0.9 * (await bind(cluster.leader).total()),
    );
  }));

it("a backlog of high priority does not starve the leader's other calls", () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const api = bind(cluster.leader);
    const urgent = Promise.all(range(200).map(() => api.work(5, { priority: 'high' })));
    expect(await api.work(5)).toBeLessThan(10);
    await urgent;
  }));

it('one long pause delays a failover for a minute, even if shorter ones follow', () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const { leader } = cluster;
    await Promise.allSettled([bind(leader).work(20_000)]);
    await cluster.settle();
    if (cluster.leader !== leader) await cluster.leader.transferLeadership(leader.id);
    for (const _ of [1, 2])
      await bind(leader)
        .work(260)
        .then(() => cluster.sleep(35_000));
    cluster.isolate(leader.id);
    await cluster.sleep(8000);
    expect(cluster.leader).not.toBe(leader);
  }));

it.each(['commands', 'writes'])(
  'a slow query is named, for a call and a watch, with replicated %s',
  (replicate) => {
    const define = (spend) =>
      defineStateMachine({
        replicate,
        tables: { total: cell(0) },
        commands: {},
        queries: { search: (db, ms) => [spend(ms), db.total.get()] },
      });
    return withBusyCluster({ define }, async (cluster, bind) => {
      const slow = eventsOf(cluster, 'handler-slow');
      const { search } = bind(cluster.follower);
      await search(120);
      await search(130);
      await search(140);
      await cluster.sleep(1000);
      await search.watch(150).next();
      // One slow run among quick ones can be a pause of the process.
      await cluster.sleep(61_000);
      for (const ms of [1, 160, 1, 170]) await search(ms);
      await cluster.sleep(200);
      expect(
        slow.map(
          ({ message }) =>
            /the query search blocked this replica for (\d+) ms, and read 1 rows/.exec(message)?.[1],
        ),
      ).toEqual(['130', '150', '170']);
    });
  },
);
