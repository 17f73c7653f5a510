import { SqlClient } from 'kontiki/sqlite';
import { describe, expect, it } from 'vitest';
import { followWriters, workDoneBy } from '../../../lab/scenarios/features/service/parts/writer-calls.ts';
import { statementsIn } from '../../../src/sqlite/database/commands/commands.ts';
import { Deployments, FIRST } from '../migrations/deployments.ts';

/** Inserts a number, and takes this much simulated time. */
const write = (number: number, ms: number) => ({
  sql: `INSERT INTO runs /* ${ms} ms */ SELECT ?`,
  args: [number],
});
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code }) => code,
  );
const numbers = (length: number) => Array.from({ length }, (_, number) => number);
const followerOf = (cluster: Deployments) =>
  [...cluster.nodes.values()].find((node) => node !== cluster.leader);

const play = (script: (cluster: Deployments) => Promise<unknown>) =>
  Deployments.play(async (cluster) => {
    followWriters(cluster.thread, (writer) => ({
      onResult(call, result) {
        for (const [text] of workDoneBy(call, result).flatMap(({ sql }) => statementsIn(sql)))
          writer.spend(Number(/\/\* (\d+) ms/.exec(text)?.[1] ?? 0));
      },
    }));
    await cluster.deploy([FIRST]);
    await script(cluster);
  });

describe.each([
  ['the leader', (cluster: Deployments) => cluster.leader],
  ['a follower', followerOf],
])('on %s', (_, memberOf) => {
  it('a long burst is served in order, and lets another member in', () =>
    play(async (cluster) => {
      const db = cluster.client(memberOf(cluster));
      const other = cluster.client([...cluster.nodes.values()].find((node) => node !== memberOf(cluster)));
      const burst = Promise.all(numbers(60).map((number) => db.batch([write(number, 50)])));
      await cluster.sleep(300);
      await Promise.all([other.execute(write(-1, 0)), burst]);
      const runs = await cluster.runs();
      expect(runs.indexOf(-1)).toBeLessThan(20);
      expect(runs.filter((number) => number !== -1)).toEqual(numbers(60));
    }));

  it('three times the sustainable rate keeps most of that rate', () =>
    play(async (cluster) => {
      const db = cluster.client(memberOf(cluster));
      const calls = [];
      for (const number of numbers(450)) {
        calls.push(outcomeOf(db.batch([write(number, 100)])));
        await cluster.sleep(67);
      }
      const outcomes = await Promise.all(calls);
      expect(new Set(outcomes)).toContain('KONTIKI_OVERLOADED');
      expect(outcomes.slice(150).filter((one) => one === 'ok').length).toBeGreaterThan(70);
      for (const number of await cluster.runs())
        expect(['ok', 'KONTIKI_OUTCOME_UNKNOWN']).toContain(outcomes[number]);
    }));
});

it('a write whose caller leaves during its trial is appended', () =>
  play(async (cluster) => {
    const db = new SqlClient(cluster.leader, { timeoutMs: 200, platform: { clock: cluster.thread.clock } });
    expect(await outcomeOf(db.execute(write(1, 400)))).toBe('KONTIKI_OUTCOME_UNKNOWN');
    await cluster.sleep(1000);
    expect(await cluster.runs()).toEqual([1]);
  }));

it('the writes of a group that cannot finish in time get substitutes', () =>
  play(async (cluster) => {
    const db = cluster.client(followerOf(cluster));
    const call = (number: number) => db.execute(write(number, 200));
    const outcomes = await Promise.all(numbers(50).map((number) => outcomeOf(call(number))));
    const served = outcomes.indexOf('SQLITE_BUSY');
    expect(served).toBeGreaterThan(20);
    expect(outcomes).toEqual(numbers(50).map((number) => (number < served ? 'ok' : 'SQLITE_BUSY')));
    expect(await cluster.runs()).toEqual(numbers(served));
  }));

it('a write is tried only after the end of a session that precedes it', () =>
  play(async (cluster) => {
    const { leader } = cluster;
    const [ending, other] = [await leader.session(), await leader.session()];
    // If the lock were granted, the endless write would be turned away without running.
    const calls = [
      ending.close(),
      ending.propose(['lock', true]),
      other.propose(['write', null, [[write(1, 1e6).sql, [1]]]]),
    ];
    expect(await Promise.all(calls.map(outcomeOf))).toEqual([
      'ok',
      'KONTIKI_SESSION_EXPIRED',
      'KONTIKI_COMMAND_REFUSED',
    ]);
  }));

it.each(['a trial', 'a transaction'])('a leader whose writer hangs in %s steps down', (kind) =>
  play(async (cluster) => {
    const { leader } = cluster;
    const db = kind === 'a trial' ? cluster.client() : await cluster.client().transaction();
    const resume = cluster.disks.get(leader.id).files.writer.hang();
    const call = outcomeOf(db.execute(write(1, 0)));
    await cluster.sleep(12_000);
    expect(cluster.leader.id).not.toBe(leader.id);
    expect(await call).not.toBe('ok');
    await cluster.client().execute(write(2, 0));
    resume();
    expect(await cluster.runs()).toEqual([2]);
  }),
);

it('a leader whose write is merely long keeps leading', () =>
  play(async (cluster) => {
    const { leader } = cluster;
    const { term } = leader.status();
    await new SqlClient(leader, { timeoutMs: 100_000, platform: { clock: cluster.thread.clock } }).execute(
      write(1, 30_000),
    );
    expect(leader.status()).toMatchObject({ role: 'leader', term });
  }));

it('updates by key that return rows are tried every time, but applied in few round trips', () =>
  Deployments.play(async (cluster) => {
    const methods: string[] = [];
    followWriters(cluster.thread, () => ({ onCall: ([, method]) => methods.push(method) }));
    cluster.ids = ['n1'];
    await cluster.deploy([FIRST]);
    const db = cluster.client();
    const update = () => db.execute('UPDATE runs SET step = 1 WHERE rowid = 1 RETURNING *');
    await update();
    methods.length = 0;
    await Promise.all(numbers(20).map(update));
    expect(methods.filter((method) => method === 'try')).toHaveLength(20);
    expect(methods.filter((method) => method === 'run').length).toBeLessThan(5);
  }));

describe('behind a backlog, the writes of several turns', () => {
  const playWithBacklog = (script) =>
    play(async (cluster) => {
      const [sent, answers] = [[], []];
      const propose = ([kind, , statements]) => {
        sent.push(kind === 'each' ? statements.length : kind);
        return new Promise((resolve) => answers.push(resolve));
      };
      const db = new SqlClient({ propose }, { platform: { clock: cluster.thread.clock } });
      for (const number of numbers(32)) void db.batch([write(number, 0)]);
      sent.length = 0;
      for (const number of numbers(3)) {
        void db.execute(write(number, 0));
        await cluster.sleep(5);
      }
      expect(sent).toEqual([]);
      await script({ cluster, db, sent, answers });
    });

  it.each([
    ['after 50 ms', ({ cluster }) => cluster.sleep(35), [3]],
    ['when the backlog has gone', ({ answers }) => answers[0]([]), [3]],
    ['before a later write', ({ db }) => void db.batch([write(3, 0)]), [3, 'write']],
    ['before a later transaction', ({ db }) => void db.transaction(), [3, 'lock']],
    [
      'when it is full',
      ({ db }) => void numbers(3).map(() => db.execute(write(0, 0).sql, ['x'.repeat(20_000)])),
      [5],
    ],
    ['when the client closes', ({ db }) => db.close(), [3]],
  ])('are sent as one command %s', (_, act, expected) =>
    playWithBacklog(async (context) => {
      await act(context);
      await context.cluster.sleep(2);
      expect(context.sent).toEqual(expected);
    }),
  );
});

describe('concurrent writes with named values', () => {
  const NAMED = 'INSERT INTO runs VALUES (:step)';
  const playWithSizes = (script) =>
    play(async (cluster) => {
      await cluster.deploy([FIRST]);
      const sizes = [];
      const propose = (command, options) => {
        const result = cluster.leader.propose(command, options);
        sizes.push(command[2].length);
        return result;
      };
      await script(new SqlClient({ propose }, { platform: { clock: cluster.thread.clock } }), sizes, cluster);
    });

  it('share a command with those that have an array, unless they are large', () =>
    playWithSizes(async (db, sizes, cluster) => {
      const large = 'x'.repeat(40_000);
      await Promise.all([
        db.execute(NAMED, { step: 1 }),
        db.execute(NAMED, { step: large }),
        db.execute(NAMED, { step: 2 }),
        db.execute('INSERT INTO runs VALUES ($1)', [3]),
        db.execute('INSERT INTO runs VALUES (?)', [4]),
      ]);
      expect(sizes).toEqual([1, 1, 3]);
      expect(await cluster.runs()).toEqual([1, large, 2, 3, 4]);
    }));

  it('fail alone if the codec refuses one of their names', () =>
    playWithSizes(async (db, _, cluster) => {
      const values = [{ step: 1 }, { step: 2 }, JSON.parse('{ "step": 3, "__proto__": 0 }'), { step: 4 }];
      const outcomes = await Promise.allSettled(values.map((args) => db.execute(NAMED, args)));
      expect(outcomes.map(({ reason }) => reason?.name)).toEqual([
        undefined,
        undefined,
        'ValueRefused',
        undefined,
      ]);
      expect(await cluster.runs()).toEqual([1, 2, 4]);
    }));
});
