// Objects from earlier test files can change the size of a worker's heap. Files with other options share no worker.
// @vitest-environment-options { "measuresHeap": true }
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { expect, it } from 'vitest';
import { collectGarbage } from '../../support/garbage.ts';
import { Viewer, withBoard } from './board.ts';

const [ROUNDS, PER_ROUND] = [100, 1000];
/** One word that each watch left behind would exceed this. */
const GROWTH_BYTES_MAX = 700_000;
/** A client's watches cross the simulated network, which takes minutes on a busy machine. */
const timeout = 600_000;

// The caller and the replicas share this heap. One signal outlives all watches, and one watch stays open among them.
it.each(['leader', 'follower', 'client'])(
  '100,000 watches on a %s leave the heap as it was',
  { timeout },
  (on) =>
    withBoard({ on }, async ({ cluster, desk, runs, total, calm }) => {
      const { signal } = new AbortController();
      const view = async (id: number) => {
        const query = id % 2 === 0 ? desk.ownedBy : desk.note;
        for await (const _ of query.watch(id % 10 === 1 ? 'equal' : `${id}`, { signal, timeoutMs: 1e6 }))
          break;
      };
      const usedAfter = async (from: number, rounds: number) => {
        for (let round = from; round < from + rounds; round += 1) {
          await Promise.all(Array.from({ length: PER_ROUND }, (_, at) => view(round * PER_ROUND + at)));
          cluster.sent.length = 0;
        }
        await calm();
        cluster.sent.length = 0;
        runs.length = 0;
        // The buffers of one collection are released by the next.
        collectGarbage();
        collectGarbage();
        // V8 keeps optimizing functions for a long time, and their code is no leak.
        const data = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name));
        return data.reduce((sum, space) => sum + space.space_used_size, getHeapStatistics().external_memory);
      };
      await desk.note.watch('equal').next();
      // The first rounds compile code and fill caches.
      const before = await usedAfter(0, 20);
      expect((await usedAfter(20, ROUNDS)) - before).toBeLessThan(GROWTH_BYTES_MAX);
      expect(total('raft_watches')).toBe(1);
    }),
);

it('the watch whose result passes the limit of bytes ends, and the others go on', () =>
  withBoard({ on: 'leader' }, async ({ desk, total, calm }) => {
    const small = new Viewer(desk.title.watch());
    const large = Array.from({ length: 5 }, (_, at) => desk.padded.watch([at, 60 * 2 ** 20]));
    const outcomes = [];
    for (const watch of large)
      outcomes.push(
        await watch.next().then(
          () => 'served',
          (error) => error,
        ),
      );
    expect([outcomes[0], outcomes[4]]).toMatchObject(['served', { name: 'Overloaded' }]);
    for (const watch of large) await watch.return();
    await desk.rename('a');
    await calm();
    expect(small.values).toEqual(['', 'a']);
    expect(total('raft_watch_bytes')).toBeLessThan(10_000);
  }));
