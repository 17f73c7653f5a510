import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

const define = (queries) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { count: cell(0) },
    commands: { add: (db) => db.count.set(db.count.get() + 1) },
    queries: {
      count: (db) => db.count.get(),
      refuse() {
        throw new CommandRefused('never', { reason: 'sold-out' });
      },
      ...queries,
    },
  });
const [before, after] = [define({}), define({ doubled: (db) => 2 * db.count.get() })];
const UNKNOWN = { name: 'CommandRefused', details: { reason: 'unknown-query' } };

interface Route {
  /** The time until the leader's first message arrives. */
  readonly connectMs?: number;
  /** The additional time that each of its later messages takes. */
  readonly answerMs?: number;
  readonly isCut?: boolean;
}

/** Runs a script with a new client of a cluster in which only the leader has the new query, unless it is old too. */
function withClient(route: Route & { readonly isLeaderOld?: boolean }, script): Promise<void> {
  const cluster = new VirtualCluster((id) => (id === 'a' && !route.isLeaderOld ? after : before).create());
  cluster.ids = ['a', 'b', 'c'];
  cluster.options = { serveClients: true };
  return cluster.play(async () => {
    await cluster.startAll();
    if (cluster.leader.id !== 'a') await cluster.leader.transferLeadership('a');
    await cluster.settle();
    await before.bind(cluster.leader).add();
    const platform = cluster.clientPlatform;
    const connected = cluster.sleep(route.connectMs ?? 0);
    const dial = (member, hello, owner) => {
      if (member.id !== 'a') return platform.dial(member, hello, owner);
      const receive = (message: Uint8Array): void =>
        void connected.then(() => cluster.sleep(route.answerMs ?? 0)).then(() => owner.receive(message));
      return platform.dial({ ...member, address: route.isCut ? 'nowhere' : 'a' }, hello, {
        ...owner,
        receive,
      });
    };
    const client = connect({ members: cluster.members, platform: { ...platform, dial } });
    const beganAt = cluster.clock.now();
    await script({ cluster, app: after.bind(client), tookMs: () => cluster.clock.now() - beganAt });
    await client.close();
    await cluster.close();
  });
}

async function firstValue(query, options?): Promise<unknown> {
  for await (const value of query.watch(undefined, options)) return value;
}

describe.each([
  ['read', (query) => query()],
  ['local read', (query) => query(undefined, { consistency: 'local' })],
  ['watch', firstValue],
])("a new client's first %s", (_, ask) => {
  it.each([20, 3000])('waits %i ms for the leader if a follower lacks the query', (connectMs) =>
    withClient({ connectMs }, async ({ app, tookMs }) => {
      expect(await ask(app.doubled)).toBe(2);
      expect(tookMs()).toBeLessThan(connectMs + 150);
    }),
  );

  it('does not wait for the leader if a follower has the query, or refuses it for another reason', () =>
    withClient({ connectMs: 3000 }, async ({ app, tookMs }) => {
      await ask(app.count);
      await expect(ask(app.refuse)).rejects.toMatchObject({ details: { reason: 'sold-out' } });
      expect(tookMs()).toBeLessThan(50);
    }));

  it('is refused at once if the leader lacks the query too', () =>
    withClient({ connectMs: 20, isLeaderOld: true }, async ({ app, tookMs }) => {
      await expect(ask(app.doubled)).rejects.toMatchObject(UNKNOWN);
      expect(tookMs()).toBeLessThan(100);
    }));

  it('is refused after a second if the leader cannot be reached', () =>
    withClient({ isCut: true }, async ({ app, tookMs }) => {
      await expect(ask(app.doubled)).rejects.toMatchObject(UNKNOWN);
      expect(tookMs()).toBeLessThan(1200);
    }));
});

it('a read gets the refusal and no timeout if the leader takes too long to connect', () =>
  withClient({ connectMs: 3000 }, async ({ app }) => {
    await expect(app.doubled(undefined, { timeoutMs: 1000 })).rejects.toMatchObject(UNKNOWN);
  }));

it('a read goes to the leader if the nearby follower lacks the query, and other reads stay there', () =>
  withClient({ answerMs: 40 }, async ({ cluster, app, tookMs }) => {
    const timeOfCount = async (): Promise<number> => {
      const beganAt = tookMs();
      await app.count();
      return tookMs() - beganAt;
    };
    await cluster.sleep(1000);
    for (let left = 100; left > 0; left -= 1) await app.count();
    expect(await timeOfCount()).toBeLessThan(20);
    expect(await app.doubled()).toBe(2);
    expect(await timeOfCount()).toBeLessThan(20);
  }));
