import { cell, defineStateMachine, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { describe, expect, it } from 'vitest';
import { heapWithLimit } from '../../../lab/worlds/world/simulated/engine/heap.ts';
import { nextShared } from '../../../src/definition/caller/watches/shared-value.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Viewer } from './board.ts';

const NO_ROOM = { name: 'Overloaded', reason: 'subscriptions', message: expect.stringContaining('values') };
/** The values of a thread may weigh 1.7 MiB, and one of so many parts weighs 0.18 MiB in 2 kB. */
const [HEAP_BYTES, PARTS, FITTING] = [26 * 2 ** 20, 2000, 9];

const definition = defineStateMachine({
  tables: { round: cell(0), extra: cell(0), ballast: table((row) => row.id) },
  commands: {
    advance: (db) => db.round.set(db.round.get() + 1),
    grow: (db, extra) => db.extra.set(extra),
    fill: (db, length) => void db.ballast.put({ id: 0, text: 'x'.repeat(length) }),
  },
  queries: {
    parts: (db, [id, count = PARTS]) => [
      id,
      db.round.get(),
      Array.from({ length: count + (id === 0 ? db.extra.get() : 0) }, () => ({})),
    ],
    dates: () => Array.from({ length: 1000 }, () => new Date(0)),
    round: (db) => 'x'.repeat(db.round.get()),
  },
});

/** The watches run on a thread with the small heap: that of the members, or one of clients alone. */
function withThread(on: string, script) {
  const cluster = new VirtualCluster(() => definition.create());
  const heap = { [simulatedHeap]: heapWithLimit(HEAP_BYTES) };
  const { clock, random } = cluster.clientPlatform;
  const platform = { clock, random: random.stream('members'), ...(on === 'node' && heap) };
  cluster.options = { serveClients: true, platform };
  return cluster.play(async () => {
    await cluster.startAll();
    const clients = [0, 1].map(() =>
      connect({ members: cluster.members, platform: { ...cluster.clientPlatform, ...heap } }),
    );
    const [api, other] = (on === 'node' ? [cluster.leader, cluster.follower] : clients).map((target) =>
      definition.bind(target),
    );
    await script({ api, other, clients, calm: () => cluster.sleep(2000) });
    for (const client of clients) await client.close();
    await cluster.close();
  });
}

/** Opens watches until one is refused, and returns those that run. */
async function fill(watchOf: (at: number) => AsyncIterator<unknown>) {
  const watches = [];
  for (let at = 0; at < 50; at += 1) {
    const watch = watchOf(at);
    const error = await watch.next().then(
      () => null,
      (thrown) => thrown,
    );
    if (error !== null) {
      expect(error).toMatchObject(NO_ROOM);
      break;
    }
    watches.push(watch);
  }
  return watches;
}

describe.each(['node', 'client'])('the values of the watches on a %s', (on) => {
  it('are limited together with the others of their thread, and free their room however they end', () =>
    withThread(on, async ({ api, other, calm }) => {
      const controller = new AbortController();
      const { signal } = controller;
      const watches = await fill((at) => (at % 2 ? other : api).parts.watch([at], { signal }));
      expect(watches).toHaveLength(FITTING);
      await watches[0].return();
      expect(await fill((at) => api.parts.watch([100 + at], { signal }))).toHaveLength(1);
      // No call of `next` is pending, so the loops do not learn of this.
      controller.abort();
      await calm();
      expect(await fill((at) => api.parts.watch([at]))).toHaveLength(FITTING);
    }));

  it('keep changing at the limit, where only a large one that grows ends', () =>
    withThread(on, async ({ api, calm }) => {
      const watches = await fill((at) => api.parts.watch([at]));
      const viewers = [...watches, api.parts.watch([1]), api.round.watch()].map((one) => new Viewer(one));
      for (let round = 1; round <= 5; round += 1) await api.advance().then(calm);
      expect(viewers.map(({ error }) => error)).toEqual(viewers.map(() => null));
      expect([viewers[0].values.at(-1)[1], viewers.at(-1).values.at(-1)]).toEqual([5, 'xxxxx']);
      await api.grow(PARTS).then(calm);
      expect(viewers.filter(({ error }) => error !== null)).toEqual([viewers[0]]);
      expect(viewers[0].error).toMatchObject(NO_ROOM);
    }));

  it('count once for equal watches, except for the dates that each gets a copy of', () =>
    withThread(on, async ({ api }) => {
      expect(await fill(() => api.parts.watch([1]))).toHaveLength(50);
      expect(await fill(() => api.dates.watch())).toHaveLength(8);
    }));

  it('do not include those of event streams, which keep only bytes', () =>
    withThread(on, async ({ api }) => {
      for (let at = 0; at < FITTING; at += 1) await api.parts.watch([at])[nextShared]();
      expect(await fill((at) => api.parts.watch([100 + at]))).toHaveLength(FITTING);
    }));
});

it('the states of a thread leave its watches less room', () =>
  withThread('node', async ({ api, calm }) => {
    await api.fill(200_000).then(calm);
    expect(await fill((at) => api.parts.watch([at]))).toHaveLength(FITTING - 3);
  }));

it('a lone watch may have a value of any weight, a small one is never refused, and a closed client frees its room', () =>
  withThread('client', async ({ api, other, clients, calm }) => {
    const watch = api.parts.watch([1, 20 * PARTS]);
    await watch.next();
    await api.advance();
    expect((await watch.next()).value[1]).toBe(1);
    expect(await fill((at) => other.parts.watch([at]))).toHaveLength(0);
    expect((await other.round.watch().next()).value).toBe('x');
    await clients[0].close().then(calm);
    expect(await fill((at) => other.parts.watch([at]))).toHaveLength(FITTING);
  }));
