import { cell, table, unique } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { deploy, withCluster } from './cluster.ts';
import { LoneReplica } from './lone-replica.ts';
import { expectAgreement, failure, shop } from './writes/shop.ts';

/** An input loses its undefined fields on its way, so the handlers get their work from this variable. */
let work: (db) => unknown;
const run = (db) => work(db);

function define(items, more = {}) {
  return shop({ tables: { items }, commands: { run }, queries: { look: run }, ...more });
}

/** Returns functions that run a handler as a command and as a query. */
function callsOf(cluster) {
  const api = define(byId).bind(cluster.leader);
  const calling = (name) => (handler, options?) => {
    work = handler;
    return api[name](undefined, options);
  };
  return { put: api.put, command: calling('run'), query: calling('look') };
}

const byId = table((item) => item.id, { byValue: (item) => item.value });
const failed = (text) => ({ ...failure('handler-failed'), message: expect.stringContaining(text) });
const idsIn = (db) => db.items.list().map(({ id }) => id);
const warningsOf = ({ leader }) => leader.status().definition.warnings;

describe('a range', () => {
  const mistakes = [
    [{ prefix: undefined }, 'items.prefix is undefined'],
    [{ from: undefined }, '{ ...(value !== undefined && { from: value }) }'],
    [{ index: 'byValue', to: undefined }, 'items.to is undefined'],
    [{ prefix: 'a' }, 'items.prefix is a string'],
  ] as const;

  it('with an undefined bound, or a text as its prefix, fails a command and a query', () =>
    withCluster(define(byId), async (cluster) => {
      const { command, query } = callsOf(cluster);
      for (const [range, text] of mistakes)
        for (const method of ['list', 'count', 'page']) {
          const read = (db) => db.items[method]({ ...range, limit: 1 });
          await expect(command(read)).rejects.toMatchObject(failed(text));
          await expect(query(read)).rejects.toThrow(text);
        }
    }));

  it('with options after it fails, but a position after it does not', () =>
    withCluster(define(byId), async (cluster) => {
      const { command, query } = callsOf(cluster);
      for (const method of ['list', 'scan', 'count', 'page'])
        await expect(command((db) => db.items[method]({}, { limit: 1 }))).rejects.toMatchObject(
          failed('options after a range'),
        );
      expect(await query((db) => [{}].map((range, at) => db.items.count(range, at)))).toEqual([0]);
    }));

  it('may have an undefined cursor, limit, index or direction, and a number as its prefix', () =>
    withCluster(define(byId), async (cluster) => {
      const { put, command } = callsOf(cluster);
      await put({ id: 1 });
      const unset = { index: undefined, reverse: undefined };
      const counts = await command(({ items }) => [
        items.list({ ...unset, limit: undefined }).length,
        items.page({ ...unset, limit: 1, cursor: undefined }).rows.length,
        items.count({ prefix: 1 }),
        items.count({ prefix: [] }),
        items.count(undefined),
      ]);
      expect(counts).toEqual([1, 1, 1, 1, 1]);
    }));

  it('that has failed leaves its idempotency key to the corrected code', () =>
    withCluster(define(byId), async (cluster) => {
      const { command } = callsOf(cluster);
      const options = { idempotencyKey: 'k' };
      await expect(command((db) => db.items.list({ to: undefined }), options)).rejects.toThrow('undefined');
      expect(await command((db) => db.items.list({}), options)).toEqual([]);
    }));
});

it('a replayed command makes every mistake as before, but a query in that mode fails', async () => {
  const replica = await LoneReplica.start(define(byId, { replicate: 'commands' }));
  for (const item of [{ id: 42, value: new Date(0) }, { id: 'ada' }]) replica.call('put', item);
  const mistakes = [
    [(db) => db.items.count({ to: undefined }), 2],
    [(db) => db.items.count({ prefix: 'ada' }), 1],
    [(db) => db.items.count({ index: 'byValue' }), 0],
    [(db) => db.items.get('42'), undefined],
  ] as const;
  for (const [handler, result] of mistakes) {
    work = handler;
    expect(replica.call('run')).toBe(result);
    expect(() => handler(replica.db)).toThrow(TypeError);
  }
  replica.call('put', { id: '42' });
  expect(idsIn(replica.db)).toEqual([42, '42', 'ada']);
  expect(replica.internals.warnings()).toEqual([expect.stringContaining('items.byValue cannot be read')]);
});

describe('an index', () => {
  const tables = [byId, table((item) => item.id, { byValue: unique((item) => item.value) })];

  it.each(tables)(
    'fails the call for a key of an invalid type, even if the handler catches that (%#)',
    (items) =>
      withCluster(define(items), async (cluster) => {
        const { put, command, query } = callsOf(cluster);
        for (const value of [new Date(0), true, 0n, {}, ['a', false], [null, new Date(0)], [['a']]])
          await expect(put({ id: 1, value })).rejects.toMatchObject(failed('with Number()'));
        const careless = (db) => expect(() => db.items.put({ id: 1, value: true })).toThrow();
        await expect(command(careless)).rejects.toMatchObject(failed('items.byValue'));
        expect(await query(idsIn)).toEqual([]);
      }),
  );

  it.each(tables)('leaves out a row whose key is false or missing (%#)', (items) =>
    withCluster(define(items), async (cluster) => {
      const { put, query } = callsOf(cluster);
      const values = [false, null, undefined, Number.NaN, ['a', null], ['a', null], ['a', Number.NaN], 0, ''];
      for (const [id, value] of values.entries()) await put({ id, value });
      expect(await query((db) => db.items.list({ index: 'byValue' }).map(({ value }) => value))).toEqual([
        0,
        '',
      ]);
    }),
  );

  it.each([
    ['code without the index', table((item) => item.id), {}],
    ['replayed commands', byId, { replicate: 'commands' }],
  ])(
    'cannot be read while it lacks a row from %s, and that row stays readable and deletable',
    (_, items, more) =>
      withCluster(define(items, more), async (cluster) => {
        for (const id of [1, 2]) await callsOf(cluster).put({ id, value: id === 1 ? new Date(0) : 5 });
        await deploy(cluster, define(byId, { versions: { 2: {} } }));
        await cluster.leader.activateVersion(2);
        const { command, query } = callsOf(cluster);
        const count = (db) => db.items.count({ index: 'byValue' });
        await expect(query(count)).rejects.toThrow('items.byValue cannot be read');
        expect(await query(idsIn)).toEqual([1, 2]);
        expect(await command((db) => db.items.delete(1))).toBe(true);
        expect(await query(count)).toBe(1);
        await expectAgreement(cluster);
      }),
  );
});

describe('a key of another type', () => {
  it.each([
    [42, '42'],
    ['-1.5', -1.5],
    [
      ['a', 1, '2'],
      ['a', '1', 2],
    ],
  ])('fails each call that would miss or repeat the row %j', (id, twin) =>
    withCluster(define(byId), async (cluster) => {
      const { put, command, query } = callsOf(cluster);
      await put({ id, value: id });
      for (const handler of [
        ({ items }) => items.get(twin),
        ({ items }) => items.delete(twin),
        ({ items }) => items.put({ id: twin }),
        ({ items }) => items.list({ prefix: [twin].flat() }),
        ({ items }) => items.count({ index: 'byValue', prefix: [twin].flat() }),
        ({ items }) => items.page({ index: 'byValue', prefix: [twin].flat(), limit: 1 }),
      ])
        await expect(command(handler)).rejects.toMatchObject(failed('only with another type'));
      await expect(query(({ items }) => items.get(twin))).rejects.toThrow('only with another type');
      expect(await query(idsIn)).toEqual([id]);
    }),
  );

  it('is valid if it is not the text of a stored number', () =>
    withCluster(define(byId), async (cluster) => {
      const { put, query } = callsOf(cluster);
      const ids = [42, '042', '42.0', ' 42', '43', 0, '', '-0', ['42', 'a'], [42, 'b'], Infinity, 'Infinity'];
      for (const id of ids) await put({ id });
      expect(await query(({ items }) => [items.size, items.get('44'), items.get(['42', 'c'])])).toEqual([
        ids.length,
        undefined,
        undefined,
      ]);
      expect(await query(({ items }) => items.list({ prefix: [42], from: 43 }))).toEqual([]);
    }));

  it('stays usable if both rows are stored already', () =>
    withCluster(define(byId, { replicate: 'commands' }), async (cluster) => {
      for (const id of [42, '42']) await callsOf(cluster).put({ id });
      await deploy(cluster, define(byId, { versions: { 2: {} } }));
      await cluster.leader.activateVersion(2);
      const merge = ({ items }) => [items.put({ ...items.get('42'), id: 42 }), items.delete('42')];
      expect(await callsOf(cluster).command(merge)).toEqual([{ id: 42 }, true]);
    }));

  it('ends a watch when the row appears', () =>
    withCluster(define(byId), async (cluster) => {
      work = ({ items }) => items.get('42') ?? null;
      const watch = define(byId).bind(cluster.follower).look.watch();
      expect((await watch.next()).value).toBeNull();
      await callsOf(cluster).put({ id: 42 });
      await expect(watch.next()).rejects.toThrow('only with another type');
    }));
});

describe('a changed key function', () => {
  const folded = table((item) => item.id.toLowerCase());

  it.each(['log', 'snapshot'])(
    'fails only the calls that concern a row from the %s with another key',
    (source) =>
      withCluster(define(byId), async (cluster) => {
        for (const id of ['Ada', 'bob']) await callsOf(cluster).put({ id });
        await cluster.settle();
        if (source === 'snapshot') await Promise.all(cluster.nodes.map((node) => node.snapshot()));
        await deploy(cluster, define(folded));
        const { put, command, query } = callsOf(cluster);
        for (const handler of [
          ({ items }) => items.get('ada'),
          ({ items }) => items.delete('ada'),
          ({ items }) => items.put({ id: 'ADA' }),
          ({ items }) => items.list({ prefix: ['ada'] }),
          ({ items }) => items.count({ to: 'a' }),
          ({ items }) => [items.delete('Ada'), items.list({ to: undefined })],
          ({ items }) => items.get('ada'),
        ])
          await expect(command(handler)).rejects.toMatchObject(failure('handler-failed'));
        await expect(query(({ items }) => items.get('ada'))).rejects.toThrow('the key function of items');

        for (const id of ['Bob', 'Eve']) await put({ id });
        const harmless = ({ items }) => [
          items.get('Ada'),
          items.count({ from: 'b' }),
          items.count({ to: 'b' }),
        ];
        expect(await query(harmless)).toEqual([{ id: 'Ada' }, 2, 1]);
        await command(({ items }) => [items.delete('Ada'), items.put({ id: 'Ada' })]);
        expect(await query(({ items }) => items.get('ada'))).toEqual({ id: 'Ada' });
        expect(warningsOf(cluster)).toEqual([]);
        await expectAgreement(cluster);
      }),
  );

  it('fails a call that would replace a row which now has another key', () =>
    withCluster(define(byId), async (cluster) => {
      await callsOf(cluster).put({ id: 1, number: 2 });
      await deploy(cluster, define(table((item) => item.number)));
      await expect(callsOf(cluster).put({ id: 3, number: 1 })).rejects.toThrow('the key function of items');
    }));

  it('lets a call replace a row for which it gives no key, as after the renaming of a field', () =>
    withCluster(define(byId), async (cluster) => {
      await callsOf(cluster).put({ id: 1 });
      await deploy(cluster, define(table((item) => item.number)));
      await callsOf(cluster).put({ number: 1 });
      expect(await callsOf(cluster).query(({ items }) => items.list())).toEqual([{ number: 1 }]);
    }));
});

describe.each([
  ['key function', table((item) => Number(item.id)), (item) => item],
  ['type', byId, (item) => ({ id: Number(item.id) })],
])("a migration to a key's other %s", (_, items, converted) => {
  const migrating = (step, check) =>
    withCluster(define(byId), async (cluster) => {
      for (const id of ['1', '2']) await callsOf(cluster).put({ id });
      const migrate = async (db) => {
        for await (const item of db.items) step(db.items, item);
      };
      await deploy(cluster, define(items, { versions: { 2: { migrate } } }));
      await check(cluster.leader.activateVersion(2), cluster);
    });

  it('may look up the new key, and put the new row before it deletes the old one', () =>
    migrating(
      (rows, item) => [rows.get(Number(item.id)), rows.put(converted(item)), rows.delete(item.id)],
      async (activation, cluster) => {
        await activation;
        const found = await callsOf(cluster).query((db) => [db.items.size, db.items.get(2)]);
        expect(found).toEqual([2, converted({ id: '2' })]);
        expect(warningsOf(cluster)).toEqual([]);
      },
    ));

  it('fails its trial if it leaves the old row too', () =>
    migrating(
      (rows, item) => rows.put(converted(item)),
      async (activation, cluster) => {
        await expect(activation).rejects.toMatchObject({ reason: 'migration-failed' });
        expect(await callsOf(cluster).query(idsIn)).toEqual(['1', '2']);
      },
    ));
});

it('a cell that takes the name of a table keeps its rows, and warns', () =>
  withCluster(define(byId), async (cluster) => {
    await callsOf(cluster).put({ id: 1 });
    await deploy(cluster, define(cell(0)));
    expect(warningsOf(cluster)).toEqual([expect.stringContaining('the table items has rows')]);
  }));
