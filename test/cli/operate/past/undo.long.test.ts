import { expect, it } from 'vitest';
import { historyCommand } from '../../../../cli/operate/past/history.ts';
import { undoCommand } from '../../../../cli/operate/past/undo.ts';
import { table, unique } from '../../../../src/index.ts';
import { deploy } from '../../../definition/cluster.ts';
import { expectAgreement, shop } from '../../../definition/writes/shop.ts';
import { Archiver } from '../../../service/archive/archiver.ts';
import { served } from '../cluster/operator.ts';
import { items, linesOf, withRows } from '../rows/shop-operator.ts';

const changes = {
  tables: { seats: table((seat) => seat.id, { byPlace: unique((seat) => seat.place) }) },
  commands: {
    mistake(db, { put = [], remove = [], clear = false, total }, meta) {
      if (clear) db.items.clear();
      for (const id of remove) db.items.delete(id);
      for (const item of put) db.items.put(item);
      if (total === undefined) return;
      db.total.set(total);
      meta.timers.set('bump', 'x', 3_600_000);
      meta.emit('news', 'oops');
    },
    reseat(db, seats) {
      db.seats.clear();
      for (const seat of seats) db.seats.put(seat);
    },
    seat: (db, seat) => db.seats.put(seat),
  },
  queries: { seats: (db) => db.seats.list() },
};
const definition = shop(changes);

function withArchive(script) {
  return withRows(
    async (world) => {
      const { cluster, operator } = world;
      const archiver = new Archiver(cluster);
      const stop = await archiver.start();
      const history = async (words = [], flags = {}) => {
        await archiver.moment();
        return operator.run(historyCommand, { words, backup: archiver.folder, ...flags });
      };
      const lastIndex = async () => linesOf(await history([], { json: true })).at(-1).index;
      const preview = async (index, flags = {}) => {
        await archiver.moment();
        return operator.run(undoCommand, { index: String(index), backup: archiver.folder, ...flags });
      };
      const undo = async (index, flags = {}) => {
        const { phrase } = JSON.parse((await preview(index, { json: true })).out);
        return preview(index, { confirm: phrase, ...flags });
      };
      const api = definition.bind(cluster.leader);
      await script({ ...world, api, archiver, history, lastIndex, preview, undo }).finally(stop);
    },
    () => ({ stateMachine: definition.create() }),
  );
}

it("a row's history has each change with its user, and a user can forge nothing", () =>
  withArchive(async ({ api, cluster, history }) => {
    const user = 'eve" by admin\n1  for "root\u001b[2J';
    await api.put({ id: 1, price: 5, note: 'a' }, { idempotencyKey: 'once' });
    await api.put({ id: 1, price: 5, note: 'a' }, { idempotencyKey: 'once' });
    await api.put({ id: 2 });
    await definition.bind(cluster.leader, { user }).put({ id: 1, price: 6 });
    await api.mistake({ clear: true });
    expect(linesOf(await history(['items', '1'], { json: true }))).toMatchObject([
      { handler: 'put', caller: null, user: null, after: { id: 1, price: 5 } },
      { handler: 'put', caller: null, user, before: { price: 5 }, after: { price: 6 } },
      { handler: 'mistake', before: { price: 6 } },
    ]);
    const { out } = await history(['items', '1']);
    expect(out).toContain('\n    price: 5 -> 6\n    note: "a" -> (none)\n');
    expect(out).not.toContain('\u001b');
    expect(out.split('\n')).toHaveLength(8);
    const counts = (await history()).out.trimEnd().split('\n');
    expect(counts.map((line) => line.split('  ').at(-1))).toEqual([
      ...Array(3).fill('items: 1 written'),
      'items: all rows deleted',
    ]);
    expect(await history(['items', '7'])).toMatchObject({
      code: 0,
      out: '',
      err: expect.stringContaining(`write '"7"'`),
    });
  }));

it("a cell's history needs no key", () =>
  withArchive(async ({ api, history }) => {
    for (const amount of [2, 3]) await api.add(amount);
    expect((await history(['total'])).out).toMatch(/ add\n {4}added 2\n.* add\n {4}2 -> 5\n$/);
  }));

it('--since and --until select by the dates of the moments', () =>
  withArchive(async ({ api, archiver, history }) => {
    const dates = [];
    for (const price of [1, 2, 3]) {
      await api.put({ id: 1, price });
      dates.push(new Date(await archiver.moment()).toISOString());
    }
    const found = await history(['items', '1'], { since: dates[0], until: dates[1], json: true });
    expect(linesOf(found)).toMatchObject([{ before: { price: 1 }, after: { price: 2 } }]);
    expect(await history([], { since: '2027-01-10 14:02' })).toMatchObject({
      code: 2,
      err: expect.stringContaining('with its zone'),
    });
  }));

it('an undo shows a preview, needs its phrase, and can be repeated', () =>
  withArchive(async ({ api, cluster, lastIndex, preview, undo }) => {
    await api.mistake({ put: items(3) });
    await api.mistake({ remove: [0], put: [{ id: 1, by: 'mistake' }, { id: 9 }], total: 7 });
    const index = await lastIndex();
    const asked = await preview(index);
    expect(asked.code).toBe(1);
    for (const line of [
      'This will put back 1 row of items:\n  items 0  {"id":0}',
      'This will revert 1 row of items:\n  items 1  by: "mistake" -> (none)',
      'This will remove 1 row of total:\n  total  7',
      'It cannot undo what the entry did to:\n  1 timer of the handler bump\n  1 event of the stream news',
    ])
      expect(asked.out).toContain(line);
    expect((await preview(index, { confirm: 'undo' })).code).toBe(1);
    expect(await api.total()).toBe(7);

    expect(await undo(index)).toMatchObject({
      code: 0,
      out: expect.stringContaining(`Undid entry ${index} in 4 rows.`),
    });
    expect([await api.items(), await api.total()]).toEqual([items(3), 0]);
    expect(await undo(index)).toMatchObject({
      code: 0,
      out: expect.stringContaining('Already as before the entry: 4 rows.'),
    });
    await expectAgreement(cluster);
  }));

it('it leaves alone a row that was written since, even with the same value, and then needs --force', () =>
  withArchive(async ({ api, archiver, lastIndex, undo }) => {
    await api.mistake({ put: items(3) });
    await api.mistake({ put: items(3, { by: 'mistake' }) });
    const index = await lastIndex();
    await api.put({ id: 0, by: 'customer' });
    await api.put({ id: 0, by: 'mistake' });
    await archiver.moment();
    archiver.isFull = true;
    await api.put({ id: 1, by: 'customer' });
    const refused = await undo(index);
    expect(refused.code).toBe(1);
    expect(refused.out).toMatch(
      /items 0: entry \d+ has written it since\n {2}items 1: the leader has another value\n.*--force\n$/s,
    );
    expect((await undo(index, { force: true })).code).toBe(0);
    expect(await api.items()).toEqual([{ id: 0, by: 'mistake' }, { id: 1, by: 'customer' }, { id: 2 }]);
  }));

it('several mistakes are undone from the last one back, and an undo can be undone', () =>
  withArchive(async ({ api, lastIndex, undo }) => {
    const indexes = [];
    for (const price of [1, 2, 3]) indexes.push(await api.put({ id: 1, price }).then(lastIndex));
    for (const index of [indexes[2], indexes[1]]) expect((await undo(index)).code).toBe(0);
    expect(await api.items()).toEqual([{ id: 1, price: 1 }]);
    expect((await undo(await lastIndex())).code).toBe(0);
    expect(await api.items()).toEqual([{ id: 1, price: 2 }]);
  }));

it('the undo of a third entry does not hide that a later one has written the same value', () =>
  withArchive(async ({ api, lastIndex, preview, undo }) => {
    const indexes = [];
    for (const price of [1, 2, 3, 2, 4]) indexes.push(await api.put({ id: 1, price }).then(lastIndex));
    expect((await undo(indexes[4])).code).toBe(0);
    expect((await preview(indexes[1])).out).toContain(`entry ${indexes[3]} has written it since`);
    for (const at of [3, 2, 1]) expect((await undo(indexes[at])).code).toBe(0);
    expect(await api.items()).toEqual([{ id: 1, price: 1 }]);
  }));

it('an undo continues after an interruption, and leaves the idempotency records alone', () =>
  withArchive(async ({ api, cluster, lastIndex, operator, archiver, preview }) => {
    await api.mistake({ put: items(1200) });
    await api.mistake({ clear: true }, { idempotencyKey: 'wipe' });
    const index = await lastIndex();
    const { phrase } = JSON.parse((await preview(index, { json: true })).out);
    const env = operator.environment();
    cluster.leader.on(
      'admin-call',
      ({ operation, phase }) => operation === 'correctState' && phase === 'succeeded' && env.interrupt(),
    );
    const stopped = await operator.run(
      undoCommand,
      { index: String(index), backup: archiver.folder, confirm: phrase },
      env,
    );
    expect(stopped).toMatchObject({ code: 130, err: expect.stringContaining('run the same command again') });
    expect(await api.items()).toHaveLength(500);
    expect((await preview(index, { confirm: phrase })).code).toBe(0);
    await api.mistake({ clear: true }, { idempotencyKey: 'wipe' });
    expect(await api.items()).toEqual(items(1200));
  }));

const seats = (placeOf, firstId = 0) =>
  Array.from({ length: 700 }, (_, at) => ({ id: firstId + at, place: placeOf(at) }));

it.each([
  ['new rows have taken the unique keys', seats((at) => at, 1000)],
  ['the unique keys were shifted up', seats((at) => at + 1)],
  ['the unique keys were shifted down', seats((at) => at - 1)],
  [
    'pairs have exchanged their unique keys',
    seats((at) => (at === 0 ? -1 : at === 699 ? at : at + (at % 2 === 1 ? 1 : -1))),
  ],
])('no --force is needed if %s', (_, mistaken) =>
  withArchive(async ({ api, lastIndex, undo }) => {
    await api.reseat(seats((at) => at));
    await api.reseat(mistaken);
    expect(await undo(await lastIndex())).toMatchObject({ code: 0 });
    expect(await api.seats()).toEqual(seats((at) => at));
  }),
);

it('a row whose unique key a later row has taken is left alone, and so is one that waits for it', () =>
  withArchive(async ({ api, lastIndex, undo }) => {
    await api.reseat([
      { id: 1, place: 'a' },
      { id: 2, place: 'b' },
      { id: 3, place: 'c' },
    ]);
    await api.reseat([
      { id: 1, place: 'b' },
      { id: 2, place: 'x' },
    ]);
    const index = await lastIndex();
    await api.seat({ id: 4, place: 'a' });
    const done = JSON.parse((await undo(index, { force: true, json: true })).out);
    expect(done).toMatchObject({
      rows: 1,
      left: [{ key: [1], why: expect.stringContaining('unique index') }, { key: [2] }],
    });
    expect((await api.seats()).map(({ place }) => place)).toEqual(['b', 'x', 'c', 'a']);
  }));

it('a migration counts at its activation, and makes an earlier undo need --force', () =>
  withArchive(async ({ api, cluster, history, lastIndex, undo }) => {
    await api.put({ id: 1 });
    const index = await lastIndex();
    const next = shop({ ...changes, versions: { 2: { migrate: (db) => db.items.put({ id: 2 }) } } });
    await deploy(cluster, next);
    await cluster.leader.activateVersion(2, { dryRun: true });
    expect(await lastIndex()).toBe(index);
    await cluster.leader.activateVersion(2);
    await cluster.sleep(5000);
    const { active } = cluster.leader.status().versions;
    expect(linesOf(await history(['items', '2'], { json: true }))).toMatchObject([
      { index: active.index, handler: '#migration' },
    ]);
    expect(await undo(index)).toMatchObject({
      code: 1,
      out: expect.stringContaining('Version 2 was activated since'),
    });
    expect((await undo(index, { force: true })).code).toBe(0);
    expect(await next.bind(cluster.leader).items()).toEqual([{ id: 2 }]);
  }));

it("it refuses an index that the archive lacks, and another cluster's entry", () =>
  withArchive(async ({ api, cluster, archiver, lastIndex, preview }) => {
    await api.put({ id: 1 });
    const index = await lastIndex();
    expect(await preview(1)).toMatchObject({
      code: 2,
      err: expect.stringContaining('precedes its first backup'),
    });
    expect(await preview(index + 50)).toMatchObject({
      code: 2,
      err: expect.stringContaining('not recorded yet'),
    });
    archiver.isFull = true;
    await cluster.close();
    await cluster.bootstrap(['a', 'b', 'c'], () => ({ ...served, stateMachine: definition.create() }));
    expect(await preview(index)).toMatchObject({
      code: 2,
      err: expect.stringContaining('but the members belong to cluster'),
    });
  }));
