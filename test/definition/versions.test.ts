import { cell, defineStateMachine, encodeItems, hooks, table } from 'kontiki';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { deploy, failedStart, withCluster } from './cluster.ts';

const first = {
  replicate: 'commands',
  tables: { notes: table((note) => note.id), total: cell(0) },
  commands: {
    add: (db, amount) => db.total.set(db.total.get() + amount),
    note(db, id, { timers }) {
      timers.set('forget', id, 20_000);
      db.notes.put({ id });
    },
  },
  timers: { forget: (db, id) => void db.notes.delete(id) },
  queries: { total: (db) => db.total.get(), notes: (db, range) => db.notes.list(range) },
};
const double = (db) => db.total.set(2 * db.total.get());
const release = (changes = {}) => defineStateMachine({ ...first, ...changes });
const v1 = release();
const unlisted = release({ commands: { ...first.commands, double } });
const v2 = release({ commands: { ...first.commands, double }, versions: { 2: { commands: ['double'] } } });

beforeEach(() => {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  return () => warnings.mockRestore();
});

const verdictOf = async (cluster: VirtualCluster) => (await cluster.leader.checkConsistency()).verdict;
const snapshotAll = async (cluster: VirtualCluster) => {
  await cluster.settle();
  for (const node of cluster.nodes) await node.snapshot();
};

describe('a new command', () => {
  it.each([
    ['is listed', v2, '`kontiki upgrade 2`'],
    ['is not listed', unlisted, "`versions: { 2: { commands: ['double'] } }`"],
  ])('that %s is refused alike by old and new replicas, also in a replay', (_, next, advice) =>
    withCluster(v1, async (cluster) => {
      await v1.bind(cluster.leader).add(3);
      for (const id of cluster.ids) {
        await deploy(cluster, next, [id]);
        for (const node of cluster.nodes)
          await expect(next.bind(node).double()).rejects.toMatchObject({
            message: expect.stringContaining(advice),
            details: { reason: 'unknown-command' },
          });
        expect(await verdictOf(cluster)).toBe('agreed');
      }
      await deploy(cluster, v2);
      await cluster.leader.activateVersion(2);
      expect(await v2.bind(cluster.follower).double()).toBe(6);
      await deploy(cluster, v2, ['n1']);
      expect(await v2.bind(cluster.node('n1')).total()).toBe(6);
    }),
  );

  it('that is not listed causes a warning at the start of its first replica, and a listed one does not', () =>
    withCluster(v1, async (cluster) => {
      await deploy(cluster, v2, ['n1']);
      expect(process.emitWarning).not.toHaveBeenCalled();
      await deploy(cluster, unlisted, ['n1']);
      expect(vi.mocked(process.emitWarning).mock.calls).toEqual([
        [
          expect.stringContaining('version 1 has no command double'),
          expect.objectContaining({ code: 'KONTIKI_COMMAND_UNLISTED' }),
        ],
      ]);
    }));

  it('is not activated while a member has other commands in that version', () =>
    withCluster(v1, async (cluster) => {
      await deploy(cluster, release({ versions: { 2: {} } }));
      await deploy(cluster, v2, ['n1']);
      await expect(cluster.leader.activateVersion(2)).rejects.toThrow('has other commands in version 2');
      await deploy(cluster, v2, ['n2', 'n3']);
      await cluster.leader.activateVersion(2);
    }));

  it('works at once in a new cluster, which runs no migration', () => {
    const migrate = (db) => void db.total.set(100);
    const seeded = release({
      commands: { ...first.commands, double },
      versions: { 2: { commands: ['double'], migrate } },
    });
    return withCluster(seeded, async (cluster) => expect(await seeded.bind(cluster.leader).double()).toBe(0));
  });
});

it('a new cluster of two releases starts at the version that both have', async () => {
  const cluster = new VirtualCluster((id) => (id === 'n2' ? v1 : v2).create());
  await cluster.play(async () => {
    await cluster.startAll();
    expect(await v1.bind(cluster.leader).add(1)).toBe(1);
    expect(cluster.leader.status().versions.active.stateMachine).toBe(1);
    await cluster.close();
  });
});

it('a new cluster whose members have different commands says why it takes none', async () => {
  const cluster = new VirtualCluster((id) => (id === 'n2' ? v1 : unlisted).create());
  await cluster.play(async () => {
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.elected();
    await expect(v1.bind(cluster.leader).add(1)).rejects.toThrow('have the same commands');
    await deploy(cluster, unlisted, ['n2']);
    expect(await v1.bind(cluster.leader).add(1)).toBe(1);
    await cluster.close();
  });
});

describe('a release stops, and keeps its data, if it lacks', () => {
  const withoutNotes = { commands: { ...first.commands, note() {} } };
  const handWritten = { apply() {}, query() {}, [hooks]: { events: {}, stamps: { mode: 'required' } } };
  it.each([
    [
      'a command of the log',
      false,
      release({ commands: { add: first.commands.add } }).create(),
      'lacks note of the commands of version 1',
    ],
    [
      'a command of the snapshot',
      true,
      release({ commands: { add: first.commands.add } }).create(),
      'lacks note of the commands of version 1',
    ],
    [
      'the handler of a timer in the log',
      false,
      release({ timers: {} }).create(),
      'timer forget is not declared',
    ],
    [
      'the handler of a pending timer',
      true,
      release({ ...withoutNotes, timers: {} }).create(),
      'pending timer forget',
    ],
    [
      'a table with rows',
      true,
      release({ ...withoutNotes, tables: { total: cell(0) } }).create(),
      'rows of the table notes',
    ],
    [
      'the key of a table',
      true,
      release({ tables: { ...first.tables, notes: table((note) => [note.id, 1]) } }).create(),
      'other keys than before',
    ],
    ['the version of the log', false, release({ minVersion: 2 }).create(), '`minVersion` is 2'],
    ['the definition', false, handWritten, 'written for a state machine from defineStateMachine'],
  ])('%s', (_, hasSnapshot, stateMachine, message) =>
    withCluster(v1, async (cluster) => {
      await v1.bind(cluster.leader).note('a');
      await (hasSnapshot ? snapshotAll(cluster) : cluster.settle());
      expect(await failedStart(cluster, 'n1', stateMachine)).toMatchObject({
        name: 'StateMachineFailed',
        message: expect.stringContaining(message),
      });
      const node = await cluster.start('n1');
      expect(await v1.bind(node).notes(undefined, { consistency: 'local' })).toEqual([{ id: 'a' }]);
    }),
  );

  it.each([false, true])(
    'the hand-written state machine that wrote its data (snapshot: %s)',
    (hasSnapshot) => {
      const create = () => ({
        apply() {},
        query() {},
        snapshot: () => encodeItems([['a', 1]]),
        restore() {},
      });
      return withCluster({ create }, async (cluster) => {
        await cluster.leader.propose(1);
        await (hasSnapshot ? snapshotAll(cluster) : cluster.settle());
        expect((await failedStart(cluster, 'n1', v1.create())).message).toMatch(
          /not written (by|for) a state machine from/,
        );
      });
    },
  );
});

it('a new table and index need no version, and an empty table and an idle timer can go', () =>
  withCluster(v1, async (cluster) => {
    const indexed = release({
      tables: {
        ...first.tables,
        notes: table((note) => note.id, { length: ({ id }) => (id === 'x' ? null : id.length) }),
        spare: cell(1),
      },
    });
    for (const id of ['aa', 'b']) await v1.bind(cluster.leader).note(id);
    await snapshotAll(cluster);
    await deploy(cluster, indexed, ['n1']);
    // The index has no key for this row, which must not make its replica refuse the command.
    await v1.bind(cluster.node('n1')).note('x');
    expect(await indexed.bind(cluster.node('n1')).notes({ index: 'length' })).toEqual([
      { id: 'b' },
      { id: 'aa' },
    ]);
    expect(await verdictOf(cluster)).toBe('agreed');
    await snapshotAll(cluster);
    await deploy(cluster, v1, ['n1']);
    expect(await verdictOf(cluster)).toBe('agreed');
  }));

it('a version retires a command and empties a table, and then their code can go', () =>
  withCluster(v1, async (cluster) => {
    const migrate = (db) => {
      db.total.set(db.notes.size);
      db.notes.clear();
    };
    const retiring = release({ versions: { 2: { retired: ['note'], migrate } } });
    await v1.bind(cluster.leader).note('a', { idempotencyKey: 'k' });
    await deploy(cluster, retiring);
    await retiring.bind(cluster.leader).note('b');
    await cluster.leader.activateVersion(2);
    await expect(retiring.bind(cluster.leader).note('c')).rejects.toThrow('version 2 has no command note');
    // A retry of a call from before still gets its result.
    await retiring.bind(cluster.leader).note('a', { idempotencyKey: 'k' });
    await snapshotAll(cluster);
    const slim = defineStateMachine({
      replicate: 'commands',
      tables: { total: cell(0) },
      commands: { add: first.commands.add },
      timers: { forget() {} },
      queries: {},
      minVersion: 2,
    });
    await deploy(cluster, slim);
    expect(await slim.bind(cluster.leader).add(1)).toBe(3);
    expect(await verdictOf(cluster)).toBe('agreed');
  }));

it('a trial changes nothing, a failed one activates nothing, and a migration sees each row once', () =>
  withCluster(v1, async (cluster) => {
    const migrate = async (db) => {
      for await (const { id } of db.notes) {
        db.notes.put({ id: `${id}2` });
        if (id === 'bad') throw new Error('a bad row');
      }
    };
    const next = release({ versions: { 2: { migrate } } });
    const notes = async () => (await next.bind(cluster.leader).notes()).map(({ id }) => id);
    await v1.bind(cluster.leader).note('a');
    await deploy(cluster, next);
    await cluster.leader.activateVersion(2, { dryRun: true });
    await v1.bind(cluster.leader).note('bad');
    await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject({ reason: 'migration-failed' });
    expect(await notes()).toEqual(['a', 'bad']);
    await cluster.sleep(21_000);
    await v1.bind(cluster.leader).note('c');
    await cluster.leader.activateVersion(2);
    expect(await notes()).toEqual(['c', 'c2']);
    expect(await verdictOf(cluster)).toBe('agreed');
  }));

it('a query gets the version of the state, before and after its migration, a replay and a restore', () =>
  withCluster(v1, async (cluster) => {
    const inCents = release({
      queries: { total: (db, _input, { version }) => db.total.get() / (version < 2 ? 1 : 100) },
      versions: { 2: { migrate: (db) => void db.total.set(100 * db.total.get()) } },
    });
    await v1.bind(cluster.leader).add(3);
    for (const step of [
      () => deploy(cluster, inCents),
      () => cluster.leader.activateVersion(2, { dryRun: true }),
      () => cluster.leader.activateVersion(2),
      () => deploy(cluster, inCents, ['n1']),
      () => snapshotAll(cluster).then(() => deploy(cluster, inCents, ['n1'])),
    ]) {
      await step();
      for (const node of cluster.nodes) expect(await inCents.bind(node).total()).toBe(3);
    }
  }));

it('a new cluster names the member whose commands it is waiting to learn', async () => {
  const cluster = new VirtualCluster(() => v1.create());
  await cluster.play(async () => {
    for (const id of cluster.ids)
      await cluster.start(id, id === 'n3' ? { stateMachine: unlisted.create() } : {});
    await cluster.elected();
    await cluster.stop('n3');
    for (const id of ['n1', 'n2']) await cluster.start(id);
    await cluster.elected();
    await expect(v1.bind(cluster.leader).add(1)).rejects.toThrow('but n3 did not answer');
    await cluster.close();
  });
});
