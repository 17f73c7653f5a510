import { OutcomeUnknown, Overloaded } from 'kontiki';
import { SqlClient, type SqlClientOptions, type SqlCommand, type SqlTransaction } from 'kontiki/sqlite';
import { describe, expect, it } from 'vitest';
import { followWriters, workDoneBy } from '../../../../lab/scenarios/features/service/parts/writer-calls.ts';
import { Deployments, FIRST } from '../../migrations/deployments.ts';
import { valuesOf } from '../sql-cluster.ts';

const SCHEMA = `${FIRST}; CREATE TABLE nodes (id INTEGER PRIMARY KEY, parent REFERENCES nodes DEFERRABLE INITIALLY DEFERRED)`;
const COUNT = 'INSERT INTO runs SELECT count(*) FROM runs';

/** A client on a follower, whose commands are recorded and can be intercepted. */
class Caller {
  readonly db: SqlClient;
  readonly sent: SqlCommand[] = [];
  intercept = (command: SqlCommand): SqlCommand | Promise<SqlCommand> => command;

  constructor(cluster: Deployments, options: SqlClientOptions = {}) {
    const node = [...cluster.nodes.values()].find((one) => one !== cluster.leader);
    const propose = async (command, limits) => {
      this.sent.push(command);
      return node.propose(await this.intercept(command), limits);
    };
    const platform = { clock: cluster.thread.clock };
    this.db = new SqlClient(
      { propose, read: node.read.bind(node) },
      { sharedCommits: true, platform, ...options },
    );
  }

  /** Runs transactions concurrently, and returns `ok` or the code of the error for each. */
  run(...works: (string | ((tx: SqlTransaction) => Promise<unknown>))[]): Promise<string[]> {
    const runOne = async (work: (typeof works)[number]) => {
      const tx = await this.db.transaction();
      await (typeof work === 'string' ? tx.executeMultiple(work).then(() => tx.commit()) : work(tx)).finally(
        () => tx.close(),
      );
      return 'ok';
    };
    return Promise.all(works.map((work) => runOne(work).catch((error) => error.extendedCode ?? error.name)));
  }

  get kinds(): string[] {
    return this.sent.map(([kind]) => kind).filter((kind) => kind !== 'renew');
  }
}

const play = (
  script: (caller: Caller, cluster: Deployments) => Promise<unknown>,
  options?: SqlClientOptions,
) =>
  Deployments.play(async (cluster) => {
    await cluster.deploy([SCHEMA]);
    await script(new Caller(cluster, options), cluster);
  });

const rollBack = (tx: SqlTransaction) => tx.execute(COUNT).then(() => tx.rollback());

it('transactions share one ticket, and each has its own rollback, constraints and temporary tables', () =>
  play(async (caller, cluster) => {
    const temporary = `CREATE TEMP TABLE scratch (v); ${COUNT}`;
    const orphan = `${COUNT}; INSERT INTO nodes VALUES (1, 2)`;
    const outcomes = await caller.run(temporary, rollBack, orphan, 'SELECT 1', temporary, COUNT);
    expect(outcomes).toEqual(['ok', 'ok', 'SQLITE_CONSTRAINT_FOREIGNKEY', 'ok', 'ok', 'ok']);
    expect(caller.kinds).toEqual(['lock', 'commit-turn', 'commit-turn', 'commit-turn']);
    expect(await cluster.runs()).toEqual([0, 1, 2]);
  }));

it('each statement of a successor has its own random values, and a commit stores those that were returned', () =>
  play(async (caller, cluster) => {
    const [read, written] = [[], []];
    const draw = async (tx: SqlTransaction) => {
      for (const _ of [1, 2]) read.push(...(await valuesOf(tx, 'SELECT hex(randomblob(8))')).flat());
      written.push(
        ...(await valuesOf(tx, 'INSERT INTO runs VALUES (hex(randomblob(8))) RETURNING *')).flat(),
      );
      await tx.commit();
    };
    await caller.run(draw, draw, draw);
    expect(new Set([...read, ...written]).size).toBe(9);
    expect(await cluster.runs()).toEqual(written);
  }));

it('a repeated query has the columns of the current schema, after a change and after its rollback', () =>
  play(async (caller) => {
    const seen = [];
    const look = async (tx: SqlTransaction) =>
      seen.push(String((await tx.execute('SELECT * FROM runs')).columns));
    const alter = async (tx: SqlTransaction) => {
      for (const sql of [
        'SAVEPOINT s',
        'ALTER TABLE runs ADD a',
        'ROLLBACK TO s',
        'ALTER TABLE runs ADD b',
      ]) {
        await tx.execute(sql);
        await look(tx);
      }
      await tx.rollback();
    };
    const write = (tx: SqlTransaction) => tx.execute(COUNT).then(() => look(tx));
    await caller.run(alter, write);
    await caller.db.execute('ALTER TABLE runs RENAME step TO c');
    await caller.run(write);
    expect(seen).toEqual(['step', 'step,a', 'step', 'step,b', 'step', 'c']);
  }));

const FULL = { message: 'no room', code: 'SQLITE_FULL', rawCode: 13 };
it.each([
  ['is dropped', () => Promise.reject(new Overloaded('pending-requests', '')), 'Overloaded'],
  ['is refused', (command) => ['refuse', command[1], FULL], 'SQLITE_FULL'],
  ['fails', (command) => command.with(2, [[['DELETE FROM missing', []], false]]), 'SQLITE_ERROR'],
  ['has an unknown outcome', () => Promise.reject(new OutcomeUnknown('')), 'OutcomeUnknown'],
])('if a commit %s, no successor commits, rolls back or reports its own error', (_, replace, code) =>
  play(async (caller, cluster) => {
    const insert = 'INSERT INTO nodes VALUES (1, NULL)';
    caller.intercept = (command) =>
      command[0] === 'commit' || command[3]?.[0] === 0 ? replace(command) : command;
    for (const successor of [COUNT, rollBack, 'SELECT * FROM nodes', insert])
      expect(await caller.run(insert, successor)).toEqual([
        code,
        code === 'OutcomeUnknown' ? code : 'SQLITE_BUSY_SNAPSHOT',
      ]);
    await cluster.sleep(100);
    expect(await new Caller(cluster, { busyTimeoutMs: 50 }).run(COUNT)).toEqual(['ok']);
    expect(await cluster.runs()).toEqual([0]);
  }),
);

it('no other read sees a row whose commit is on its way', () =>
  play(async (caller, cluster) => {
    caller.intercept = (command) => cluster.sleep(200).then(() => command);
    const seen = [];
    await caller.run(COUNT, async (tx) => {
      for (const on of [tx, caller.db]) seen.push(await valuesOf(on, 'SELECT * FROM runs'));
    });
    expect(seen).toEqual([[[0]], []]);
  }));

it('an idle successor delays no commit, and still commits', () =>
  play(async (caller, cluster) => {
    const first = caller.run(COUNT);
    const idle = async (tx: SqlTransaction) => {
      await tx.execute(COUNT);
      await first;
      await cluster.sleep(3000);
      await tx.execute(COUNT);
      await tx.commit();
    };
    expect(await caller.run(idle, COUNT)).toEqual(['ok', 'ok']);
    expect(await cluster.runs()).toEqual([0, 1, 2, 3]);
  }));

it('a successor continues on a new writer', () =>
  play(async (caller, cluster) => {
    const interrupted = async (tx: SqlTransaction) => {
      await tx.execute(COUNT);
      for (const { files } of cluster.disks.values()) files.writer.kill();
      await tx.execute(COUNT);
      await tx.commit();
    };
    expect(await caller.run(COUNT, interrupted)).toEqual(['ok', 'ok']);
    expect(await cluster.runs()).toEqual([0, 1, 2]);
  }));

it('a client with many transactions lets another one in', () =>
  play(async (caller, cluster) => {
    const many = caller.run(...Array(40).fill((tx) => cluster.sleep(30).then(() => tx.commit())));
    await cluster.sleep(20);
    expect(await new Caller(cluster, { busyTimeoutMs: 300 }).run(COUNT)).toEqual(['ok']);
    expect(await many).toEqual(Array(40).fill('ok'));
  }));

it("waiting writes share one ticket, and those of the transaction's client follow its commit", () =>
  play(
    async (caller, cluster) => {
      const other = new Caller(cluster);
      const tx = await caller.db.transaction();
      await tx.execute(COUNT);
      const next = caller.run("INSERT INTO runs VALUES ('next')");
      await cluster.sleep(50);
      const writes = [caller, other].flatMap(({ db }) => [1, 2, 3].map(() => db.batch([COUNT])));
      await cluster.sleep(50);
      await Promise.all([tx.commit(), next, ...writes]);
      expect(await cluster.runs()).toEqual([0, 1, 2, 3, 'next', 5, 6, 7]);
      expect(other.kinds.filter((kind) => kind !== 'write')).toEqual(['lock']);
    },
    { sharedCommits: false },
  ));

it.each([false, true])('transactions keep their rate under overload (sharedCommits: %s)', (sharedCommits) =>
  play(
    async (caller, cluster) => {
      const calls = [];
      for (let count = 0; count < 300; count += 1) {
        calls.push(caller.run((tx) => cluster.sleep(90).then(() => tx.commit())));
        await cluster.sleep(30);
      }
      const steady = (await Promise.all(calls)).flat().slice(120, 240);
      expect(steady.filter((outcome) => outcome === 'ok').length).toBeGreaterThan(0.7 * 40);
    },
    { sharedCommits, busyTimeoutMs: 2000 },
  ),
);

describe('small commits run ahead', () => {
  const DRAW = 'INSERT INTO runs VALUES (random() % 1000000)';
  /** Plays on a cluster, and lists how many commands each call of a writer has run. */
  const playAhead = (script) =>
    Deployments.play(async (cluster) => {
      const lengths = [];
      followWriters(cluster.thread, () => ({
        onResult: (call, result) => call[1] === 'run' && lengths.push(workDoneBy(call, result).length),
      }));
      await cluster.deploy([SCHEMA]);
      await cluster.lead('n1');
      await script(cluster, lengths);
    });

  it('in one call of each writer', () =>
    playAhead(async (cluster, lengths) => {
      await new Caller(cluster).run(...Array(6).fill(DRAW));
      expect(await cluster.runs()).toHaveLength(6);
      expect(lengths).toEqual([6, 6, 6]);
    }));

  it.each(['grants the lock early', 'blocks the queue'])('and are undone if a skipped command %s', (effect) =>
    playAhead(async (cluster, lengths) => {
      const { leader } = cluster;
      const closed = await leader.session();
      await closed.close();
      const gone = await leader.session({ resume: closed.token });
      const skip = (command) => expect(gone.propose(command)).rejects.toThrow('session');
      const insert = [DRAW, []];
      // This member applies all of the following entries in one batch, and the others one by one.
      await cluster.nodes.get('n3').close();
      await leader.propose(['write', null, [insert]]);
      if (effect === 'blocks the queue') await skip(['lock', true]);
      const [first] = await leader.propose(['lock', true]);
      const [second] = await leader.propose(['lock', true]);
      await cluster.sleep(100);
      if (effect === 'grants the lock early') await skip(['unlock', first]);
      await leader.propose(['unlock', first]);
      // The ticket that only the copy of the lock has expires meanwhile.
      for (const _ of [1, 2, 3]) await cluster.sleep(700).then(() => leader.propose(['renew', second]));
      expect(await leader.propose(['commit', second, [[insert, false]]])).toEqual([]);
      await cluster.sleep(1000);
      lengths.length = 0;
      await cluster.deploy([SCHEMA], ['n3']);
      expect(await cluster.runs()).toHaveLength(2);
      expect(lengths).toEqual([2, 1]);
    }),
  );
});

it('a database takes format 3 only on request, and only after its journal', () =>
  Deployments.play(async (cluster) => {
    cluster.isEarlierRelease = true;
    await cluster.deploy([FIRST]);
    cluster.isEarlierRelease = false;
    await cluster.deploy([FIRST]);
    const activate = (options: object) => cluster.leader.activateVersion(1, options);
    await expect(activate({ commandFormat: 3 })).rejects.toThrow('needs the journal');
    await activate({ journal: true });
    await expect(activate({ commandFormat: 4 })).rejects.toThrow('does not support command format 4');
    await activate({ commandFormat: 3, dryRun: true });
    const caller = new Caller(cluster);
    await caller.run(COUNT, COUNT);
    expect(caller.kinds).toEqual(['lock', 'commit', 'lock', 'commit']);
    for (const _ of [1, 2]) await activate({ commandFormat: 3 });
    await cluster.deploy([FIRST, COUNT]);
    const later = new Caller(cluster);
    await later.run(COUNT, COUNT);
    expect(later.kinds).toEqual(['lock', 'commit-turn', 'commit-turn']);
    expect(await cluster.runs()).toEqual([0, 1, 2, 3, 4]);
  }));
