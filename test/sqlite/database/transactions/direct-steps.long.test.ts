import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/libsql/web';
import type { SqlTransaction } from 'kontiki/sqlite';
import { CompiledQuery, Kysely } from 'kysely';
import { LibsqlDialect } from 'kysely-libsql';
import { expect, it } from 'vitest';
import { DirectSqlClient } from '../../../../src/sqlite/database/client/client.ts';
import { Deployments, FIRST } from '../../migrations/deployments.ts';
import { valuesOf } from '../sql-cluster.ts';

const COUNT = 'INSERT INTO runs SELECT count(*) FROM runs';
const MARKED = `${COUNT} /* marked */`;

/** A client on the leader that can reach its writer. */
class Caller {
  readonly db;
  /** The steps that have gone through the replica, and the kinds of the replies to the others. */
  readonly ordinary: string[] = [];
  readonly direct: string[] = [];
  /** Called when the writer has run a direct step whose text has the mark. */
  onMarked = (_writer) => {};

  constructor(cluster: Deployments, sharedCommits = true) {
    const { leader, thread } = cluster;
    const { files } = cluster.disks.get(leader.id);
    const read = (query, options) => {
      if (query[0].startsWith('step')) this.ordinary.push(query[2]?.[0]);
      return leader.read(query, options);
    };
    const { writer } = files;
    writer.taps.push({
      toChild() {},
      direct: ([{ statement }], [kind]) => {
        this.direct.push(kind);
        if (kind !== 'declined' && statement?.[0].includes('marked')) this.onMarked(writer);
      },
    });
    this.db = new DirectSqlClient(
      { propose: leader.propose.bind(leader), read },
      { sharedCommits, timeoutMs: 2000, platform: { clock: thread.clock } },
      files.accessFrom(thread),
    );
  }

  /** Runs transactions concurrently, and returns `ok` or the code of the error for each. */
  run(...works: (string | ((tx: SqlTransaction) => Promise<unknown>))[]): Promise<string[]> {
    const runOne = async (work: (typeof works)[number]) => {
      const tx = await this.db.transaction();
      await (typeof work === 'string' ? tx.executeMultiple(work) : work(tx))
        .then(() => tx.commit())
        .finally(() => tx.close());
      return 'ok';
    };
    return Promise.all(works.map((work) => runOne(work).catch((error) => error.extendedCode ?? error.name)));
  }
}

const play = (script: (caller: Caller, cluster: Deployments) => Promise<unknown>, diskBytes?: number) =>
  Deployments.play(async (cluster) => {
    for (const id of diskBytes === undefined ? [] : cluster.ids) cluster.limitDisk(id, diskBytes);
    await cluster.deploy([FIRST]);
    const caller = new Caller(cluster);
    // The first step opens the connection.
    await caller.run('DELETE FROM runs');
    await cluster.sleep(100);
    caller.ordinary.length = 0;
    await script(caller, cluster);
  });

it('no query returns the address of a child process, or cuts the connection of the application', () =>
  play(async (caller, cluster) => {
    await cluster.runs();
    for (const query of [['direct'], ['direct', 'writer']] as const)
      await expect(cluster.leader.read(query, { consistency: 'local' })).rejects.toThrow(
        'not one of sqlDatabase',
      );
    expect(await caller.run(COUNT, COUNT)).toEqual(['ok', 'ok']);
    expect(caller.direct).toContain('answered');
  }));

it('only the first step of a hold goes through the replica', () =>
  play(async (caller, cluster) => {
    const twice = `${COUNT}; SELECT * FROM runs; ${COUNT}`;
    expect(await caller.run(twice, twice)).toEqual(['ok', 'ok']);
    expect([caller.ordinary, caller.direct]).toEqual([[COUNT], Array(6).fill('answered')]);
    expect(await cluster.runs()).toEqual([0, 1, 2, 3]);
  }));

it('a client without sharedCommits takes direct steps too', () =>
  play(async (_, cluster) => {
    const caller = new Caller(cluster, false);
    await caller.run(COUNT);
    await cluster.sleep(100);
    expect(await caller.run(`${COUNT}; SELECT * FROM runs; ${COUNT}`)).toEqual(['ok']);
    expect(caller.direct).toEqual(['answered', 'answered']);
    expect(await cluster.runs()).toEqual([0, 1, 2]);
  }));

it.each([
  [
    'Drizzle',
    (client, work) => drizzle({ client }).transaction((tx) => work((text) => tx.run(sql.raw(text)))),
  ],
  [
    'Kysely',
    (client, work) =>
      new Kysely({ dialect: new LibsqlDialect({ client }) })
        .transaction()
        .execute((tx) => work((text) => tx.executeQuery(CompiledQuery.raw(text)))),
  ],
])('the transactions of %s take direct steps, and one that throws writes nothing', (_, transaction) =>
  play(async (caller, cluster) => {
    const countTwice = (isThrowing: boolean) =>
      transaction(caller.db, async (run) => {
        await run(COUNT);
        await run(COUNT);
        if (isThrowing) throw new Error('the application gave up');
      });
    const outcomes = await Promise.allSettled([false, true, false].map(countTwice));
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect([caller.ordinary, caller.direct]).toEqual([[COUNT], Array(6).fill('answered')]);
    expect(await cluster.runs()).toEqual([0, 1, 2, 3]);
  }),
);

it.each([
  ['after a pause', 60, 'x'],
  ['with a large value', 0, 'x'.repeat(40_000)],
  ['with half of a surrogate pair', 0, '\uD83D'],
])('a step %s goes through the replica', (_, pauseMs, value) =>
  play(async (caller, cluster) => {
    await caller.run(async (tx) => {
      await tx.execute(COUNT);
      await cluster.sleep(pauseMs);
      await tx.execute('INSERT INTO runs VALUES (?)', [value]);
    });
    expect(caller.direct).toEqual([]);
    expect(await cluster.runs()).toEqual([0, value.toWellFormed()]);
  }),
);

it('a transaction that has lost the lock reads nothing more', () =>
  play(async (caller, cluster) => {
    const tickets = [];
    const { writer } = cluster.disks.get(cluster.leader.id).files;
    writer.taps.push({ toChild() {}, direct: ([step]) => tickets.push(step.ticket) });
    const reader = async (tx: SqlTransaction) => {
      await tx.execute('SELECT 1');
      await cluster.leader.propose(['unlock', tickets[0]]);
      await cluster.sleep(1);
      await tx.execute('SELECT 2');
    };
    await caller.run(COUNT, reader);
    expect(caller.direct).toEqual(['answered', 'answered', 'declined']);
    expect(caller.ordinary).toEqual([COUNT, 'SELECT 2']);
    expect(await cluster.runs()).toEqual([]);
  }));

it('a slow step is not sent again', () =>
  play(async (caller, cluster) => {
    caller.onMarked = (writer) => writer.spend(800);
    expect(await caller.run(COUNT, MARKED, COUNT)).toEqual(['ok', 'ok', 'ok']);
    expect(caller.ordinary).not.toContain(MARKED);
    expect(await cluster.runs()).toEqual([0, 1, 2]);
  }));

it('a step whose writer is killed takes effect once', () =>
  play(async (caller, cluster) => {
    caller.onMarked = (writer) => writer.kill();
    expect(await caller.run(COUNT, `${COUNT}; SELECT 1; ${MARKED}; SELECT 1; ${COUNT}`)).toEqual([
      'ok',
      'ok',
    ]);
    expect(cluster.leader.metrics()).toMatchObject({ raft_sql_writer_restarts_total: 1 });
    expect(await cluster.runs()).toEqual([0, 1, 2, 3]);
  }));

it('an endless write fails once, and not the commit whose trial waits behind it', () =>
  play(async (caller, cluster) => {
    const refusals = [];
    cluster.leader.on('write-refused', ({ message }) => refusals.push(message));
    caller.onMarked = (writer) => writer.spend(Number.POSITIVE_INFINITY);
    expect(await caller.run(COUNT, MARKED)).toEqual(['ok', 'SQLITE_INTERRUPT']);
    expect(refusals).toEqual([expect.stringContaining('the statement ran for longer than 900 ms')]);
    expect(caller.ordinary).toEqual([COUNT]);
    expect(await cluster.runs()).toEqual([0]);
  }));

it('an endless query fails, and its transaction continues', () =>
  play(async (caller, cluster) => {
    caller.onMarked = (writer) => writer.spend(Number.POSITIVE_INFINITY);
    const outcomes = await caller.run(async (tx) => {
      await tx.execute(COUNT);
      await expect(tx.execute('SELECT 1 AS marked')).rejects.toThrow('SQLITE_INTERRUPT');
      await tx.execute(COUNT);
    });
    expect([outcomes, await cluster.runs()]).toEqual([['ok'], [0, 1]]);
  }));

it('a write whose result is too large ends its transaction', () =>
  play(async (caller, cluster) => {
    const outcomes = await caller.run(async (tx) => {
      await tx.execute(COUNT);
      await expect(tx.execute(`${COUNT} RETURNING zeroblob(17e6)`)).rejects.toThrow('SQLITE_TOOBIG');
    });
    expect([outcomes, caller.direct, await cluster.runs()]).toEqual([
      ['TRANSACTION_CLOSED'],
      ['refused'],
      [],
    ]);
  }));

it('a write beyond the disk budget fails, and its neighbours commit', () =>
  play(
    async (caller, cluster) => {
      const outcomes = await caller.run(COUNT, 'INSERT INTO runs VALUES (zeroblob(6e6))', COUNT);
      expect(outcomes).toEqual(['ok', 'SQLITE_FULL', 'ok']);
      expect([caller.direct, await cluster.runs()]).toEqual([
        ['answered', 'refused'],
        [0, 1],
      ]);
    },
    9 * 1024 * 1024,
  ));

it('on a leader without a majority, a transaction that has only read an uncommitted row fails', () =>
  play(async (caller, cluster) => {
    const seen = [];
    const write = async (tx: SqlTransaction) => {
      await tx.execute(COUNT);
      const { leader } = cluster;
      for (const node of cluster.nodes.values()) if (node !== leader) void node.close();
    };
    const look = async (tx: SqlTransaction) => seen.push(await valuesOf(tx, 'SELECT count(*) FROM runs'));
    expect(await caller.run(write, look)).toEqual(['OutcomeUnknown', 'OutcomeUnknown']);
    expect([seen, caller.direct]).toEqual([[[[1]]], ['answered', 'answered']]);
  }));

it('a step times out if the writer hangs', () =>
  play(async (caller, cluster) => {
    let resume: () => void;
    const outcomes = await caller.run(async (tx) => {
      await tx.execute(COUNT);
      resume = cluster.disks.get(cluster.leader.id).files.writer.hang();
      await tx.execute(MARKED);
    });
    resume();
    expect([outcomes, await caller.run(COUNT, COUNT)]).toEqual([['ReadFailed'], ['ok', 'ok']]);
    expect(await cluster.runs()).toEqual([0, 1]);
  }));

it('a successor does not see the write that was on its way when its predecessor was closed', () =>
  play(async (caller, cluster) => {
    const closed = (tx: SqlTransaction) => {
      cluster.thread.clock.endOfTurn(() => tx.close());
      return tx.execute(COUNT);
    };
    const seen = [];
    const look = async (tx: SqlTransaction) => seen.push(await valuesOf(tx, 'SELECT count(*) FROM runs'));
    await caller.run(COUNT, ...Array(8).fill([closed, look]).flat());
    expect(seen).toEqual(Array(8).fill([[1]]));
    expect(await cluster.runs()).toEqual([0]);
  }));
