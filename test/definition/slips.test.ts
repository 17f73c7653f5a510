import { spawnSync } from 'node:child_process';
import { table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { moduleWith } from '../service/support.ts';
import { deploy, withCluster } from './cluster.ts';
import { eventsOf, expectAgreement, failure, shop } from './writes/shop.ts';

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

  it('a write that follows `migrate` is logged, or else fails the trial', async () => {
    const migrate = async (db) =>
      void db.items.list().map(async (item) => {
        for (let left = 10; left > 0; left -= 1) await null;
        db.copies.put(item);
      });
    const refused = [expect.stringContaining('a write to the table copies was still to come'), ROWS, 0];
    expect(await outcomeOf(migrate)).toEqual(replicate === 'writes' ? [null, ROWS, ROWS] : refused);
  });

  it('a delay that looks like a timestamp warns once for each timer, and an endless one does not', () => {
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
      for (const id of ['a', 'b']) await api.later(['ring', id, Date.UTC(2027, 0, 1)]);
      await cluster.sleep(3000);
      expect(events).toEqual([
        expect.stringMatching(/^the timer ring got a number that looks like a timestamp.*`new Date/),
      ]);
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

describe('a stack overflow inside a write', () => {
  /** Calls `work` when only about `frames` more calls fit on the stack. */
  function nearEndOfStack(frames: number, work: () => void): void {
    let hasBegun = false;
    const descend = (): number => {
      let left: number;
      try {
        left = descend();
      } catch (error) {
        if (hasBegun) throw error;
        return frames;
      }
      if (left === 0) {
        hasBegun = true;
        work();
      }
      return left - 1;
    };
    descend();
  }
  /** Each step writes to an index, a cell and the dates, so that the overflow meets each of them. */
  const recurse = (db, meta, id) => {
    db.tagged.put({ id, tag: id % 3 });
    db.total.clear();
    meta.timers.set('bump', String(id), new Date(4e12));
    meta.emit('news', id);
    recurse(db, meta, id + 1);
  };
  const overflow = (db, frames, meta) => nearEndOfStack(Number(frames), () => recurse(db, meta, 100));
  const stateOf = (db) => [db.tagged.list(), db.tagged.list({ index: 'tag' }), db.total.get()];
  const definition = shop({
    tables: { tagged: table((row) => row.id, { tag: (row) => row.tag }) },
    commands: {
      tag: (db, id) => db.tagged.put({ id, tag: 0 }),
      overflow,
      state: stateOf,
      retry: (_db, frames, { timers }) => timers.set('overflow', String(frames), -1),
    },
    timers: { overflow },
    queries: { applied: stateOf },
  });

  /** A node of a tree is split at its 65th entry, which takes the most stack. */
  const withFullLeaf = (script) =>
    withCluster(definition, async (cluster) => {
      const api = definition.bind(cluster.follower);
      eventsOf(cluster, 'handler-failed');
      await Promise.all([api.add(7), ...Array.from({ length: 63 }, (_, id) => api.tag(id))]);
      const before = await api.applied();
      await script(api, before, cluster);
      await api.tag(101);
      expect((await api.applied())[0]).toEqual([...before[0], { id: 101, tag: 0 }]);
      await expectAgreement(cluster);
    });

  it('fails only its own command', () =>
    withFullLeaf(async (api, before) => {
      let sequence = await api.announce('first');
      for (let frames = 0; frames < 300; frames += 3) {
        const [failed, state, next] = await Promise.allSettled([
          api.overflow(frames),
          api.state(),
          api.announce(''),
        ]);
        sequence += 1;
        expect(failed.reason).toMatchObject(failure('handler-failed'));
        expect([state.value, next.value]).toEqual([before, sequence]);
      }
    }));

  it('fails only its own timer, and the commands of that batch run afterwards', () =>
    withFullLeaf(async (api, before, cluster) => {
      for (let frames = 0; frames < 120; frames += 3) {
        await api.retry(frames);
        const calls = Array.from({ length: 30 }, (_, at) => cluster.sleep(at).then(() => api.state()));
        for (const state of await Promise.all(calls)) expect(state).toEqual(before);
      }
      expect(cluster.leader.status().definition.failingTimers.count).toBe(40);
    }));
});
