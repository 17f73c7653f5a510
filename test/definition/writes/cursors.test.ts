import { table } from 'kontiki';
import { expect, it } from 'vitest';
import { settle } from '../../../src/definition/base/envelope.ts';
import { TimerTable } from '../../../src/node/time/timer-table.ts';
import { goldenFile } from '../../golden-file.ts';
import { deploy, withCluster } from '../cluster.ts';
import { LoneReplica, refusalOf } from '../lone-replica.ts';
import { expectAgreement, shop } from './shop.ts';

const tables = { items: table((item) => item.id, { salary: (item) => item.salary }) };
const page = (db, range) => db.items.page({ index: 'salary', limit: 1, ...range });
const define = (more = {}) => shop({ tables, queries: { page }, commands: { turn: page }, ...more });
const ITEMS = ['ada@example.org', 'bob@example.org', 'x'.repeat(100), 'z'].map((id, at) => ({
  id,
  salary: at,
}));

const hex = (bytes) => Buffer.from(bytes).toString('hex');
const isPlain = (cursor) => Buffer.from(cursor, 'base64url').includes('ada@');

const SECRET = 'ab'.repeat(32);

/** Returns a replica with the items, and a function that applies an entry. A leader without a secret leaves cursors plain. */
async function replicaWith(first: string | null) {
  const replica = await LoneReplica.start(define());
  const run = (secret: string | null, name = 'add', input: unknown = 0, entryBytesMax = 1000) => {
    const context = { version: 1, entryBytesMax, timers: new TimerTable(), shortage: () => null };
    const draft = replica.internals.evaluation.draft({
      ...context,
      ...(secret !== null && { newSecret: () => secret }),
    });
    draft.reset();
    const { entry } = draft.open('n1', replica.encode(name, input), false)(1);
    replica.apply(entry);
    return entry;
  };
  const [entry] = ITEMS.map((item) => run(first, 'put', item));
  return {
    replica,
    run,
    entry,
    cursor: () => page(replica.db).cursor,
    /** Like `next`, in a command. */
    turn: (cursor) => replica.internals.database.atomically(() => page(replica.db, { cursor }).rows),
    next: (cursor) => settle(replica.machine.query([3, 'page', { cursor }])).rows,
  };
}

it('an encrypted cursor and its secret are written as in the golden file, and come back from its entry and snapshot', async () => {
  const { replica, entry, cursor } = await replicaWith(SECRET);
  const written = {
    entry: hex(entry),
    snapshot: hex(Buffer.concat([...replica.machine.snapshot()])),
    cursors: [cursor(), page(replica.db, { limit: 3 }).cursor],
  };
  const file = await goldenFile(
    'definition/cursors-2.json',
    async () => `${JSON.stringify(written, null, 2)}\n`,
  );
  const golden = JSON.parse(String(file));
  expect(written).toEqual(golden);
  const restored = await new LoneReplica(define()).restore(replica, [Buffer.from(golden.snapshot, 'hex')]);
  expect(golden.cursors.map((cursor) => page(restored.db, { cursor }).rows)).toEqual([
    [ITEMS[1]],
    [ITEMS[3]],
  ]);
  const replayed = await LoneReplica.start(define());
  replayed.apply(Buffer.from(golden.entry, 'hex'));
  expect(page(replayed.db, { cursor: golden.cursors[0] }).rows).toEqual([]);
});

it('an encrypted cursor shows neither its keys nor their exact length', async () => {
  const { replica, cursor } = await replicaWith(SECRET);
  expect(isPlain(cursor())).toBe(false);
  const ranges = [{}, { reverse: true }, { index: undefined }, { limit: 3 }];
  expect(ranges.map((range) => page(replica.db, range).cursor.length)).toEqual([107, 107, 107, 192]);
});

it('an encrypted cursor is refused if it is changed, or belongs to another order or cluster', async () => {
  const { replica, cursor, next } = await replicaWith(SECRET);
  const flipped = (at) =>
    Buffer.from(Buffer.from(cursor(), 'base64url').map((byte, position) => byte ^ Number(position === at)));
  for (const wrong of [
    ...[0, 16, 79].map((at) => flipped(at).toString('base64url')),
    cursor().slice(0, -4),
    `${cursor()} `,
    '',
    [cursor()],
    page(replica.db, { index: undefined }).cursor,
    (await replicaWith('another secret')).cursor(),
  ])
    expect(refusalOf(() => next(wrong))).toEqual({ reason: 'invalid-value', field: 'items.cursor' });
});

it('a cluster that has never issued a plain cursor refuses one, because a caller could forge it', async () => {
  const plain = (await replicaWith(null)).cursor();
  const { next, turn } = await replicaWith(SECRET);
  for (const read of [next, turn]) expect(refusalOf(() => read(plain)).field).toBe('items.cursor');
});

it('plain cursors become encrypted with the next entry, and stay valid in commands', async () => {
  const { run, cursor, next, turn } = await replicaWith(null);
  const plain = cursor();
  run(SECRET);
  expect([plain, cursor()].map(isPlain)).toEqual([true, false]);
  for (const one of [plain, cursor()]) expect(turn(one)).toEqual([ITEMS[1]]);
  expect([next(cursor()), refusalOf(() => next(plain)).field]).toEqual([[ITEMS[1]], 'items.cursor']);
});

it('cursors that 0.12.0 has made plain again get their old secret back, and every stored one stays valid', async () => {
  const { replica, run, cursor, next, turn } = await replicaWith(SECRET);
  const encrypted = cursor();
  replica.internals.database.store('#cursors').put([SECRET, 'plain, reads encrypted'], null);
  const plain = cursor();
  expect([isPlain(plain), next(encrypted)]).toEqual([true, [ITEMS[1]]]);
  run('another secret');
  expect([cursor(), turn(plain)]).toEqual([encrypted, [ITEMS[1]]]);
});

it('a query continues from a plain cursor that it has read in a row, unless its caller has passed that too', () => {
  const queries = {
    page,
    resume: (db, id) => page(db, { cursor: db.marks.get(id).cursor }),
    resumeAll: (db) => db.marks.list().map(({ cursor }) => page(db, { cursor })),
    pageAs: (db, { id, cursor }) => db.marks.get(id) && page(db, { cursor }),
  };
  const more = {
    tables: { ...tables, marks: table((mark) => mark.id) },
    commands: { mark: (db, mark) => db.marks.put(mark) },
    queries,
  };
  return withCluster(define({ ...more, replicate: 'commands' }), async (cluster) => {
    const api = () => define(more).bind(cluster.leader);
    for (const item of ITEMS) await api().put(item);
    const { cursor } = await api().page();
    await api().mark({ id: 'ada', cursor });
    await deploy(cluster, define({ ...more, versions: { 2: {} } }));
    await cluster.leader.activateVersion(2);
    await cluster.settle();
    const pages = [await api().resume('ada'), ...(await api().resumeAll())];
    expect(pages.map(({ rows }) => rows)).toEqual([[ITEMS[1]], [ITEMS[1]]]);
    await expect(api().pageAs({ id: 'ada', cursor })).rejects.toMatchObject({
      details: { field: 'items.cursor' },
    });
  });
});

it("the secret does not count toward the size of the handler's writes", async () => {
  const { run, cursor } = await replicaWith(null);
  run(SECRET, 'add', 1, run(null, 'add', 1).length);
  expect(isPlain(cursor())).toBe(false);
});

it("a new cluster's first cursor is encrypted, and equal in a command and on every member, also after restarts", () =>
  withCluster(define(), async (cluster) => {
    const api = define().bind(cluster.follower);
    const [, , { cursor }] = await Promise.all([api.put(ITEMS[0]), api.put(ITEMS[1]), api.turn()]);
    expect(isPlain(cursor)).toBe(false);
    await cluster.leader.snapshot();
    await deploy(cluster, define());
    for (const node of cluster.nodes) expect((await define().bind(node).page()).cursor).toBe(cursor);
  }));

it('a new cluster issues no plain cursor while one of its members is down', () =>
  withCluster(define(), async (cluster) => {
    const [down, other] = cluster.followers.map(({ id }) => id);
    await cluster.stop(down);
    await deploy(cluster, define(), [cluster.leader.id, other]);
    const api = define().bind(cluster.leader);
    for (const item of ITEMS) await api.put(item);
    expect(isPlain((await api.page()).cursor)).toBe(false);
  }));

it('a new cluster never reads a plain cursor, also if a migration writes its first rows', async () => {
  const plain = (await replicaWith(null)).cursor();
  const migrate = (db) => ITEMS.map((item) => db.items.put(item));
  await withCluster(define(), async (cluster) => {
    await deploy(cluster, define({ versions: { 2: { migrate } } }));
    await cluster.leader.activateVersion(2);
    const api = define().bind(cluster.leader);
    expect(isPlain((await api.page()).cursor)).toBe(false);
    await expect(api.turn({ cursor: plain })).rejects.toMatchObject({ details: { field: 'items.cursor' } });
  });
});

it('an idle cluster encrypts its cursors after a changeover, and a watch gets the new one', () =>
  withCluster(define({ replicate: 'commands' }), async (cluster) => {
    for (const item of ITEMS) await define().bind(cluster.leader).put(item);
    await deploy(cluster, define({ versions: { 2: {} } }));
    const api = define().bind(cluster.follower);
    const watch = api.page.watch();
    const plain = (await watch.next()).value.cursor;
    await cluster.leader.activateVersion(2);
    expect([plain, (await watch.next()).value.cursor].map(isPlain)).toEqual([true, false]);
    await watch.return();
    expect((await api.turn({ cursor: plain })).rows).toEqual([ITEMS[1]]);
    const refusal = { details: { field: 'items.cursor' } };
    await expect(api.page({ cursor: plain })).rejects.toMatchObject(refusal);
    await expect(api.page.watch({ cursor: plain }).next()).rejects.toMatchObject(refusal);
    await expectAgreement(cluster);
    const { commitIndex } = cluster.leader.status();
    await cluster.sleep(10_000);
    expect(cluster.leader.status().commitIndex).toBe(commitIndex);
  }));
