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
    expect(code).toBe(0);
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

      Warning: lookups may miss some of these rows, and handlers may misread them.
        line 601: the index byDate leaves the row out, because its key is invalid
        line 601: id has the type string, but number in the stored rows
        line 601: at has the type string, but date in the stored rows
        line 601: tags[] has the type number, but string in the stored rows
      Write a number without quotes, a date as {"$date":"..."}, and a bigint as {"$bigint":"..."}.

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
  [{ tags: 'a' }, 'line 1: tags has the type string, but list in the stored rows'],
  [{ payment: { at } }, 'line 1: the index byPayment leaves the row out'],
])('an import of rows with %j warns once, and succeeds', (fields, warning) =>
  withOrders(async ({ send }) => {
    const { code, out, err } = await send(items(501, fields), { json: true });
    expect([code, JSON.parse(out).added, err.match(/Warning/g).length]).toEqual([0, 501, 1]);
    expect(err).toContain(warning);
  }),
);

it('null, absent fields, false and new fields cause no warning', () =>
  withOrders(async ({ send }) => {
    const harmless = [
      { id: 1 },
      { id: 2, at: null, isOpen: false, note: false, payment: {}, tags: [null] },
      { id: 3, isOpen: true, note: null, closedAt: stored.at, added: 1 },
    ];
    expect((await send(harmless, dryRun)).out).not.toContain('Warning');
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
    expect([code, names]).toEqual([0, expected]);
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
