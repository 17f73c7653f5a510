import { spawnSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { moduleWith } from '../service/support.ts';
import { deploy, withCluster } from './cluster.ts';
import { shop } from './writes/shop.ts';

const ROWS = 20;

describe.each(['writes', 'commands'])('with replicate: %s', (replicate) => {
  const tables = { copies: table((item) => item.id) };
  const queries = { sizes: (db) => [db.items.size, db.copies.size] };
  const define = (more = {}) => shop({ replicate, tables, queries, ...more });

  /** Returns the message of the activation's error or null, and the sizes of both tables. */
  async function outcomeOf(migrate) {
    let outcome: unknown;
    await withCluster(define(), async (cluster) => {
      await Promise.all(Array.from({ length: ROWS }, (_, id) => define().bind(cluster.leader).put({ id })));
      await deploy(cluster, define({ versions: { 2: { migrate: (db) => migrate(db, cluster) } } }));
      const error = await cluster.leader.activateVersion(2).then(
        () => null,
        ({ message }) => message,
      );
      await cluster.sleep(2000);
      outcome = [error, ...(await define().bind(cluster.leader).sizes())];
    });
    return outcome;
  }
  const copy = async (db, pause = () => {}) => {
    for await (const item of db.items) {
      await pause();
      db.copies.put(item);
    }
  };

  it.each([
    ['has only begun', (db) => void copy(db)],
    [
      'has not begun yet',
      (db) =>
        void Promise.resolve()
          .then()
          .then()
          .then(() => copy(db)),
    ],
    [
      'waits for I/O in its body',
      async (db, cluster) => {
        void copy(db, () => cluster.sleep(300));
        await cluster.sleep(100);
      },
    ],
  ])('a trial fails if `migrate` returns while a loop %s', async (_, migrate) => {
    const error = expect.stringContaining(
      'a loop over the table items was still running when `migrate` returned',
    );
    expect(await outcomeOf(migrate)).toEqual([error, ROWS, 0]);
  });

  it.each([
    ['awaits its loops', (db) => Promise.all([copy(db), copy(db)]), ROWS],
    [
      'leaves its loop with break',
      async (db) => {
        for await (const item of db.items) if (db.copies.put(item).id === 2) break;
      },
      3,
    ],
    [
      'catches the error of its loop',
      (db) => copy(db, () => Promise.reject(new Error('no'))).catch(() => {}),
      0,
    ],
    [
      'takes one row from an iterator',
      async (db) => db.copies.put((await db.items[Symbol.asyncIterator]().next()).value),
      1,
    ],
  ])('a migration passes if it %s', async (_, migrate, copies) => {
    expect(await outcomeOf(migrate)).toEqual([null, ROWS, copies]);
  });

  it('a migration passes if it leaves a stream of its rows while that reads ahead', async () => {
    const migrate = async (db) => {
      // The buffer is so large that the stream is waiting for the next slice when the loop ends.
      for await (const item of Readable.from(db.items, { highWaterMark: ROWS })) {
        for (let left = 20 * ROWS; left > 0; left -= 1) await null;
        if (db.copies.put(item)) break;
      }
    };
    expect(await outcomeOf(migrate)).toEqual([null, ROWS, 1]);
  });

  it('a refusal names the remedy if a stream closes its source only after `migrate` has returned', async () => {
    async function* idsIn(rows) {
      for await (const { id } of rows) yield id;
    }
    const migrate = async (db) => {
      for await (const id of Readable.from(idsIn(db.items), { highWaterMark: ROWS })) {
        for (let left = 20 * ROWS; left > 0; left -= 1) await null;
        if (db.copies.put({ id })) break;
      }
    };
    expect(await outcomeOf(migrate)).toEqual([
      expect.stringContaining('loop over the table itself'),
      ROWS,
      0,
    ]);
  });

  it.each([
    ['after the activation', 0],
    ['during the activation', 500],
  ])('a loop that begins %s never runs, and is reported', async (_, durationMs) => {
    const ends: unknown[] = [];
    let leader: object;
    const migrate = async (db, cluster) => {
      leader = cluster.leader;
      const end = (outcome) => ends.push(outcome);
      void cluster
        .sleep(durationMs + 200)
        .then(() => copy(db))
        .then(end, end);
      await cluster.sleep(durationMs);
    };
    expect(await outcomeOf(migrate)).toEqual([null, ROWS, 0]);
    expect(ends).toEqual([]);
    expect(leader.status().definition.warnings).toEqual([
      expect.stringContaining('a loop over the table items began after its migration had ended'),
    ]);
  });

  it('a write that follows `migrate` is logged, or else fails the trial', async () => {
    const migrate = async (db) =>
      void db.items.list().map(async (item) => {
        for (let left = 10; left > 0; left -= 1) await null;
        db.copies.put(item);
      });
    const refused = [expect.stringContaining('a write to the table copies was still to come'), ROWS, 0];
    expect(await outcomeOf(migrate)).toEqual(replicate === 'writes' ? [null, ROWS, ROWS] : refused);
  });

  it('a delay that looks like a timestamp fails its call, or warns once if that is replayed, and an endless one passes', () => {
    const definition = define({ timers: { ring() {} } });
    return withCluster(definition, async (cluster) => {
      const api = definition.bind(cluster.leader);
      const events: string[] = [];
      cluster.leader.on('definition-warning', ({ message }) => events.push(message));
      for (const follower of cluster.followers) follower.on('definition-warning', () => {});
      const DAY_MS = 86_400_000;
      for (const delayMs of [
        40 * DAY_MS,
        3650 * DAY_MS,
        36_500 * DAY_MS,
        18_262.5 * DAY_MS,
        1e12,
        2 ** 40,
        2 ** 50,
      ])
        await api.later(['bump', 'far', delayMs]);
      const text = /the timer ring got a number that looks like a timestamp.*`new Date/;
      const calls = Promise.all(['a', 'b'].map((id) => api.later(['ring', id, Date.UTC(2027, 0, 1)])));
      await (replicate === 'writes' ? expect(calls).rejects.toThrow(text) : calls);
      await cluster.sleep(3000);
      expect(events).toEqual(replicate === 'writes' ? [] : [expect.stringMatching(text)]);
      expect(cluster.leader.status().definition.warnings).toEqual(events);
    });
  });
});

it('a loop that has outlived its migration does not end a process that has no listener for rejections', () => {
  const program = moduleWith(`
    import { setTimeout as sleep } from 'node:timers/promises';
    import { defineStateMachine, RaftNode, table } from 'kontiki';
    import { memoryStorage } from 'kontiki/storage';
    import { memoryNetwork } from 'kontiki/transport';
    const move = async (db) => { for await (const row of db.old) db.current.put(row); };
    const storage = memoryStorage();
    const open = async (versions) => {
      const definition = defineStateMachine({
        replicate: 'writes', versions, tables: { old: table((row) => row.id), current: table((row) => row.id) },
        commands: { add: (db, id) => db.old.put({ id }) }, queries: { size: (db) => db.old.size },
      });
      const place = { id: 'a', bootstrap: { members: [{ id: 'a', address: 'a' }] }, transport: memoryNetwork().transport('a') };
      const node = await RaftNode.open({ ...place, storage, stateMachine: definition.create() });
      await node.ready();
      return [node, definition.bind(node)];
    };
    let [node, app] = await open({});
    await Promise.all(Array.from({ length: 100 }, (_, id) => app.add(id)));
    await node.close();
    [node, app] = await open({ 2: { async migrate(db) { move(db); db.old.clear(); } } });
    const { reason } = await node.activateVersion(2).catch((error) => error);
    await sleep(50);
    console.log(reason, await app.size());
    await node.close();`);
  const { status, stdout } = spawnSync(process.execPath, [program], { encoding: 'utf8' });
  expect([status, stdout]).toEqual([0, 'migration-failed 100\n']);
});
