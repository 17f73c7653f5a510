import { SqlClient, type SqlTransaction } from 'kontiki/sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { watchChildren } from '../../../../lab/worlds/world/simulated/service/sql-child.ts';
import { NO_RESULT } from '../../../../src/sqlite/database/protocol/run-statements.ts';
import { ServedTransaction } from '../../../../src/sqlite/database/writer/served-transaction.ts';
import { SqlRunner } from '../../../../src/sqlite/rules/sql-runner.ts';
import { Deployments, FIRST } from '../../migrations/deployments.ts';

const INSERT = 'INSERT INTO runs VALUES (?)';
const inserts = (...values: unknown[]) => values.map((value) => ({ sql: INSERT, args: [value as never] }));
const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);

interface Scene {
  readonly cluster: Deployments;
  readonly tx: SqlTransaction;
  /** The number of statements that each step has offered to the writer. */
  readonly offered: number[];
  readonly commits: unknown[];
  /** Called with the statements of each step before it is sent. */
  onStep(statements: readonly (readonly [string, unknown])[]): void;
}

/** Makes a statement that ends in a comment such as `-- 400 ms` take that much of its time limit. */
function chargeMarkedStatements(cluster: Deployments): void {
  const runs = vi.spyOn(SqlRunner.prototype, 'run');
  onTestFinished(() => runs.mockRestore());
  watchChildren(cluster.thread, (child) => {
    const { limited } = child.parent;
    child.parent.limited = (limits, work) => {
      runs.mockClear();
      const result = limited(limits, work);
      const costs = runs.mock.calls.map(([sql]) => Number(/-- (\d+) ms$/.exec(sql)?.[1] ?? 0));
      if (costs.reduce((sum, ms) => sum + ms, 0) > limits.timeMs) child.kill('timeMs');
      return result;
    };
  });
}

const play = (script: (scene: Scene) => Promise<unknown>, diskBytes?: number) =>
  Deployments.play(async (cluster) => {
    for (const id of diskBytes === undefined ? [] : cluster.ids) cluster.limitDisk(id, diskBytes);
    chargeMarkedStatements(cluster);
    await cluster.deploy([`${FIRST}; CREATE UNIQUE INDEX once ON runs (step)`]);
    const { leader, thread } = cluster;
    const scene = { cluster, offered: [], commits: [], onStep(_statements) {} };
    const read = (query, options) => {
      if (query[0].startsWith('step')) {
        const statements = [query[2], ...(query[7] ?? [])];
        scene.offered.push(statements.length);
        scene.onStep(statements);
      }
      return leader.read(query, options);
    };
    const propose = (command, options) => {
      if (command[0] === 'commit') scene.commits.push(command[2]);
      return leader.propose(command, options);
    };
    const db = new SqlClient({ propose, read }, { timeoutMs: 2000, platform: { clock: thread.clock } });
    await script(Object.assign(scene, { tx: await db.transaction() }));
  });

it('the writes of a batch share steps of a bounded size, and each has its own result', () =>
  play(async ({ cluster, tx, offered }) => {
    const results = await tx.batch(inserts(...upTo(1000)));
    await tx.commit();
    expect(offered).toEqual([936, 64]);
    expect(results.map(({ lastInsertRowid }) => Number(lastInsertRowid) - 1)).toEqual(upTo(1000));
    expect(await cluster.runs()).toEqual(upTo(1000));
  }));

it('a failure has its own index, ends the batch, and leaves the transaction open', () =>
  play(async ({ cluster, tx, commits }) => {
    await expect(tx.batch(['SELECT 1', ...inserts(1, 2, 1, 3)])).rejects.toMatchObject({
      extendedCode: 'SQLITE_CONSTRAINT_UNIQUE',
      statementIndex: 3,
    });
    await tx.batch(inserts(4, 5));
    await tx.commit();
    expect(commits).toEqual([[1, 2, 1, 4, 5].map((value, at) => [[INSERT, [value]], at === 2])]);
    expect(await cluster.runs()).toEqual([1, 2, 4, 5]);
  }));

it('a failure in a script names its line', () =>
  play(async ({ tx }) => {
    const script = [1, 2, 2].map((value) => `INSERT INTO runs VALUES (${value});`).join('\n');
    await expect(tx.executeMultiple(script)).rejects.toThrow('(statement 3, line 3: ');
  }));

it('savepoints share a step with writes, but queries and refused statements do not', () =>
  play(async ({ cluster, tx, offered }) => {
    const undone = ['SAVEPOINT s', ...inserts(1), 'ROLLBACK TO s'];
    const batch = tx.batch([...undone, 'SELECT 1', ...inserts(2, 3), 'COMMIT', ...inserts(4)]);
    await expect(batch).rejects.toMatchObject({ code: 'SQLITE_MISUSE', statementIndex: 6 });
    await tx.commit();
    expect([offered, await cluster.runs()]).toEqual([
      [3, 1, 2],
      [2, 3],
    ]);
  }));

it('no statement runs after one whose rows the client cannot convert', () =>
  play(async ({ cluster, tx }) => {
    const returning = 'INSERT INTO runs VALUES (2) RETURNING 1 << 60';
    await expect(tx.batch([...inserts(1), returning, ...inserts(3)])).rejects.toThrow(RangeError);
    await tx.commit();
    expect(await cluster.runs()).toEqual([1, 2]);
  }));

it('a statement that the codec would refuse does not hide an earlier failure', () =>
  play(async ({ tx }) => {
    const refused = { sql: INSERT, args: JSON.parse('{"__proto__":1}') };
    await expect(tx.batch([...inserts(1, 1), refused])).rejects.toMatchObject({ statementIndex: 1 });
    expect(tx.closed).toBe(false);
  }));

it('a step offers few more statements than the last one has run', () =>
  play(async ({ tx, offered }) => {
    await tx.batch(upTo(7).map((value) => `INSERT INTO runs VALUES (${value}) RETURNING step`));
    expect(offered).toEqual([7, 4, 4, 4, 3, 2, 1]);
  }));

it('statements that exceed a limit only together are run again one by one', () =>
  play(async ({ cluster, tx, offered }) => {
    cluster.disks.get(cluster.leader.id).files.writer.exceedsNext = 'timeMs';
    await tx.batch(inserts(1, 2, 3));
    await tx.batch(inserts(4, 5));
    await tx.commit();
    expect(offered).toEqual([3, 1, 1, 1, 2]);
    expect(await cluster.runs()).toEqual([1, 2, 3, 4, 5]);
    expect(cluster.leader.metrics()).toMatchObject({ raft_sql_writes_refused_total: 0 });
  }));

it('the statement that exceeds the time limit gets the error, and ends its transaction', () =>
  play(async (scene) => {
    const { cluster, tx } = scene;
    const endless = 'DELETE FROM runs';
    scene.onStep = (statements) => {
      if (statements.some(([sql]) => sql === endless))
        cluster.disks.get(cluster.leader.id).files.writer.exceedsNext = 'timeMs';
    };
    await expect(tx.batch([...inserts(1, 2), endless, ...inserts(3)])).rejects.toMatchObject({
      message: expect.stringContaining('SQLITE_INTERRUPT: the statement ran for longer than 900 ms'),
      statementIndex: 2,
    });
    expect(tx.closed).toBe(true);
    expect(cluster.leader.metrics()).toMatchObject({ raft_sql_writes_refused_total: 1 });
  }));

it('the statement that exceeds the disk budget gets the error', () =>
  play(
    async ({ tx }) => {
      const batch = tx.batch([...inserts(1, 2), 'INSERT INTO runs VALUES (zeroblob(6e6))', ...inserts(3)]);
      await expect(batch).rejects.toMatchObject({ code: 'SQLITE_FULL', statementIndex: 2 });
    },
    9 * 1024 * 1024,
  ));

describe('after writes that exceed the time limit only together', () => {
  const runSlowWrites = async (tx: SqlTransaction, count: number): Promise<void> => {
    for (const _ of upTo(count)) await tx.execute('DELETE FROM runs -- 800 ms');
  };

  it.each([
    { code: 'SQLITE_INTERRUPT', sql: 'DELETE FROM runs -- 901 ms' },
    { code: 'SQLITE_FULL', sql: 'INSERT INTO runs VALUES (zeroblob(6e6))' },
  ])('the statement of a batch that causes $code gets the error', ({ code, sql }) =>
    play(
      async ({ tx }) => {
        await runSlowWrites(tx, 12);
        const batch = tx.batch([...inserts(1, 2), sql, ...inserts(3)]);
        await expect(batch).rejects.toMatchObject({ code, statementIndex: 2 });
      },
      9 * 1024 * 1024,
    ),
  );

  it("a replay that exceeds the member's request timeout is stopped, and ends its transaction", () =>
    play(async ({ cluster, tx }) => {
      await runSlowWrites(tx, 13);
      cluster.disks.get(cluster.leader.id).files.writer.kill();
      await expect(tx.batch(inserts(1, 2))).rejects.toMatchObject({ code: 'SQLITE_INTERRUPT' });
      expect([tx.closed, await cluster.runs()]).toEqual([true, []]);
    }));
});

it('the writer begins no further statement of a step after 20 ms', () => {
  let now = 0;
  const run = () => {
    now += 8;
    return [NO_RESULT];
  };
  const served = new ServedTransaction({ speculate: () => ({ run }) } as never, { now: () => now } as never);
  const statement = [INSERT, [1]] as const;
  const step = { ticket: 't', turn: [0, null], statement, position: 0, writes: null } as const;
  const grant = { stamp: { time: 0, seed: '' }, lastCommit: null };
  expect(served.step({ ...step, following: Array(9).fill(statement) }, grant)).toHaveLength(3);
});
