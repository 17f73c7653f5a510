import { table } from 'kontiki';
import { expect, it } from 'vitest';
import { LoneReplica, refusalOf } from './lone-replica.ts';
import { shop } from './writes/shop.ts';

const tables = { items: table((item) => item.id, { owner: (item) => item.owner }) };
const replica = await LoneReplica.start(shop({ replicate: 'commands', tables }));
for (const [id, owner] of [...'aabbcc'].entries()) replica.call('put', { id, owner });
const { items } = replica.db;
const byOwner = { index: 'owner', limit: 1 };
const { cursor } = items.page(byOwner);

it('a cursor keeps its form in every release', () => {
  expect(cursor).toMatchInlineSnapshot(`"M0_4MgJhAAABgAAAAAAAAAA"`);
});

it.each([
  ['is cut short', cursor.slice(0, -2)],
  ['has a further character', `${cursor} `],
  ['belongs to another order', items.page({ limit: 1 }).cursor],
  ['is empty', ''],
  ['is a word', 'null'],
  ['is a list', [cursor]],
])('a cursor is refused if it %s', (_, malformed) => {
  expect(refusalOf(() => items.page({ ...byOwner, cursor: malformed }))).toEqual({
    reason: 'invalid-value',
    field: 'items.cursor',
  });
});

it("the cursor of another owner's page does not lead outside the range", () => {
  const range = { ...byOwner, prefix: ['b'], limit: 9 };
  const last = items.page({ ...byOwner, reverse: true }).cursor;
  const idsOf = (more) => items.page({ ...range, ...more }).rows.map(({ id }) => id);
  expect([idsOf({ cursor }), idsOf({ cursor: last, reverse: true })]).toEqual([
    [2, 3],
    [3, 2],
  ]);
  expect([idsOf({ cursor: last }), idsOf({ cursor, reverse: true })]).toEqual([[], []]);
});

it('a page needs a limit, and only a page takes a cursor', () => {
  for (const limit of [undefined, 0, 1.5, '2', Infinity])
    expect(refusalOf(() => items.page({ limit })).field).toBe('items.limit');
  for (const method of ['list', 'count'])
    expect(refusalOf(() => items[method]({ cursor })).field).toBe('items.cursor');
});
