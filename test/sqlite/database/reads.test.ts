import { describe, expect, it, vi } from 'vitest';
import { ReadFailed, ValueRefused } from '../../../src/common/errors.ts';
import { SqlClient } from '../../../src/sqlite/database/client/client.ts';
import { QueryPool } from '../../../src/sqlite/database/queries/query-pool.ts';
import { ManualClock } from '../../node/manual-clock.ts';

const answerTo = ([, [value]]) => [[['value'], [''], [[value]], 0, null]];
const answerEach = ([, , statements]) => ({ answers: statements.map(answerTo), slow: [] });

function clientOf(answer = answerEach) {
  const read = vi.fn(async (query, _options) => answer(query));
  const db = new SqlClient({ propose: vi.fn(), read });
  const select = (value, consistency?) =>
    db.execute({ sql: 'SELECT ?', args: [value], consistency }).then(
      ({ rows }) => rows[0].value,
      ({ name }) => name,
    );
  const selectFour = () => Promise.all([1, 2, 3, 4].map((value) => select(value)));
  const sizes = () => read.mock.calls.splice(0).map(([query]) => query[2].length);
  return { read, select, selectFour, sizes };
}

describe('concurrent queries', () => {
  it('share a read once their text has been quick, but not with another consistency', async () => {
    const { read, select, selectFour, sizes } = clientOf();
    await selectFour();
    expect(sizes()).toEqual([1, 1, 1, 1]);
    const values = await Promise.all([selectFour(), select(5, 'local'), select(6, 'local')]);
    expect(values).toEqual([[1, 2, 3, 4], 5, 6]);
    expect(read.mock.calls.map(([, { consistency }]) => consistency)).toEqual([
      undefined,
      undefined,
      'local',
    ]);
    expect(sizes()).toEqual([1, 3, 2]);
  });

  it('stay apart if they are slow', async () => {
    const { select, selectFour, sizes } = clientOf((query) => ({ ...answerEach(query), slow: [0] }));
    await select(0);
    expect(await selectFour()).toEqual([1, 2, 3, 4]);
    expect(sizes()).toEqual([1, 1, 1, 1, 1]);
  });

  it.each([
    ['is cut short', ([, , [first]]) => ({ answers: [answerTo(first)], slow: [0] }), 2],
    ['cannot be encoded', () => Promise.reject(new ValueRefused('', 'is odd', 'Change it')), 3],
  ])('are sent again alone if their group %s', async (_, answerGroup, resent) => {
    const { select, selectFour, sizes } = clientOf((query) =>
      (query[2].length > 1 ? answerGroup : answerEach)(query),
    );
    await select(0);
    expect(await selectFour()).toEqual([1, 2, 3, 4]);
    expect(sizes()).toEqual([1, 1, 3, ...Array(resent).fill(1)]);
  });

  it('time out once', async () => {
    const { read, select, selectFour, sizes } = clientOf();
    await select(0);
    read.mockRejectedValue(new ReadFailed('no leader', { reason: 'timed-out' }));
    expect(await selectFour()).toEqual(Array(4).fill('ReadFailed'));
    expect(sizes()).toEqual([1, 1, 3]);
  });
});

it('local queries bypass the replica for a short time, and count what they see', async () => {
  const clock = new ManualClock();
  const read = vi.fn(async (query) => answerEach(query));
  const [cluster, progress] = [{ propose: vi.fn(), read }, { seenIndex: 5 }];
  const reply = ([, indexMin]) => (indexMin <= 7 ? [[answerTo(['', ['direct']])], [], 7] : [[], [], 0]);
  const dial = (_, owner) => ({
    send: (request) => queueMicrotask(() => owner.onMessage(reply(request))),
    close() {},
  });
  const db = new SqlClient(
    cluster,
    { platform: { clock } },
    { addressOf: async () => 'address', dial, progress },
  );
  const way = async (consistency = 'local') =>
    (await db.execute({ sql: 'SELECT ?', args: ['replica'], consistency })).rows[0].value;
  expect([await way(), await way(), await way(), await way('lease')]).toEqual([
    'replica',
    'replica',
    'direct',
    'replica',
  ]);
  expect(progress.seenIndex).toBe(7);
  await clock.advance(50);
  expect([await way(), await way()]).toEqual(['replica', 'direct']);
  progress.seenIndex = 8;
  expect(await way()).toBe('replica');
});

describe('the query pool', () => {
  const READ = [['SELECT 1', []]];

  function poolOf() {
    const [clock, children] = [new ManualClock(), []];
    const spawn = (_, owner) => {
      children.push({ ...owner, send: vi.fn(), kill: vi.fn() });
      return children.at(-1);
    };
    const limits = { timeMs: 5000, memoryBytes: 1 };
    const pool = new QueryPool({ driver: '', path: '', limits, processesMax: 4, clock, spawn });
    return { clock, children, pool };
  }

  it.each([
    [0.5, 1],
    [10, 2],
  ])('under a queue of jobs that run for %s ms of every 10, has %i processes', async (busyMs, count) => {
    const { clock, children, pool } = poolOf();
    for (let job = 0; job < 100; job += 1) void pool.run([READ], false, undefined);
    children[0].onMessage(['start']);
    for (let job = 0; job < 50; job += 1) {
      await clock.advance(10);
      children[0].onMessage(['run', [[]], [], busyMs]);
    }
    expect(children).toHaveLength(count);
  });

  it('gives a stuck group back, serves the next job in another process, and then ends the first', async () => {
    const { clock, children, pool } = poolOf();
    const group = pool.run([READ, READ], false, undefined);
    children[0].onMessage(['start']);
    await clock.advance(100);
    expect((await group).answers).toEqual([]);
    void pool.run([READ], false, undefined);
    expect(children).toHaveLength(2);
    expect(children[0].kill).not.toHaveBeenCalled();
    await clock.advance(450);
    expect(children[0].kill).toHaveBeenCalled();
  });

  it.each([
    { how: 'runs for 4.9 s', pauseMs: 0, runMs: 4900, isEnded: false },
    { how: 'runs for 5.1 s', pauseMs: 0, runMs: 5100, isEnded: true },
    { how: 'runs for 1 s after its machine was paused', pauseMs: 6000, runMs: 1000, isEnded: false },
  ])('ends a query that $how: $isEnded', ({ pauseMs, runMs, isEnded }) => {
    const { clock, children, pool } = poolOf();
    void pool.run([READ], false, undefined);
    children[0].onMessage(['start']);
    clock.pause(pauseMs);
    clock.advance(runMs);
    expect(children[0].kill).toHaveBeenCalledTimes(Number(isEnded));
  });

  it('repeats a job if a direct read may have ended its process, but only then', async () => {
    const { children, pool } = poolOf();
    void pool.run([READ], false, undefined);
    for (const reply of [['start'], ['run', [[]], [], 0]]) children[0].onMessage(reply);
    const address = pool.acceptDirect();
    const job = pool.run([READ], false, undefined);
    children[0].onExit({ cause: 'SIGKILL', exceeded: 'timeMs' });
    children[1].onMessage(['start']);
    children[1].onExit({ cause: 'SIGKILL', exceeded: 'memoryBytes' });
    expect(await address).toBeNull();
    expect((await job).answers).toMatchObject([{ code: 'SQLITE_TOOBIG' }]);
  });
});
