import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

const MODES = ['writes', 'commands'];

describe('the invariant of a large state is checked after each command', () => {
  const ROWS_MAX = 600;

  it.each(MODES)('with replicate: %s', async (replicate) => {
    const stateMachine = defineStateMachine({
      replicate,
      tables: { batch: table((row) => row.position) },
      commands: {
        add(db, value) {
          if (db.batch.size > ROWS_MAX) db.batch.clear();
          db.batch.put({ position: db.batch.size, value });
        },
      },
    });
    const invariant = (db) => db.batch.list().length <= ROWS_MAX;
    await expect(
      underFaults({ stateMachine, commands: { add: fc.nat() }, invariant, replay: 'large:1:700' }),
    ).rejects.toThrow('after 601 commands');
  });

  it('with a hand-written state machine', async () => {
    const stateMachine = () => ({
      size: 0,
      apply() {
        this.size = this.size > ROWS_MAX ? 1 : this.size + 1;
      },
      query: () => null,
    });
    const invariant = ({ size }) => size <= ROWS_MAX;
    await expect(
      underFaults({ stateMachine, commands: fc.nat(), invariant, replay: 'large:1:700' }),
    ).rejects.toThrow('after 601 commands');
  });
});

describe('a cascade that deletes only one page', () => {
  const projects = (limit, replicate) =>
    defineStateMachine({
      replicate,
      tables: { projects: table((row) => row.id), tasks: table((row) => [row.project, row.id]) },
      commands: {
        create: (db, id) => void db.projects.put({ id }),
        addTask(db, { project, id }) {
          if (db.projects.get(project) === undefined) throw new CommandRefused('no such project');
          db.tasks.put({ project, id });
        },
        finishTask: (db, { project, id }) => void db.tasks.delete([project, id]),
        remove(db, id) {
          for (const task of db.tasks.list({ prefix: [id], ...(limit && { limit }) }))
            db.tasks.delete([id, task.id]);
          db.projects.delete(id);
        },
      },
    });
  const invariant = (db) => db.tasks.scan().every(({ project }) => db.projects.get(project) !== undefined);
  const byKey = (project, id) => {
    const task = fc.record({ id, project });
    return { create: project, addTask: task, finishTask: task, remove: project };
  };
  const existing = (db, n) => db.projects.list()[n % db.projects.size]?.id ?? 0;
  const picked = {
    ...byKey(fc.nat(), fc.nat()),
    addTask: fc.tuple(fc.nat(), fc.nat()).map(([n, id]) => (db) => ({ project: existing(db, n), id })),
    remove: fc.nat().map((n) => (db) => existing(db, n)),
  };

  it.each([
    ['30 numbered parents', 50, 'writes', byKey(fc.nat(29), fc.nat())],
    ['named parents and random ids', 100, 'commands', byKey(fc.constantFrom(...'abcdefghij'), fc.uuid())],
    ['parents that a function picks', 50, 'writes', picked],
  ])('is found with %s', async (_name, limit, replicate, commands) => {
    const stateMachine = projects(limit, replicate);
    await expect(underFaults({ stateMachine, commands, invariant, runs: 0 })).rejects.toMatchObject({
      kind: 'invariant',
    });
  });

  it('passes once it is corrected', async () => {
    await underFaults({
      stateMachine: projects(),
      commands: byKey(fc.nat(29), fc.nat()),
      invariant,
      runs: 0,
    });
  });
});

it("a burst passes although another command's schema refuses its number", async () => {
  const put = (db, id) => void db.rows.put({ id: `${id} ${db.rows.size}` });
  const stateMachine = defineStateMachine({
    tables: { rows: table((row) => row.id) },
    inputs: { low: z.number().max(4), high: z.number().min(5) },
    commands: { low: put, high: put },
  });
  await underFaults({ stateMachine, commands: { low: fc.nat(9), high: fc.nat(9) }, replay: 'large:1:600' });
});

it('a filter that rejects every value is refused with the name of its option', async () => {
  const never = fc.nat(9).filter((number) => number > 9);
  const defined = defineStateMachine({ tables: {}, commands: { add() {} } });
  await expect(underFaults({ stateMachine: defined, commands: { add: never } })).rejects.toThrow(
    /commands\.add: .* Look for a filter/,
  );
  const stateMachine = () => ({ apply: () => null, query: (_query) => null });
  await expect(underFaults({ stateMachine, commands: fc.nat(), queries: never })).rejects.toThrow(
    /queries: .* Look for a filter/,
  );
});

it('a filter that draws no number and rejects every value is refused, but a slow arbitrary is not', async () => {
  const stateMachine = defineStateMachine({ tables: {}, commands: { add() {} } });
  const test = (add: fc.Arbitrary<unknown>) => underFaults({ stateMachine, commands: { add }, runs: 0 });
  await expect(test(fc.option(fc.constant(1).filter(() => false)))).rejects.toThrow(
    /commands\.add: the arbitrary made no value in 5 s. Look for a filter/,
  );
  const waitsMs = [1000];
  await test(
    fc
      .constant(1)
      .map(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, waitsMs.pop() ?? 0)),
  );
});
