import { expect, it } from 'vitest';
import { heapWithLimit } from '../../lab/worlds/world/simulated/engine/heap.ts';
import { nextShared } from '../../src/definition/caller/watches/shared-value.ts';
import { simulatedHeap } from '../../src/platform/heap.ts';
import { play } from './named-clients.ts';
import { defineNotes } from './support.ts';

const ALL = ['call:*'];
const notes = defineNotes({ queries: { padded: (_db, [id, length = 0]) => [id, 'x'.repeat(length)] } });

/** Opens one after another until one is refused. Returns their number, and the message of the refusal. */
async function fill(open: (at: number) => Promise<unknown>) {
  for (let count = 0; count < 200; count += 1) {
    try {
      await open(count);
    } catch (error) {
      expect(error).toMatchObject({ name: 'Overloaded', reason: 'subscriptions' });
      return [count, error.message];
    }
  }
}

const refusalOf = (caller: string) => expect.stringContaining(`the caller ${caller} holds most`);
const watching = (client, length?: number) => (at) => notes.bind(client).padded.watch([at, length]).next();
const subscribing = (client) => () => client.subscribe('saved').ready();

it.each([
  ['watches', watching],
  ['subscriptions', subscribing],
])('a named caller gets nine tenths of the %s, through all of its clients, and leaves the rest', (_, on) =>
  play(
    async (cluster, as) => {
      const greedy = await as('greedy', ALL);
      const reported = [];
      cluster.leader.on('call-refused', (event) => reported.push(event));
      expect(await fill(on(greedy))).toEqual([36, refusalOf('greedy')]);
      expect(reported).toEqual([{ caller: 'greedy', message: refusalOf('greedy') }]);
      const again = await as('greedy', ALL);
      expect(await fill(on(again))).toEqual([0, refusalOf('greedy')]);
      const shop = await as('shop', ALL);
      expect(await fill(on(shop))).toEqual([4, expect.stringContaining('already serves 40')]);
      await Promise.all([greedy.close(), shop.close()]);
      await cluster.sleep(100);
      expect(await fill(on(again))).toEqual([36, refusalOf('greedy')]);
      expect(await fill(on(cluster.leader))).toEqual([4, expect.stringContaining('already serves 40')]);
      await again.close();
    },
    notes,
    () => ({ subscriptionsMax: 40 }),
  ),
);

it('event streams keep some room beside a named caller that takes all it can', () =>
  play(
    async (cluster, as) => {
      const greedy = await as('greedy', ALL);
      await fill(watching(greedy));
      const { padded } = notes.bind(cluster.leader);
      expect((await fill((at) => padded.watch([at])[nextShared]()))[0]).toBe(3);
      await greedy.close();
    },
    notes,
    () => ({ subscriptionsMax: 40 }),
  ));

it("a named caller leaves a tenth of the watches' memory, and gets its share back", () =>
  play(
    async (cluster, as) => {
      for (let round = 0; round < 2; round += 1) {
        const [greedy, shop] = [await as('greedy', ALL), await as('shop', ALL)];
        expect(await fill(watching(greedy, 20_000))).toEqual([35, refusalOf('greedy')]);
        expect((await fill(watching(shop, 20_000)))[0]).toBe(3);
        await Promise.all([greedy.close(), shop.close()]);
        await cluster.sleep(100);
        expect(cluster.leader.metrics().raft_watch_bytes).toBe(0);
      }
    },
    notes,
    ({ clientPlatform: { clock, random } }, id) => ({
      // The watches may then take 0.8 MiB.
      platform: { clock, random: random.stream(id), [simulatedHeap]: heapWithLimit(32 * 2 ** 20) },
    }),
  ));
