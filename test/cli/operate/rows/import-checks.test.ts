import { table } from 'kontiki';
import { expect, it } from 'vitest';
import { Tree } from '../../../../src/definition/tables/tree.ts';
import { shop } from '../../../definition/writes/shop.ts';
import { items, linesOf, pipe, textOf, withRows } from './shop-operator.ts';

const definition = shop({
  tables: {
    orders: table((order) => order.id, {
      byDate: (order) => Number(order.at),
      byPayment: (order) => Number(order.payment?.at),
      open: (order) => order.isOpen && [order.id, order.note?.trim()],
    }),
    visits: table((visit) => visit.id, { byDate: (visit) => visit.at }),
    posts: table((post) => post.id, {
      visible: (post) => !post.isHidden && Number(post.at),
      byTeam: (post) => [post.team ?? '', Number(post.at)],
      byChange: (post) => Number(post.editedAt ?? post.at),
      byDay: (post) => [post.day, Number(post.editedAt)],
      byMonth: (post) => [post.day.slice(0, 7), Number(post.editedAt)],
      ofCopy: (post) => Number(structuredClone(post).editedAt),
    }),
  },
});
const at = '2026-03-04T10:00:00.000Z';
const stored = { id: -1, at: { $date: at }, isOpen: true, note: 'x', tags: ['a'], closedAt: null };
const dryRun = { dryRun: true };

const withOrders = (script) =>
  withRows(
    async (world) => {
      const send = (rows, flags) => pipe(world, 'orders', textOf(rows), flags);
      await send([stored]);
      await script({ ...world, send });
    },
    () => ({ stateMachine: definition.create() }),
  );

it('a dry run compares the whole file with the table, and only reads', () =>
  withOrders(async ({ send, rows, audited }) => {
    audited.length = 0;
    const { code, out } = await send(
      [...items(600, { at: stored.at }), { id: '600', at, tags: [1] }],
      dryRun,
    );
    expect(code).toBe(1);
    expect(out).toMatchInlineSnapshot(`
      "standard input has 601 rows. The stored types come from 1 row of orders.

      FIELD     IN THE FILE     STORED
      id        number, string  number
      at        date, string    date
      tags      list            list
      tags[]    number          string
      isOpen    -               boolean
      note      -               string
      closedAt  -               null

      INDEX      ROWS LEFT OUT  WITH AN INVALID KEY
      byDate     1              1
      byPayment  601            0
      open       601            0

      An import stops at these rows, because lookups may miss them, and handlers may misread them:
        line 601: the index byDate leaves the row out, because its key is invalid
        line 601: id has the type string, but number in the stored rows
        line 601: at has the type string, but date in the stored rows
        line 601: tags[] has the type number, but string in the stored rows
      Write a number without quotes, a date as {"$date":"..."}, and a bigint as {"$bigint":"..."}. If the row is meant as it is, pass --force.

      Nothing was written. A dry run does not check the uniqueness of keys, memory or commandBytesMax.
      "
    `);
    expect(new Set(audited.map(({ operation }) => operation))).toEqual(new Set(['readState']));
    expect(linesOf(await rows(['orders']))).toEqual([stored]);
  }));

it('a dry run counts the rows at which an import would stop', () =>
  withOrders(async (world) => {
    const { code, out } = await world.send([{ id: 1 }, { id: 2, isOpen: true, note: 7 }, {}], {
      ...dryRun,
      json: true,
    });
    expect([code, JSON.parse(out)]).toMatchObject([
      1,
      {
        rows: 3,
        refused: 2,
        firstRefusal: { line: 2, message: expect.stringContaining('the index open threw') },
      },
    ]);
    expect(await pipe(world, 'orders', '{"id":1}\n{"id":', dryRun)).toMatchObject({
      code: 2,
      err: expect.stringContaining('line 2'),
    });
  }));

it.each([
  [{ id: '7000' }, 'id has the type string, but number in the stored rows'],
  [{ tags: 'a' }, 'tags has the type string, but list in the stored rows'],
  [{ payment: { at } }, 'the index byPayment leaves the row out'],
])('an import stops before a row with %j, unless it is forced', (fields, problem) =>
  withOrders(async ({ send, rows }) => {
    const file = [...items(501), { id: 501, ...fields }, { id: 502 }];
    const { code, out, err } = await send(file, { json: true });
    expect([code, JSON.parse(out)]).toMatchObject([1, { added: 501, line: 502 }]);
    expect(err).toContain(`line 502: ${problem}`);
    expect(linesOf(await rows(['orders']))).toEqual([stored, ...items(501)]);
    expect(await send(file, { ...dryRun, force: true })).toMatchObject({ code: 0 });
    expect(await send(file, { force: true })).toMatchObject({
      code: 0,
      out: expect.stringContaining('Added 2 rows'),
    });
  }),
);

it.each([false, true])(
  'a date as the key of an index stops a dry run and an import, with force: %s',
  (force) =>
    withOrders(async (world) => {
      const text = textOf([{ id: 1, at }, { id: 2 }, { id: 3, at: stored.at }]);
      const tried = await pipe(world, 'visits', text, { ...dryRun, force });
      const imported = await pipe(world, 'visits', text, { force });
      for (const { code, out, err } of [tried, imported]) {
        expect(code).toBe(1);
        expect(out + err).toMatch(/line 3.*byDate returned a key .* with Number\(\)/s);
        expect(out + err).not.toContain('--force');
      }
      expect(imported.out + imported.err).toContain('Added 2 rows');
    }),
);

it('a repeated import succeeds, also with a type that the sample misses', () =>
  withRows(async (world) => {
    const text = textOf(items(3000).map(({ id }) => ({ id, size: id === 1500 ? 'large' : 1 })));
    expect(await pipe(world, 'items', text)).toMatchObject({ code: 0 });
    expect(await pipe(world, 'items', textOf([{ id: 3000, size: 'large' }]))).toMatchObject({ code: 2 });
    expect(await pipe(world, 'items', text, dryRun)).toMatchObject({ code: 0 });
    expect(await pipe(world, 'items', text)).toMatchObject({
      code: 0,
      out: expect.stringContaining('3,000 equal'),
    });
  }));

it('null, absent fields, false and new fields stop no import', () =>
  withOrders(async ({ send }) => {
    const harmless = [
      { id: 1 },
      { id: 2, at: null, isOpen: false, note: false, payment: {}, tags: [null] },
      { id: 3, isOpen: true, note: null, closedAt: stored.at, added: 1 },
    ];
    expect(await send(harmless, dryRun)).toMatchObject({ code: 0 });
    expect(await send(harmless)).toMatchObject({
      code: 0,
      err: expect.stringMatching(/^Using cluster .*\n$/),
    });
  }));

it.each([
  [at, ['visible', 'byTeam', 'byChange']],
  [stored.at, []],
  [undefined, []],
])('indexes that also read an empty field have invalid keys for the date %j: %j', (date, expected) =>
  withOrders(async (world) => {
    const text = textOf([{ id: 1, at: date, day: '2026-03-04', isHidden: false, team: null }]);
    const { code, out } = await pipe(world, 'posts', text, { ...dryRun, json: true });
    const names = JSON.parse(out).indexes.flatMap(({ name, invalid }) => (invalid > 0 ? [name] : []));
    expect([code, names]).toEqual([expected.length > 0 ? 1 : 0, expected]);
  }),
);

it('names that are data neither fill the output nor control the terminal', () =>
  withOrders(async ({ send }) => {
    const { out } = await send(
      items(400).map(({ id }) => ({ id, votes: { [`\x1b${id}`]: 1 } })),
      dryRun,
    );
    expect(out.match(/^votes\.\\u001b/gm)).toHaveLength(200);
    expect(out).toContain('further fields, which were not compared');
  }));

it('a correction refuses --dry-run, which would not keep it from writing', () =>
  withOrders(async ({ rows }) => {
    expect(await rows(['delete', 'orders', '-1'], dryRun)).toMatchObject({ code: 2 });
  }));

it('a sample finds a row by its position at any height of the tree', () => {
  const tree = new Tree(4);
  for (let key = 0; key < 300; key += 1) tree.swap(`${(key * 37) % 200}`, key < 200 ? `${key}` : undefined);
  expect(Array.from({ length: 100 }, (_, position) => tree.entryAt(position))).toEqual([
    ...tree.entries('', 'z'),
  ]);
});
