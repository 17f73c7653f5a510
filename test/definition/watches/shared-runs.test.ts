import { cell, defineStateMachine } from 'kontiki';
import { connect } from 'kontiki/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { heapWithLimit } from '../../../lab/worlds/world/simulated/engine/heap.ts';
import { nextShared, nextVersioned } from '../../../src/definition/caller/watches/shared-value.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { withCluster } from '../cluster.ts';
import { Viewer, withBoard } from './board.ts';

const MIB = 2 ** 20;

function withReports(on: 'leader' | 'client', script) {
  const world = { day: 1, clock: 0, runs: 0 };
  const definitionOf = (report) =>
    defineStateMachine({
      tables: { total: cell(0) },
      inputs: { report },
      commands: { set: (db, total) => void db.total.set(total) },
      queries: {
        report(db, { day }) {
          world.runs += 1;
          return { day, total: db.total.get() + world.clock, text: 'x'.repeat(100_000) };
        },
      },
    });
  const definition = definitionOf(z.object({ day: z.int().default(() => world.day) }));
  return withCluster(definition, async (cluster) => {
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    const target = on === 'client' ? client : cluster.leader;
    const api = definition.bind(target);
    const view = async (...inputs) => {
      const viewers = inputs.map((input) => new Viewer(api.report.watch(input)));
      await cluster.sleep(500);
      return viewers;
    };
    const set = (total: number) => api.set(total).then(() => cluster.sleep(500));
    await script({ cluster, world, view, set, older: definitionOf(z.object({})).bind(target) });
    await client.close();
  });
}

const seen = ({ values }: Viewer) => values.map(({ day, total }) => [day, total]);

describe.each(['leader', 'client'] as const)('watches on a %s', (on) => {
  it('share one run and one result if their inputs are equal after the schema', () =>
    withReports(on, async ({ cluster, world, view, set }) => {
      const viewers = await view(...Array.from({ length: 50 }, (_, dropped) => ({ day: 1, dropped })));
      // The first request may have a linearizable read of its own.
      expect(world.runs).toBeLessThanOrEqual(2);
      world.runs = 0;
      await set(5);
      expect(world.runs).toBe(1);
      expect(new Set(viewers.map(({ values }) => values[1])).size).toBe(1);
      expect(seen(viewers[49])).toEqual([
        [1, 0],
        [1, 5],
      ]);
      expect(cluster.leader.metrics().raft_watch_bytes).toBeLessThan(200_000);
    }));

  it('part once a default of the schema changes', () =>
    withReports(on, async ({ world, view, set }) => {
      const viewers = await view({}, { day: 1 });
      world.day = 2;
      await set(5);
      expect(viewers.map((viewer) => seen(viewer).at(-1))).toEqual([
        [2, 5],
        [1, 5],
      ]);
    }));

  it("do not share a run because a caller's older schema drops the field in which they differ", () =>
    withReports(on, async ({ older }) => {
      const firsts = await Promise.all([3, 4].map((day) => older.report.watch({ day }).next()));
      expect(firsts.map(({ value }) => value.day)).toEqual([3, 4]);
    }));

  it('begin with a new run, whose result the others get too', () =>
    withReports(on, async ({ world, view }) => {
      const [first] = await view({ dropped: 1 });
      world.clock = 7;
      const [second] = await view({ dropped: 2 });
      expect([seen(first).at(-1), seen(second)]).toEqual([[1, 7], [[1, 7]]]);
    }));
});

describe.each([
  ['an endpoint', nextVersioned],
  ['the stream of one value', nextShared],
])("the watches of %s leave the application's own a quarter of", (_, next) => {
  /** Returns how many watches are served before the first refusal, and its message. */
  async function fill(query, inputAt, method: string | symbol) {
    for (let count = 0; ; count += 1) {
      const error = await query
        .watch(inputAt(count))
        [method]()
        .then(
          () => null,
          (thrown) => thrown,
        );
      if (error !== null) return [count, error.name, error.message.includes("application's own")];
    }
  }

  it('their number', () =>
    withBoard({ subscriptionsMax: 8 }, async ({ desk }) => {
      expect(await fill(desk.note, (at) => at, next)).toEqual([6, 'Overloaded', true]);
      expect(await fill(desk.note, (at) => at, 'next')).toEqual([2, 'Overloaded', false]);
    }));

  it('their memory', () => {
    const prepare = (cluster) => {
      const { clock, random } = cluster.clientPlatform;
      // The watches may then take 0.8 MiB.
      const platform = { clock, random: random.stream('members'), [simulatedHeap]: heapWithLimit(32 * MIB) };
      cluster.options = { ...cluster.options, platform };
    };
    return withBoard({ prepare }, async ({ desk }) => {
      expect(await fill(desk.padded, (at) => [at, 100_000], next)).toEqual([6, 'Overloaded', true]);
      expect(await fill(desk.padded, (at) => [at, 100_001], 'next')).toEqual([2, 'Overloaded', false]);
    });
  });
});
