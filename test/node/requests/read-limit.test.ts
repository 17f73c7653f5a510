import { CommandRefused, cell, defineStateMachine, msgpackCodec, RaftNode, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { Coordinator, coordination } from 'kontiki/coordination';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it, onTestFinished } from 'vitest';
import { deploy } from '../../definition/cluster.ts';
import { Viewer } from '../../definition/watches/board.ts';
import { stillHeld } from '../../support/garbage.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const LIMIT = 100_000;
/** Weighs 96 bytes for each object. */
const parts = (count: number) => Array.from({ length: count }, () => ({}));
/** A row weighs nearly 10,000 bytes. */
const [ROWS, FITTING] = [30, 10];
const TOO_LARGE = { name: 'ReadFailed', reason: 'too-large' };
const failedReadsOf = (node) => node.metrics().raft_reads_failed_total[0].value;

let runs = 0;
const count = (db, range) => db.rows.list(range).length;
const ignoring = (db) => {
  try {
    return count(db, {});
  } catch {
    return 0;
  }
};
const definitionOf = (replicate: 'commands' | 'writes', changes = {}) =>
  defineStateMachine({
    replicate,
    tables: { rows: table((row) => row.id), counted: cell(0) },
    commands: {
      add: (db, id) => void db.rows.put({ id, parts: parts(100) }),
      count: (db, range) => db.counted.set(count(db, range)),
      countIgnoring: (db) => db.counted.set(ignoring(db)),
      countLater: (_db, _input, { timers }) => timers.set('count', '', 0),
    },
    timers: { count: (db) => void db.counted.set(count(db, {})) },
    queries: {
      counted: (db) => db.counted.get(),
      list(db, range) {
        runs += 1;
        return db.rows.list(range);
      },
      page: (db, limit) => db.rows.page({ limit }).rows.length,
      ignoring,
      scanned: (db) => db.rows.scan().reduce((sum) => sum + 1, 0),
      paged(db) {
        let [sum, cursor] = [0, null];
        do {
          const page = db.rows.page({ limit: FITTING, cursor });
          [sum, cursor] = [sum + page.rows.length, page.cursor];
        } while (cursor !== null);
        return sum;
      },
      repeated: (db, times) => Array(times).fill(db.rows.get(0)),
      refusing(db, times) {
        throw new CommandRefused('no', Array(times).fill(db.rows.get(0)));
      },
      circular() {
        const pair = [];
        pair.push(pair, pair);
        return pair;
      },
    },
    ...changes,
  });

function play(create, script, options = {}) {
  const cluster = new VirtualCluster(create);
  cluster.options = { requestWeightMax: LIMIT, forwardProposals: true, serveClients: true, ...options };
  return cluster.play(async () => {
    await cluster.startAll();
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    await script({ cluster, client });
    await client.close();
    await cluster.close();
  });
}

function withRows(replicate: 'commands' | 'writes', script) {
  const definition = definitionOf(replicate);
  return play(
    () => definition.create(),
    async ({ cluster, client }) => {
      const api = definition.bind(client);
      for (let id = 0; id < ROWS; id += 1) await api.add(id);
      await script({ cluster, api, local: definition.bind(cluster.follower) });
    },
  );
}

describe.each(['writes', 'commands'] as const)("with '%s', a query", (replicate) => {
  it('fails once if a list exceeds the limit, names the remedies, and is counted', () =>
    withRows(replicate, async ({ cluster, api, local }) => {
      runs = 0;
      for (const caller of [api, local])
        await expect(caller.list({})).rejects.toMatchObject({
          ...TOO_LARGE,
          message: expect.stringMatching(/first 11 rows .* \(100000\).*db\.rows\.scan\(range\).*page\(\)/),
        });
      expect(runs).toBe(2);
      for (const node of [cluster.leader, cluster.follower]) expect(failedReadsOf(node)).toBe(1);
      await expect(api.page(FITTING + 1)).rejects.toMatchObject(TOO_LARGE);
    }));

  it('may list rows just within the limit, and read any number in pages or with a scan', () =>
    withRows(replicate, async ({ api }) => {
      expect(await api.list({ limit: FITTING })).toHaveLength(FITTING);
      expect([await api.page(FITTING), await api.paged(), await api.scanned()]).toEqual([
        FITTING,
        ROWS,
        ROWS,
      ]);
    }));

  it('fails even if it catches the error, and does not affect the next command', () =>
    withRows(replicate, async ({ api }) => {
      await expect(api.ignoring()).rejects.toMatchObject(TOO_LARGE);
      expect([await api.count({ limit: 1 }), await api.counted()]).toEqual([1, 1]);
    }));

  it('fails if its answer or the details of its refusal exceed the limit', () =>
    withRows(replicate, async ({ api, local }) => {
      for (const query of [api.repeated, local.repeated, api.refusing])
        await expect(query(1e6)).rejects.toMatchObject(TOO_LARGE);
      expect(await api.repeated(FITTING)).toHaveLength(FITTING);
      await expect(api.refusing(FITTING)).rejects.toThrow(CommandRefused);
      await expect(api.circular()).rejects.toThrow('is circular');
    }));

  it('ends its watch once the result has outgrown the limit', () =>
    withRows(replicate, async ({ cluster, api, local }) => {
      const viewers = [api, local].map(({ list }) => new Viewer(list.watch({ from: ROWS - FITTING })));
      await cluster.sleep(500);
      await api.add(ROWS);
      await cluster.sleep(500);
      for (const { values, error } of viewers) expect([values.length, error]).toMatchObject([1, TOO_LARGE]);
      for (const node of cluster.nodes) expect(node.metrics().raft_watch_bytes).toBe(0);
    }));
});

describe('a list of thousands of rows', () => {
  /** A row without parts weighs about 100 bytes, so these take a fifth of the limit. */
  const LENGTH = 4000;
  const definition = defineStateMachine({
    tables: { rows: table((row) => row.id) },
    commands: {
      put(db, [from, to, step, size]) {
        for (let id = from; id < to; id += step) db.rows.put(size ? { id, parts: parts(size) } : { id });
      },
    },
    queries: { count, page: (db, range) => db.rows.page(range).rows.length },
  });
  const withList = (heavy: number[], script) =>
    play(
      () => definition.create(),
      async ({ client }) => {
        const api = definition.bind(client);
        for (let from = 0; from < LENGTH; from += 1000) await api.put([from, from + 1000, 1, 0]);
        await api.put(heavy);
        await script(api);
      },
      { requestWeightMax: 20 * LIMIT },
    );

  it('is refused by a sample, before its rows are decoded, and only for the rows that it would hold', () =>
    withList([1500, 3000, 1, 20], async (api) => {
      const early = { ...TOO_LARGE, message: expect.stringContaining('would weigh at least') };
      await expect(api.count({})).rejects.toMatchObject(early);
      await expect(api.page({ limit: LENGTH, reverse: true })).rejects.toMatchObject(early);
      expect(await api.count({ limit: 1500 })).toBe(1500);
      expect(await api.count({ to: 1500, reverse: true })).toBe(1500);
      expect(await api.count({ reverse: true, limit: 1400 })).toBe(1400);
    }));

  it.each([
    ['a few are huge', [1024, LENGTH, 1000, 5000]],
    ['every second is heavy', [0, LENGTH, 2, 6]],
  ])('is not refused within the limit if %s', (_, heavy) =>
    withList(heavy, async (api) => expect(await api.count({})).toBe(LENGTH)),
  );
});

describe('a handler that only the leader runs', () => {
  it('fails if it lists too much, even if it catches the error, and keeps its idempotency key', () =>
    withRows('writes', async ({ api }) => {
      const failure = {
        name: 'CommandFailed',
        reason: 'too-large',
        message: expect.stringContaining('scan'),
      };
      await expect(api.count({}, { idempotencyKey: 'k' })).rejects.toMatchObject(failure);
      await expect(api.countIgnoring()).rejects.toMatchObject(failure);
      expect(await api.count({ limit: FITTING }, { idempotencyKey: 'k' })).toBe(FITTING);
    }));

  it('is reported and retried as a timer, through elections, and runs once it scans', () =>
    withRows('writes', async ({ cluster, api }) => {
      const failures = [];
      cluster.leader.on('handler-failed', ({ error }) => failures.push(error.message));
      await api.countLater();
      await cluster.sleep(500);
      await cluster.leader.transferLeadership(cluster.follower.id);
      await cluster.sleep(1500);
      expect(failures).toEqual([expect.stringContaining('db.rows.scan(range)')]);
      for (const node of cluster.nodes)
        expect(node.status().definition.failingTimers).toEqual({
          count: 1,
          example: { name: 'count:', attempts: 2, message: failures[0] },
        });
      const timers = { count: (db) => void db.counted.set(db.rows.scan().reduce((sum) => sum + 1, 0)) };
      await deploy(cluster, definitionOf('writes', { timers }));
      await cluster.sleep(20_000);
      expect(await api.counted()).toBe(ROWS);
    }));

  it('fails the trial of its migration if it lists too much', () =>
    withRows('writes', async ({ cluster }) => {
      await deploy(cluster, definitionOf('writes', { versions: { 2: { migrate: ignoring } } }));
      await expect(cluster.leader.activateVersion(2)).rejects.toThrow('db.rows.scan(range)');
    }));
});

it('a replayed command, timer or migration lists any number of rows', () =>
  withRows('commands', async ({ cluster, api }) => {
    expect([await api.count({}), await api.count({ limit: 1 })]).toEqual([ROWS, 1]);
    await api.countLater();
    await cluster.sleep(500);
    const migrate = (db) => db.counted.set(db.counted.get() + count(db, {}));
    await deploy(cluster, definitionOf('commands', { versions: { 2: { migrate } } }));
    await cluster.leader.activateVersion(2);
    expect(await api.counted()).toBe(2 * ROWS);
  }));

describe('the answer of a hand-written state machine', () => {
  const answers = {
    objects: parts,
    map: (size) => new Map(parts(size).entries()),
    later: async (size) => parts(size),
    text: (size) => ['x'.repeat(size)],
  };
  const create = () => ({ apply() {}, query: ([kind, size]) => answers[kind](size) });

  it('is refused if its copy, or the form that a client decodes, exceeds the limit', () =>
    play(create, async ({ cluster, client }) => {
      for (const kind of ['objects', 'later'])
        for (const target of [cluster.leader, client]) {
          await expect(target.read([kind, 1100])).rejects.toMatchObject(TOO_LARGE);
          expect(await target.read([kind, 500])).toHaveLength(500);
        }
      await expect(cluster.leader.read(['map', 500])).rejects.toMatchObject(TOO_LARGE);
      expect(failedReadsOf(cluster.leader)).toBe(5);
    }));

  it('may hold any text for a caller on its node, because the copy shares that', () =>
    play(create, async ({ cluster }) => {
      expect(await cluster.leader.read(['text', 2 * LIMIT])).toHaveLength(1);
    }));

  it('is not weighed with a codec of its own', () =>
    play(create, async ({ client }) => expect(await client.read(['objects', 5000])).toHaveLength(5000), {
      answerCodec: msgpackCodec(),
    }));
});

it('a member refuses a list of keys that exceeds the limit, but not its pages, a mirror or the list of a client', () =>
  play(
    () => coordination().stateMachine,
    async ({ cluster, client }) => {
      const platform = cluster.clientPlatform;
      const [own, remote] = [cluster.follower, client].map((target) => new Coordinator(target, { platform }));
      for (let at = 0; at < ROWS; at += 1) await remote.kv.put(`k${at}`, parts(100));
      const refusal = { ...TOO_LARGE, message: expect.stringContaining('range()') };
      await expect(own.kv.list()).rejects.toMatchObject(refusal);
      await expect(own.kv.range()).rejects.toMatchObject(refusal);
      expect((await own.kv.range({ limit: 9 })).entries).toHaveLength(9);
      expect((await own.kv.mirror('k')).size).toBe(ROWS);
      expect((await remote.kv.list()).entries).toHaveLength(ROWS);
      await Promise.all([own.close(), remote.close()]);
    },
  ));

it.each([100, 990])('a value of %i levels does not exempt its list of keys from the limit', (levels) =>
  play(
    () => coordination().stateMachine,
    async ({ cluster }) => {
      const own = new Coordinator(cluster.leader, { platform: cluster.clientPlatform });
      await own.kv.put('deep', JSON.parse('['.repeat(levels) + ']'.repeat(levels)));
      expect((await own.kv.list()).entries).toHaveLength(1);
      for (let at = 0; at < ROWS; at += 1) await own.kv.put(`k${at}`, parts(200));
      await expect(own.kv.list()).rejects.toMatchObject(TOO_LARGE);
      await own.close();
    },
    { requestWeightMax: 3 * LIMIT },
  ),
);

it('a node keeps no answer while a read of the same turn is still pending', async () => {
  const slow = Promise.withResolvers();
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine: { apply() {}, query: (isSlow) => (isSlow ? slow.promise : {}) },
  });
  onTestFinished(() => node.close());
  const pending = node.read(true);
  const answer = await node.read(false).then((one) => new WeakRef(one));
  expect(await stillHeld(new Map([['the answer', answer]]), 0)).toEqual([]);
  slow.resolve(1);
  expect(await pending).toBe(1);
});
