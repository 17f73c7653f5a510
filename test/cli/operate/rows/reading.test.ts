import { table } from 'kontiki';
import { expect, it } from 'vitest';
import { rowsCommand } from '../../../../cli/operate/rows/rows.ts';
import { ACK_WITHIN_MS } from '../../../../src/node/admin/admin-call.ts';
import { deploy } from '../../../definition/cluster.ts';
import { shop } from '../../../definition/writes/shop.ts';
import { Total } from '../../../node/nodes.ts';
import { Operator, served } from '../cluster/operator.ts';
import { items, linesOf, pipe, textOf, withRows } from './shop-operator.ts';

const TEXT = 'x'.repeat(4000);

it('lists the declared tables, and no internal one', () =>
  withRows(async ({ api, rows }) => {
    await api.put({ id: 1 }, { idempotencyKey: 'k' });
    expect(JSON.parse((await rows([], { json: true })).out).tables).toEqual([
      { name: 'items', kind: 'table', rows: 1, bytes: 21 },
      { name: 'total', kind: 'cell', rows: 0, bytes: 0 },
      { name: 'users', kind: 'table', rows: 0, bytes: 0 },
    ]);
    expect(await rows(['#manifest'])).toMatchObject({ code: 2, out: '' });
    expect((await rows(['item'])).err).toContain('did you mean items?');
    expect(await rows(['users'])).toEqual({ code: 0, out: '', err: 'users has no rows.\n' });
  }));

it('selects by key, and by whole parts of a key', () =>
  withRows(async ({ api, rows }) => {
    for (const id of ['7', 'os', ['os', 1], ['os', 2], 'os\0', 'oslo']) await api.put({ id });
    const ids = async (...args) => linesOf(await rows(...args)).map(({ id }) => id);
    expect(await ids(['items', 'os'])).toEqual(['os']);
    expect(await ids(['items', '["os",2]'])).toEqual([['os', 2]]);
    expect(await ids(['items'], { prefix: 'os' })).toEqual(['os', ['os', 1], ['os', 2]]);
    expect(await rows(['items', '7'])).toMatchObject({
      code: 1,
      err: expect.stringContaining(`write '"7"'`),
    });
  }));

it('selects by a key of an index, or by its whole parts, in the order of that index', () => {
  const items = table(({ id }) => id, { place: ({ place }) => place });
  const placed = shop({ tables: { items } });
  return withRows(
    async ({ cluster, rows, operator }) => {
      const places = ['oslo', ['os', 0], 'os', 'os\0', 'os', undefined];
      for (const [at, place] of places.entries())
        await placed.bind(cluster.leader).put({ id: `k${at}`, place });
      const ids = async (words, flags) =>
        linesOf(await rows(words, { index: 'place', ...flags })).map(({ id }) => id);
      expect(await ids(['items'])).toEqual(['k2', 'k4', 'k1', 'k3', 'k0']);
      expect(await ids(['items', 'os'])).toEqual(['k2', 'k4']);
      expect(await ids(['items'], { prefix: 'os' })).toEqual(['k2', 'k4', 'k1']);
      const terminal = operator.environment({ liveColumns: 80 });
      expect((await rows(['items', '["os",0]'], { index: 'place' }, terminal)).out).toMatch(/^KEY.*\n"k1" /);
      for (const [words, flags, code, message] of [
        [['items', 'lima'], {}, 1, 'the index items.place has no row with the key "lima"'],
        [['items', 'lima'], {}, 1, 'pass their first parts as --prefix'],
        [['items'], { index: 'city' }, 2, 'has no index city; its indexes are place'],
        [['total'], {}, 2, 'has no index place'],
        [[], {}, 2, 'expected a table'],
        [['items'], { backup: 'file' }, 2, 'a backup holds no indexes'],
        [['delete', 'items', 'os'], {}, 2, 'only by its own key'],
      ])
        expect(await rows(words, { index: 'place', ...flags })).toMatchObject({
          code,
          out: '',
          err: expect.stringContaining(message),
        });
    },
    () => ({ stateMachine: placed.create() }),
  );
});

it('refuses an index that would lack a row', () =>
  withRows(async ({ cluster, rows }) => {
    await shop().bind(cluster.leader).put({ id: 1 });
    await deploy(
      cluster,
      shop({ tables: { items: table(({ id }) => id, { name: ({ name }) => name.trim() }) } }),
    );
    expect(await rows(['items'], { index: 'name' })).toMatchObject({
      code: 1,
      err: expect.stringContaining('fails for a stored row'),
    });
  }));

it('gives a terminal a table that a row cannot control', () =>
  withRows(async ({ api, rows, operator }) => {
    await api.fill([200, '']);
    await api.put({ id: ['a', 1], at: new Date(0) });
    await api.put({ id: ['a', '\x9b'], '\x1b[2J': 5n });
    const { out } = await rows(['items'], { prefix: 'a' }, operator.environment({ liveColumns: 80 }));
    expect(out.split('\n')).toEqual([
      'KEY             id              at                        \\u001b[2J',
      '["a",1]         ["a",1]         1970-01-01T00:00:00.000Z',
      '["a","\\u009b"]  ["a","\\u009b"]                            5n',
      '',
    ]);
  }));

it('shortens large rows on a terminal, unless there is only one', () =>
  withRows(async ({ api, rows, operator }) => {
    const large = 'x'.repeat(100_000);
    const shown = async (...words) => (await rows(words, {}, operator.environment({ liveColumns: 80 }))).out;
    await api.fill([3, large]);
    expect((await shown('items')).match(/x\.{3}$/gm)).toHaveLength(3);
    expect(await shown('items', '1')).toContain(large);
  }));

/** Exports many chunks, and runs `meanwhile` while the reader pauses after the first. */
async function exportWith({ api, rows, operator }, meanwhile) {
  await api.fill([200, TEXT]);
  const env = operator.environment();
  env.drained = async () => env.printed.length === 1 && meanwhile(env);
  return rows(['items'], {}, env);
}

it('exports one state with its progress, while the rows and the leader change', () =>
  withRows(async (world) => {
    const exported = await exportWith(world, async (env) => {
      env.nowMs += 10_000;
      await world.api.fill([300, 'new']);
      await world.cluster.leader.transferLeadership();
    });
    expect(exported).toMatchObject({ code: 0, err: 'printed 17 of 200 rows\n' });
    expect(linesOf(exported)).toEqual(Array.from({ length: 200 }, (_, id) => ({ id, text: TEXT })));
  }));

it.each([
  ['its member stops', 1, ({ cluster }) => cluster.stop(cluster.leader.id)],
  ['Ctrl-C is pressed', 130, (_, env) => env.interrupt()],
  ['its reader abandons it', 3, ({ cluster }) => cluster.sleep(ACK_WITHIN_MS + 1000)],
])('an export fails, and ends on the member, if %s', (_, code, event) =>
  withRows(async (world) => {
    const exported = await exportWith(world, (env) => event(world, env));
    expect(exported).toMatchObject({
      code,
      err: expect.stringContaining(`incomplete: it ends after ${linesOf(exported).length} rows`),
    });
    await world.cluster.sleep(100);
    expect(world.audited.map(({ phase }) => phase)).toEqual(['started', 'failed']);
  }),
);

it('says what is missing while the cluster replicates commands', () =>
  withRows(
    async ({ cluster, rows }) => {
      expect(await rows([])).toMatchObject({
        code: 1,
        err: expect.stringMatching(/'writes'`, which is not active.*has `replicate: 'commands'`/),
      });
      await deploy(cluster, shop({ versions: { 2: {} } }));
      expect((await rows(['put', 'total', '1'])).err).toMatch(/not active.*kontiki status/);
      await cluster.leader.activateVersion(2);
      expect(await rows(['total'])).toMatchObject({ code: 0, out: '0\n' });
    },
    () => ({ stateMachine: shop({ replicate: 'commands' }).create() }),
  ));

it("waits for a new cluster's activation, and names the cause if that does not come", () => {
  const operator = new Operator();
  const { cluster } = operator;
  const rows = (words, flags, env) => operator.run(rowsCommand, { words, ...flags }, env);
  cluster.ids = ['a', 'b', 'c'];
  const start = (id, version) => cluster.start(id, { ...served, stateMachine: shop(version).create() });
  return cluster.play(async () => {
    // The leader activates nothing while a member has another mode.
    await Promise.all([start('a'), start('b'), start('c', { replicate: 'commands' })]);
    await cluster.until(() => cluster.nodes.some((node) => node.status().role === 'leader'));
    expect((await rows(['total'])).err).toMatch(/not active.*kontiki status/);
    const imported = pipe({ rows, operator }, 'items', textOf(items(3)));
    await cluster.sleep(300);
    await start('c');
    expect(await imported).toMatchObject({ code: 0 });
    expect(await shop().bind(cluster.leader).items()).toEqual(items(3));
    await cluster.close();
  });
});

it('refuses a state machine without tables', () =>
  withRows(
    async ({ rows }) =>
      expect(await rows([])).toMatchObject({ code: 2, err: expect.stringContaining('defineStateMachine') }),
    () => ({ stateMachine: new Total() }),
  ));
