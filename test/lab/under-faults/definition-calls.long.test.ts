import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { DIST } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { isInCluster } from './in-cluster.ts';

const LINE = String.raw`at .*definition-calls\.long\.test\.ts:\d+`;
/** One sequence of 120 commands, and one cluster, each cost far less than a whole test. */
const PHASES = ['long:1', 'cluster:1'].map(withRelease);
const id = fc.nat(3);
const put = (db, id) => db.tasks.put({ id });
const test = (stateMachine, options = {}) =>
  underFaults({ stateMachine, commands: { add: id }, seed: 1, runs: 0, timeMs: 600_000, ...options });
const anyTask = fc
  .nat()
  .map((at) => (db) => db.tasks.list({ limit: 5 })[at % Math.min(5, db.tasks.size)]?.id);

/** Returns an invariant that records the states. Its list is out of the handlers' reach, and so is not watched. */
const recorder = (states) => (db) => states.push(db.tasks.list());

function refuse() {
  throw new CommandRefused('no');
}

function complain() {
  throw new RangeError('no such task');
}

describe.each(['writes', 'commands'])('with replicated %s', (replicate) => {
  const board = (options = {}) =>
    defineStateMachine({
      replicate,
      tables: { tasks: table((task) => task.id) },
      commands: { add: put },
      queries: {},
      ...options,
    });

  it('an undecided test names exactly the handlers that were not tested', async () => {
    const stateMachine = board({
      commands: { add: put, forgotten: put, retired: put, skipped: put, invalid: put },
      inputs: { invalid: z.int() },
      queries: { throwing: complain, refusing: refuse, task: (db, id) => db.tasks.get(id) ?? complain() },
      versions: { 2: { retired: ['retired'] } },
    });
    const { message } = await test(stateMachine, {
      gaps: ['RangeError'],
      commands: { add: id, skipped: fc.constant(() => undefined), invalid: fc.constant(() => 'one') },
      queries: { throwing: id, refusing: id, task: id },
    }).catch((error) => error);
    expect(message.match(/(?<=^ {2}).*/gm).toSorted()).toEqual([
      expect.stringContaining('every call of invalid was skipped, because its last input was invalid'),
      'every call of skipped was skipped, because its function returned undefined',
      "every call of the query refusing threw, the last one 'CommandRefused: no'",
      "every call of the query throwing threw, the last one 'RangeError: no such task'",
      'the command forgotten was never called: give it an arbitrary in `commands`',
    ]);
  });

  describe.each(PHASES)('in %s', (replay) => {
    it.each([TypeError, ReferenceError])('a query that throws a %o on some states fails', (Class) => {
      function task(db) {
        if (db.tasks.size > 1) throw new Class('a bug');
      }
      return expect(test(board({ queries: { task } }), { queries: { task: id }, replay })).rejects.toThrow(
        new RegExp(String.raw`the query task\(\d\) threw ${Class.name}: a bug, ${LINE}`),
      );
    });

    it('a function finds the rows with random ids, and a failure prints its result', async () => {
      // The seed does not reach a stored function, so these ids also differ between two runs of a sequence.
      const newId = replicate === 'writes' ? randomUUID.bind(null, undefined) : ({ stamp }) => stamp.seed;
      const stateMachine = board({
        commands: {
          add: (db, _, meta) => db.tasks.put({ id: newId(meta), column: 0 }),
          move: (db, id) => db.tasks.put({ id, column: db.tasks.get(id).column + 1 }),
        },
        queries: { column: (db, id) => db.tasks.get(id).column },
      });
      const options = { commands: { add: id, move: anyTask }, queries: { column: anyTask }, replay };
      const invariant = (db) => db.tasks.list().every(({ column }) => column < 2);
      await test(stateMachine, options);
      await expect(test(stateMachine, { ...options, invariant })).rejects.toThrow(
        /1\. add\(\d\).*\n {2}2\. move\(('[\da-f-]+')\)\n {2}3\. move\(\1\)\n\n/,
      );
    });

    it('a function that writes is refused', () =>
      expect(
        test(board(), { commands: { add: fc.constant((db) => put(db, 1)) }, replay }),
      ).rejects.toMatchObject({
        name: 'InvalidOptions',
        message: expect.stringMatching(new RegExp(`commands.add: the function threw.*${LINE}`)),
      }));
  });

  it('a query must work on the rows that await their migration', async () => {
    const tagged = (tags) =>
      board({
        commands: { add: (db, id, { version }) => db.tasks.put(version < 2 ? { id } : { id, tags: [] }) },
        queries: { tags: (db) => db.tasks.list().map(tags) },
        versions: {
          2: { migrate: (db) => db.tasks.list().map(({ id }) => db.tasks.put({ id, tags: [] })) },
        },
      });
    const options = { previous: board(), queries: { tags: id }, replay: withRelease('long:1') };
    await test(
      tagged(({ tags }) => tags?.length),
      options,
    );
    await expect(
      test(
        tagged(({ tags }) => tags.length),
        options,
      ),
    ).rejects.toThrow('before the activation of version 2, the query tags');
  });

  it('a function skips its call while the rows have their old shape, and may keep notes', async () => {
    const notes = [];
    const stateMachine = board({
      commands: { add: (db, id, { version }) => db.tasks.put(version < 2 ? { id } : { id, tags: [] }) },
      versions: { 2: { migrate: (db) => db.tasks.clear() } },
    });
    const add = fc.constant((db) => notes.push(0) && (db.tasks.get(0)?.tags.length ?? 0));
    await test(stateMachine, { previous: board(), commands: { add }, replay: withRelease('long:1') });
  });

  it('a handler may read the stack of an error', () =>
    test(board({ commands: { add: () => void new Error('a note').stack.length } }), {
      replay: withRelease('alone:1:0'),
      timeMs: 1000,
    }));

  it('a large state passes although calls are skipped', () =>
    test(board({ commands: { add: (db, id, { index }) => db.tasks.put({ id, index }) } }), {
      commands: { add: id.map((value) => () => value || undefined) },
      replay: withRelease('large:1:200'),
    }));

  it('a handler that throws on a row that the migration has left is found, with the activation', () => {
    const add = (db, id, { version }) =>
      db.tasks.put(version < 2 ? { id } : { id, tags: db.tasks.get(id)?.tags.slice() ?? [] });
    return expect(
      test(board({ commands: { add }, versions: { 2: {} } }), { previous: board() }),
    ).rejects.toThrow(
      new RegExp(String.raw`${LINE}[\s\S]*1\. add\(\d\).*\s+the activation of version 2\s+2\. add`),
    );
  });

  it.each(PHASES)('the speed of an asynchronous schema changes no call, in %s', async (replay) => {
    const callsWith = async (wait) => {
      const calls = [];
      const schema = z.int().refine((id) => wait(id).then(() => id !== 2));
      await test(
        board({
          inputs: { add: schema, task: schema },
          queries: { task: (db, id) => db.tasks.get(id) },
          commands: { add: (db, id, { index }) => db.tasks.put({ id, index }) },
        }),
        {
          commands: { add: fc.oneof(id, anyTask) },
          queries: { task: id },
          invariant: recorder(calls),
          replay,
        },
      );
      return calls;
    };
    const states = await callsWith(async () => {});
    expect(states.at(-1).map(({ id }) => id)).toEqual([0, 1, 3]);
    expect(await callsWith((id) => sleep(3 - id))).toEqual(states);
  });

  const ringing = (ring) =>
    board({
      commands: { add: (_db, id, { timers }) => timers.set('ring', String(id), 30) },
      timers: { ring },
    });

  it('a timer that breaks the invariant is blamed', () =>
    expect(test(ringing(put), { invariant: (db) => db.tasks.size === 0 })).rejects.toThrow(
      /broken, after (the timer ring\('\d'\))[\s\S]*\. add\(\d\)\s+\1/,
    ));

  it('a timer is not blamed for the command before it', () => {
    const add = (db, _id, { timers }) =>
      put(db, db.tasks.size) && timers.set('ring', String(db.tasks.size), 0);
    const stateMachine = board({ commands: { add }, timers: { ring() {} } });
    return expect(test(stateMachine, { invariant: (db) => db.tasks.size < 3, timeMs: 1 })).rejects.toThrow(
      'broken, after add(',
    );
  });

  it('a timer that throws is shown with its line', () =>
    expect(test(ringing(complain))).rejects.toThrow(new RegExp(String.raw`${LINE}[\s\S]*the timer ring\('`)));

  it('a failure that needs a cluster lists the timers and the activation', async () => {
    const ring = (_db, _id, meta) => meta.version === 2 && isInCluster(meta) && complain();
    const options = {
      commands: { add: (_db, id, { timers }) => timers.set('ring', String(id), 30) },
      timers: { ring },
    };
    const next = board({ ...options, versions: { 2: {} } });
    const { message } = await test(next, {
      previous: board(options),
      faults: [],
      replay: withRelease('cluster:2'),
      timeMs: 1,
    }).catch((error) => error);
    expect(message).toMatch(new RegExp(LINE));
    expect(message).toMatch(
      /needs a cluster[\s\S]*the activation of version 2[\s\S]*the timer ring\('\d'\), at the date \S+\n\n/,
    );
  });

  it("a module's cache is blamed, and not the snapshot", async () => {
    const sizes = new Map();
    function size(db) {
      const known = sizes.get('tasks');
      sizes.set('tasks', db.tasks.size);
      return known === undefined ? [db.tasks.size] : known;
    }
    const add = (db, id) => void (put(db, id) && sizes.clear());
    const { message } = await test(board({ commands: { add }, queries: { size } }), {
      queries: { size: id },
      runs: 1,
    }).catch((error) => error);
    expect(message).toContain('`sizes`');
    expect(message).not.toMatch(/snapshot|restore/);
  });
});

describe.each(PHASES)('replayed commands from the previous schema, in %s', (replay) => {
  const Task = z.object({ id: z.int() });
  const Tagged = Task.extend({ tags: z.array(z.string()).default([]) });
  const board = (schema, add, versions = {}) =>
    defineStateMachine({
      replicate: 'commands',
      tables: { tasks: table((task) => task.id) },
      inputs: { add: schema },
      commands: { add },
      queries: {},
      versions,
    });
  const options = {
    previous: board(Task, (db, { id }) => put(db, id)),
    commands: { add: fc.record({ id }) },
    replay,
  };

  it.each([{}, { 2: {} }])('lack a new default, with the versions %j', (versions) =>
    expect(
      test(
        board(Tagged, (db, { id, tags }) => put(db, id + tags.length), versions),
        options,
      ),
    ).rejects.toThrow(new RegExp(String.raw`${LINE}[\s\S]*from a caller with the previous schema`)),
  );

  it('end before the activation', () =>
    test(
      board(Tagged, (db, { id, tags }, { version }) => put(db, version < 2 ? id : tags.length), { 2: {} }),
      options,
    ));
});

describe('timers with a date', () => {
  const reminders = (dateOf, ring) =>
    defineStateMachine({
      replicate: 'writes',
      tables: {},
      commands: { add: (_db, _id, { timers }) => timers.set('ring', String(dateOf()), new Date(dateOf())) },
      timers: { ring },
      queries: {},
    });
  const soon = () => Date.now() + 200;

  it.each([
    ['in the past', () => 0, 'long:1'],
    ['years ahead', () => Date.UTC(2090, 0), 'long:1'],
    ['soon, in a cluster', soon, 'cluster:1'],
  ])('fire and are listed: %s', (_, dateOf, replay) =>
    expect(test(reminders(dateOf, complain), { replay })).rejects.toThrow(
      /1\. add\(\d\).*\s+the timer ring\('\d+'\)/,
    ),
  );

  it.each([0, 60_000])('are never early, and may set a date %d ms after their own', (stepMs) => {
    function ring(_db, dateMs, { timers }) {
      if (Date.now() < Number(dateMs)) complain();
      timers.set('ring', dateMs, new Date(Number(dateMs) + stepMs));
    }
    return test(
      reminders(() => Date.UTC(2026, 0, 2), ring),
      { replay: withRelease('long:1') },
    );
  });
});

it('in a cluster, a cached answer is blamed on its variable, although commands reset that', () => {
  let cached = null;
  function add(db, id) {
    cached = null;
    put(db, id);
  }
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { tasks: table((task) => task.id) },
    commands: { add },
    queries: { size: (db) => (cached ??= db.tasks.size) },
  });
  const options = {
    queries: { size: id },
    commands: { add: fc.nat() },
    replay: withRelease('cluster:1'),
    timeMs: 1,
  };
  return expect(test(stateMachine, options)).rejects.toThrow(/no state outside the tables[\s\S]*`cached`/);
});

it('`kontiki run --machine` resolves functions, and notes the untested handlers', async () => {
  const folder = temporaryFolder(DIST);
  const scenario = join(folder, 'short-run.yaml');
  const file = join(folder, 'faults.mjs');
  writeFileSync(scenario, 'duration: 2s');
  writeFileSync(
    file,
    `import { cell, defineStateMachine } from 'kontiki';
    import { fc } from 'kontiki/lab';
    const commands = { set: (db, total) => db.total.set(total), refund() {} };
    const queries = { total() { throw new Error('no'); } };
    export default {
      stateMachine: defineStateMachine({ replicate: 'writes', tables: { total: cell(0) }, commands, queries }),
      commands: { set: fc.constant((db) => db.total.get() + 1) },
      queries: { total: fc.nat() },
      gaps: ['Error'],
    };`,
  );
  const result = await runCli(['run', scenario, '--machine', file]);
  expect(result.code).toBe(0);
  expect(JSON.stringify(result)).toMatch(/refund was never called.*the query total threw/);
});
