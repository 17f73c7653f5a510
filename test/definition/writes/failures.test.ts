import { CommandRefused, table, unique } from 'kontiki';
import { connect } from 'kontiki/client';
import { describe, expect, it } from 'vitest';
import { deploy, withCluster } from '../cluster.ts';
import { bug, eventsOf, expectAgreement, failure, shop } from './shop.ts';

const keyed = { idempotencyKey: 'key' };

describe('a command', () => {
  const buggy = shop({
    commands: {
      pay(db, _, { timers, emit }) {
        db.items.clear();
        db.total.set(emit('news', 'paid'));
        timers.set('bump', '', 0);
        bug();
      },
    },
  });
  const fixed = shop({ commands: { pay: (db) => db.total.set(db.total.get() + 5) } });

  it('that throws is undone and reported, and its key works after the fix', () =>
    withCluster(buggy, async (cluster) => {
      const failed = eventsOf(cluster, 'handler-failed');
      const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
      const api = buggy.bind(await client);
      await api.put({ id: 1 });
      for (const caller of [api, buggy.bind(cluster.leader), buggy.bind(cluster.follower)])
        await expect(caller.pay(null, keyed)).rejects.toMatchObject(failure('handler-failed'));
      await cluster.sleep(100);
      expect([await api.add(0), await api.announce('first'), await api.remove(1)]).toEqual([0, 1, true]);
      expect(failed).toMatchObject([
        { handler: 'pay', error: { cause: { stack: expect.stringContaining('shop.ts') } } },
      ]);
      expect(cluster.leader.metrics().raft_handler_failures_total).toEqual([
        { labels: { handler: 'pay' }, value: 3 },
      ]);

      await deploy(cluster, fixed);
      expect([await api.pay(null, keyed), await api.pay(null, keyed)]).toEqual([5, 5]);
      await (await client).close();
    }));

  it('that the leader lacks fails, unless its key has a record', () =>
    withCluster(fixed, async (cluster) => {
      await fixed.bind(cluster.leader).pay(null, keyed);
      await deploy(cluster, shop());
      const api = fixed.bind(cluster.follower);
      expect(await api.pay(null, keyed)).toBe(5);
      await expect(api.pay()).rejects.toMatchObject(failure('unknown-command'));
    }));

  it('that refuses stays a refusal, whatever its reason, and uses up its key', () =>
    withCluster(shop(), async (cluster) => {
      const details = { reason: 'handler-failed' };
      const refuse = () => shop().bind(cluster.leader).refuse(details, keyed);
      await expect(refuse()).rejects.toMatchObject({ name: 'CommandRefused', details });
      expect(await shop().bind(cluster.leader).announce('first')).toBe(1);
      await deploy(cluster, shop({ commands: { refuse: () => 'accepted' } }));
      await expect(refuse()).rejects.toMatchObject({ name: 'CommandRefused', details });
    }));

  it('may write up to commandBytesMax, and a row that it rewrites counts once', () => {
    const fill = (db, ids) => {
      for (const [at, id] of ids.entries()) db.items.put({ id, at, text: 'x'.repeat(10_000) });
      return db.items.size;
    };
    const definition = shop({ commands: { fill } });
    return withCluster(definition, async (cluster) => {
      cluster.options.commandBytesMax = 35_000;
      await deploy(cluster, definition);
      const failed = eventsOf(cluster, 'handler-failed');
      const api = definition.bind(cluster.leader);
      await expect(api.fill([4, 5, 6, 7], keyed)).rejects.toMatchObject(failure('handler-failed'));
      expect(failed[0].error.message).toContain('commandBytesMax (35000)');
      expect(await api.fill([1, 2, 3, 1, 2, 3], keyed)).toBe(3);
      expect((await api.items()).map(({ at }) => at)).toEqual([3, 4, 5]);
    });
  });

  it('fails if an index throws for its row, even if it catches that', () => {
    const put = (db, item) => {
      try {
        db.items.put(item);
      } catch {}
    };
    const definition = shop({
      tables: { items: table((item) => item.id, { broken: bug }) },
      commands: { put },
    });
    return withCluster(definition, async (cluster) => {
      eventsOf(cluster, 'handler-failed');
      const api = definition.bind(cluster.leader);
      await expect(api.put({ id: 1 })).rejects.toMatchObject(failure('handler-failed'));
      expect(await api.remove(1)).toBe(false);
    });
  });

  it('that has the form of an entry is refused, and writes nothing', () =>
    withCluster(shop(), async (cluster) => {
      await shop().bind(cluster.leader).add(1);
      const clearsTotal = [2, 'add', 0, [1, 0], Buffer.from('\x05total\x00\x00'), []];
      for (const command of [clearsTotal, null, [1, '#expiry', 0]])
        await expect(cluster.follower.propose(command)).rejects.toMatchObject({
          details: { reason: 'malformed' },
        });
      expect(await shop().bind(cluster.leader).total()).toBe(1);
    }));
});

describe('a timer', () => {
  const failingOn = (node) => node.status().definition.failingTimers;

  it('that throws is retried with backoff, holds up no other, and fires after the fix', () =>
    withCluster(shop({ timers: { charge: bug } }), async (cluster) => {
      eventsOf(cluster, 'handler-failed');
      const id = 'x'.repeat(1024);
      await shop().bind(cluster.leader).later(['charge', id, 0]);
      await shop().bind(cluster.leader).later(['bump', '', 50]);
      await cluster.sleep(2000);
      await cluster.leader.transferLeadership();
      await cluster.sleep(8000);
      // The attempts were after 0, 1, 3 and 7 s.
      const example = { name: `charge:${id}`, attempts: 4, message: 'the timer charge threw: a bug' };
      for (const node of cluster.nodes) expect(failingOn(node)).toEqual({ count: 1, example });
      expect(await shop().bind(cluster.leader).total()).toBe(1);

      await deploy(cluster, shop({ timers: { charge: (db) => db.total.set(db.total.get() + 10) } }));
      await cluster.until(() => failingOn(cluster.leader) === undefined);
      expect(await shop().bind(cluster.leader).total()).toBe(11);
      await expectAgreement(cluster);
    }));

  it('whose handler was rolled back stays pending, also in a snapshot', () =>
    withCluster(shop({ timers: { charge() {} } }), async (cluster) => {
      await shop().bind(cluster.leader).later(['charge', '', 10_000]);
      await cluster.settle();
      for (const node of cluster.nodes) await node.snapshot();
      await deploy(cluster, shop());
      eventsOf(cluster, 'handler-failed');
      await cluster.until(() => failingOn(cluster.leader) !== undefined);
      expect(failingOn(cluster.leader).example.message).toContain('no handler for the timer charge');
      expect(cluster.leader.status().timers.pending).toBe(1);
    }));

  it('that writes an invalid row is retried', () =>
    withCluster(shop({ timers: { charge: (db) => db.items.put({ idd: 1 }) } }), async (cluster) => {
      await shop().bind(cluster.leader).later(['charge', '', 0]);
      await cluster.sleep(2000);
      expect(failingOn(cluster.leader).example).toMatchObject({
        attempts: 2,
        message: expect.stringContaining('items.key'),
      });
    }));

  it('that meets a unique index is retried, and fires once the other row is gone', () => {
    const tables = { items: table((item) => item.id, { seat: unique((item) => item.seat) }) };
    const definition = shop({ tables, timers: { seat: (db, id) => db.items.put({ id, seat: 1 }) } });
    return withCluster(definition, async (cluster) => {
      eventsOf(cluster, 'handler-failed');
      const api = definition.bind(cluster.leader);
      await api.put({ id: 'a', seat: 1 });
      await api.later(['seat', 'b', 0]);
      await cluster.sleep(1500);
      const example = { name: 'seat:b', attempts: 2, message: expect.stringContaining('unique index') };
      expect(failingOn(cluster.follower)).toEqual({ count: 1, example });
      await api.remove('a');
      await cluster.sleep(3000);
      expect([await api.items(), failingOn(cluster.follower)]).toEqual([[{ id: 'b', seat: 1 }], undefined]);
    });
  });

  it('that refuses ends', () => {
    const charge = (db) => {
      db.total.set(1);
      throw new CommandRefused('gone');
    };
    return withCluster(shop({ timers: { charge } }), async (cluster) => {
      const refused = eventsOf(cluster, 'timer-refused');
      await shop().bind(cluster.leader).later(['charge', 'a', 0]);
      await cluster.sleep(3000);
      expect(refused).toMatchObject([{ name: 'charge:a', error: { message: 'gone' } }]);
      expect(cluster.follower.status().timers.pending).toBe(0);
      expect(await shop().bind(cluster.leader).add(0)).toBe(0);
    });
  });
});
