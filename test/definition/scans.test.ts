import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { deploy, withCluster } from './cluster.ts';
import { LoneReplica, refusalOf } from './lone-replica.ts';
import { Viewer } from './watches/board.ts';

const IDS = Array.from({ length: 200 }, (_, id) => id);
const idsOf = (rows) => Array.from(rows, ({ id }) => id);

let kept: Iterator<unknown>;
let runs = 0;
const definitionOf = (replicate: 'commands' | 'writes', versions = {}) =>
  defineStateMachine({
    replicate,
    versions,
    tables: { rows: table((row) => row.id, { rank: (row) => row.rank }) },
    commands: {
      fill(db) {
        for (const id of IDS) db.rows.put({ id, rank: id });
      },
      put: (db, row) => void db.rows.put(row),
      /** Moves each row ahead of the loop, and deletes its successor before the loop reaches that. */
      shift(db, { range, refuses }) {
        const seen = [];
        for (const row of db.rows.scan(range)) {
          seen.push(row);
          db.rows.delete(row.id + 1);
          db.rows.put({ id: row.id + 1000, rank: row.rank + 1000 });
          if (row.id === 100) db.rows.clear();
        }
        if (refuses) throw new CommandRefused('no', seen.length);
        return seen;
      },
      keep(db) {
        kept = db.rows.scan();
        return kept.next().value;
      },
      resume: () => kept.next().value,
    },
    queries: {
      ids: (db) => idsOf(db.rows.list()),
      keepInQuery(db) {
        kept = db.rows.scan();
      },
      resumeInQuery: () => kept.next().value,
      returned: (db) => db.rows.scan(),
      firstRank(db, range) {
        runs += 1;
        for (const { rank } of db.rows.scan(range)) return rank;
      },
    },
  });

describe.each(['writes', 'commands'] as const)("with '%s', a scan", (replicate) => {
  const definition = definitionOf(replicate);
  const withRows = (script) =>
    withCluster(definition, async (cluster) => {
      const api = definition.bind(cluster.leader);
      await api.fill();
      await script(api, cluster);
    });

  it.each([{}, { index: 'rank' }])('of %j yields the rows as they were, whatever its loop writes', (range) =>
    withRows(async (api, cluster) => {
      await expect(api.shift({ range, refuses: true })).rejects.toMatchObject({ details: IDS.length });
      expect(await api.ids()).toEqual(IDS);
      expect(await api.shift({ range })).toEqual(IDS.map((id) => ({ id, rank: id })));
      await deploy(cluster, definition);
      for (const node of cluster.nodes)
        expect(await definition.bind(node).ids()).toEqual(IDS.slice(101).map((id) => id + 1000));
    }),
  );

  it('that is left early makes its watch depend on its whole range, and on no other', () =>
    withRows(async (api, cluster) => {
      const viewer = new Viewer(api.firstRank.watch({ index: 'rank', from: 10, to: 20 }));
      const runsAfter = async (row) => {
        await cluster.sleep(500);
        runs = 0;
        await api.put(row);
        await cluster.sleep(500);
        return runs;
      };
      expect(await runsAfter({ id: 20, rank: 21 })).toBe(0);
      expect(await runsAfter({ id: 19, rank: 18 })).toBe(1);
      expect(await runsAfter({ id: 10, rank: 30 })).toBe(1);
      expect(viewer.values).toEqual([10, 11]);
    }));

  it('fails a query that continues it after its handler, or that returns it', () =>
    withRows(async (api) => {
      for (const keep of [api.keep, api.keepInQuery]) {
        await keep();
        await expect(api.resumeInQuery()).rejects.toThrow('only while the handler that began it runs');
      }
      await expect(api.returned()).rejects.toMatchObject({ details: { reason: 'invalid-value' } });
    }));

  it('lasts through the awaits of a migration, and ends with it', () =>
    withRows(async (_, cluster) => {
      const next = definitionOf(replicate, {
        2: {
          async migrate(db) {
            kept = db.rows.scan({ from: 100 });
            for await (const _ of db.rows) db.rows.delete(kept.next().value?.id ?? -1);
          },
        },
      });
      await deploy(cluster, next);
      await cluster.leader.activateVersion(2);
      await cluster.settle();
      expect(() => kept.next()).toThrow('only while the handler that began it runs');
      expect(await next.bind(cluster.follower).ids()).toEqual(IDS.slice(0, 100));
    }));
});

it('a command fails if it continues the scan of an earlier one', () =>
  withCluster(definitionOf('writes'), async (cluster) => {
    const api = definitionOf('writes').bind(cluster.leader);
    await api.fill();
    expect(await api.keep()).toEqual({ id: 0, rank: 0 });
    await expect(api.resume()).rejects.toMatchObject({ reason: 'handler-failed' });
  }));

it('a scan checks its range at once, continues after a break, and has the helpers of an iterator', async () => {
  const replica = await LoneReplica.start(definitionOf('commands'));
  replica.call('fill');
  const { rows } = replica.db;
  expect(refusalOf(() => rows.scan({ cursor: null })).field).toBe('rows.cursor');
  expect(() => rows.scan({ to: undefined })).toThrow(TypeError);
  expect(() => rows.scan({ prefix: ['7'] })).toThrow(TypeError);
  const scan = rows.scan({ limit: 4 });
  for (const _ of scan) break;
  expect(idsOf(scan.filter(({ id }) => id !== 2))).toEqual([1, 3]);
});
