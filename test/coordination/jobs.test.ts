import { once } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import type { JobHandler, JobOptions } from '../../src/coordination/index.ts';
import { scheduleOf } from '../../src/coordination/jobs/schedule.ts';
import { Fleet, never, YEAR_MS } from './fleet.ts';

const seconds = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => (from + at) * 1000);

describe('a job', () => {
  it('runs each occurrence once and on time, on nodes and clients', async () => {
    const fleet = await Fleet.ready(['n1', 'n2', 'n3']);
    fleet.schedule = '* * * * * *';
    const users = ['n1', 'n2', 'a'].map((name) => fleet.start(name));
    await fleet.until(5500);
    expect(fleet.times).toEqual(seconds(1, 5));
    for (const { at, startedAt } of fleet.runs) expect(startedAt - at).toSatisfy((ms) => ms >= 0 && ms < 200);
    const counted = users.flatMap(({ coordinator }) => coordinator.metrics().coordination_job_runs_total);
    expect(counted.reduce((sum, { value }) => sum + value, 0)).toBe(5);
    expect(fleet.reported).toEqual([]);
  });

  it('is repeated elsewhere after a crash, with a token that fences the first run', async () => {
    const fleet = await Fleet.ready();
    const locks: Parameters<JobHandler>[0]['lock'][] = [];
    fleet.handler = ({ lock }) => locks.push(lock) && never();
    const users = [fleet.start('a'), fleet.start('b')];
    await fleet.until(1200);
    users.find(({ name }) => name === fleet.runs[0]?.by)?.process.kill();
    await fleet.until(1950);
    const [first, second] = fleet.runs;
    expect(second).toMatchObject({ at: 1000, attempt: 2 });
    expect(second?.token).toBeGreaterThan(first?.token as number);
    const { kv } = fleet.cluster.user('c').coordinator;
    const writes = Promise.allSettled(locks.map((ifLock) => kv.put('out', 1, { ifLock })));
    expect((await fleet.cluster.settle(writes)).map(({ status }) => status)).toEqual([
      'rejected',
      'fulfilled',
    ]);
  });

  it('gives up an occurrence that ends ten instances', async () => {
    const fleet = await Fleet.ready();
    fleet.schedule = 20_000;
    fleet.handler = never;
    const first = fleet.start('first');
    await fleet.until(1000);
    await fleet.close(first);
    await fleet.until(20_000);
    for (let count = 0; count < 11; count += 1) {
      const { process } = fleet.start(`a${count}`);
      await fleet.cluster.sleep(1200);
      process.kill();
    }
    expect(fleet.runs.length).toBe(10);
    expect(fleet.reported).toEqual([['abandoned', 20_000, 20_000, 1]]);
  });

  it('finishes an occurrence that a rolling restart has interrupted nine times', async () => {
    const fleet = await Fleet.ready();
    fleet.schedule = 20_000;
    fleet.handler = ({ attempt, signal }) => attempt < 10 && once(signal, 'abort');
    let instance = fleet.start('a');
    await fleet.until(20_500);
    for (let count = 0; count < 9; count += 1) {
      const next = fleet.start(`a${count}`);
      await fleet.close(instance);
      await fleet.cluster.sleep(500);
      instance = next;
    }
    const [status] = await fleet.cluster.settle(instance.coordinator.jobs.status());
    expect([status?.last, fleet.reported]).toMatchObject([{ result: 'succeeded', attempt: 10 }, []]);
  });

  it('retries a handler that throws, then gives up and loses no occurrence', async () => {
    const fleet = await Fleet.ready();
    Object.assign(fleet, { schedule: 5000, handler: () => Promise.reject(new Error('no paper')) });
    const { job } = fleet.start('a');
    await fleet.until(10_500);
    expect(fleet.runs.map(({ at, startedAt }) => [at, Math.floor(startedAt / 1000)])).toEqual([
      [5000, 5],
      [5000, 6],
      [5000, 8],
      [10_000, 10],
    ]);
    expect(fleet.problems.map(({ reason }) => reason)).toEqual(['failed', 'failed', 'abandoned', 'failed']);
    expect(fleet.problems[2]?.cause).toEqual(new Error('no paper'));
    expect(job.counts).toEqual({ runs: 4, failures: 4, skips: 1 });
  });

  it.each([
    ['without onError', undefined],
    ['if onError fails', () => Promise.reject(new Error('no logger'))],
  ])('emits a warning %s', async (_, onError) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const fleet = await Fleet.ready();
    Object.assign(fleet, { options: { onError }, handler: () => Promise.reject(new Error('no paper')) });
    fleet.start('a');
    await fleet.until(1500);
    const messages = warn.mock.calls.map(([message]) => message);
    warn.mockRestore();
    expect(messages).toEqual([expect.stringMatching(/^job "report" .*no paper/)]);
  });

  it.each<[JobOptions, number[], unknown[]]>([
    [{}, [9000], [['missed', 2000, 8000, 7]]],
    [{ catchUpMax: 3 }, seconds(7, 9), [['missed', 2000, 6000, 5]]],
    [{ catchUpMax: 100 }, seconds(2, 9), []],
    [{ catchUpMax: 100, lateMaxMs: 2000 }, seconds(8, 9), [['missed', 2000, 7000, 6]]],
  ])('catches up after an outage with %o', async (options, late, reported) => {
    const fleet = await Fleet.ready();
    fleet.options = options;
    const first = fleet.start('a');
    await fleet.until(1500);
    await fleet.close(first);
    await fleet.until(9100);
    fleet.start('b');
    await fleet.until(9900);
    expect([fleet.times, fleet.reported]).toEqual([[1000, ...late], reported]);
  });

  it.each<[JobOptions, number[], unknown[]]>([
    [{}, [1000, 5000, 6000], [['slow'], ['missed', 2000, 4000, 3]]],
    [{ overlap: 'skip' }, [1000, 6000], [['slow'], ['overlapped', 2000, 5000, 4]]],
  ])('never overlaps a long run, with %o', async (options, times, reported) => {
    const fleet = await Fleet.ready();
    fleet.options = options;
    const { clock } = fleet.cluster.clientPlatform('work');
    fleet.handler = () => fleet.runs.length === 1 && new Promise<void>((done) => clock.setTimer(4500, done));
    for (const name of ['a', 'b']) fleet.start(name);
    await fleet.until(6500);
    expect([fleet.times, fleet.reported]).toEqual([times, reported]);
  });

  it.each([
    ['is done if its handler did not take the signal', false, [1000]],
    ['is repeated if its handler took the signal', true, [1000, 1000]],
  ])('that returns during close %s', async (_, takesSignal, times) => {
    const fleet = await Fleet.ready();
    const { clock } = fleet.cluster.clientPlatform('work');
    fleet.handler = (run) =>
      new Promise<void>((done) => (!takesSignal || run.signal) && clock.setTimer(300, done));
    const first = fleet.start('a');
    await fleet.until(1200);
    await fleet.close(first);
    expect(fleet.now).toBeGreaterThanOrEqual(1300);
    await fleet.cluster.settle(first.target.close());
    expect(first.clock.timersOf(first.process)).toBe(0);
    fleet.start('b');
    await fleet.until(1900);
    expect(fleet.times).toEqual(times);
  });

  it('can be stopped by its own handler, and leaves no lock', async () => {
    const fleet = await Fleet.ready();
    const { job, coordinator } = fleet.start('a');
    fleet.handler = () => job.stop();
    await fleet.until(3500);
    expect(fleet.times).toEqual([1000]);
    expect(await fleet.cluster.settle(coordinator.locks.list())).toEqual([]);
  });

  it('keeps its schedule until the last instance that declares it has gone', async () => {
    const fleet = await Fleet.ready();
    fleet.schedule = 2000;
    const old = fleet.start('a');
    await fleet.until(500);
    fleet.schedule = '1-59/2 * * * * *';
    for (const name of ['b', 'c']) fleet.start(name);
    await fleet.until(5400);
    await fleet.close(old);
    await fleet.until(9500);
    expect([fleet.times, fleet.reported]).toEqual([[2000, 4000, 7000, 9000], []]);
  });

  it.each([
    ['does not run its earlier occurrences', 5000, [2000, 15_000]],
    ['runs an occurrence that passes while the date is being confirmed', 4500, [2000, 5000, 15_000]],
  ])('whose schedule changes with a restart of all instances %s', async (_, restartAt, times) => {
    const fleet = await Fleet.ready();
    fleet.schedule = '2 * * * * *';
    const old = [fleet.start('a'), fleet.start('b')];
    await fleet.until(2500);
    for (const user of old) await fleet.close(user);
    await fleet.until(restartAt);
    fleet.schedule = '3-5,15 * * * * *';
    for (const name of ['c', 'd']) fleet.start(name);
    await fleet.until(15_500);
    expect([fleet.times, fleet.reported]).toEqual([times, []]);
  });

  it('skips an occurrence that a long run has delayed by more than lateMaxMs', async () => {
    const fleet = await Fleet.ready();
    Object.assign(fleet, { schedule: 3000, options: { lateMaxMs: 1000 } });
    const { clock } = fleet.cluster.clientPlatform('work');
    fleet.handler = () => fleet.runs.length === 1 && new Promise<void>((done) => clock.setTimer(5000, done));
    fleet.start('a');
    await fleet.until(9500);
    expect([fleet.times, fleet.reported]).toEqual([[3000, 9000], [['missed', 6000, 6000, 1]]]);
  });

  it.each([
    ['returns', () => {}],
    ['throws', () => Promise.reject(new Error('fenced'))],
  ])('reports a run that %s after another instance has taken over', async (_, end) => {
    const fleet = await Fleet.ready();
    fleet.schedule = 2000;
    const { clock } = fleet.cluster.clientPlatform('work');
    fleet.handler = () =>
      fleet.runs.length === 1 && new Promise<void>((done) => clock.setTimer(1500, done)).then(end);
    const [{ coordinator }] = [fleet.start('a'), fleet.start('b')];
    await fleet.until(2300);
    const { held } = await fleet.cluster.settle(coordinator.locks.query('kontiki:job/report'));
    await fleet.cluster.settle(coordinator.leases.revoke(held[0]?.lease as number));
    await fleet.until(3900);
    expect([fleet.times, fleet.reported]).toEqual([[2000, 2000], [['interrupted', 2000, 2000, 1]]]);
  });

  it('leaves no timer after close, even if its handler never returns', async () => {
    const timers = [];
    for (const handler of [() => {}, never]) {
      const fleet = Object.assign(await Fleet.ready(), { handler });
      const user = fleet.start('a');
      await fleet.until(1200);
      await fleet.close(user);
      await fleet.until(2500);
      timers.push(user.clock.timersOf(user.process));
    }
    expect(timers[1]).toBe(timers[0]);
  });

  it('reports a lasting refusal once, and again if it returns', async () => {
    const fleet = await Fleet.ready();
    const user = fleet.start('a');
    const refusal = Promise.reject(new Error('not allowed'));
    refusal.catch(() => {});
    const counts: number[] = [];
    for (const afterRead of [refusal, refusal, null, refusal]) {
      user.afterRead = afterRead;
      await fleet.cluster.sleep(3000);
      counts.push(fleet.problems.splice(0).filter(({ reason }) => reason === 'refused').length);
    }
    expect(counts.map((count) => count > 0)).toEqual([true, false, false, true]);
  });

  it('polls quickly for the votes on each new occurrence, however long its lease is', async () => {
    const fleet = Object.assign(await Fleet.ready(), { ttlMs: 30_000 });
    fleet.start('a');
    await fleet.until(10_500);
    expect(fleet.times).toEqual(seconds(1, 10));
    expect(Math.max(...fleet.runs.map(({ at, startedAt }) => startedAt - at))).toBeLessThan(100);
  });

  it('reports that its record was deleted, and continues', async () => {
    const fleet = await Fleet.ready();
    fleet.schedule = 2000;
    const { kv } = fleet.start('a').coordinator;
    await fleet.until(2500);
    expect(await fleet.cluster.settle(kv.delete({}))).toMatchObject({ deleted: 1 });
    await fleet.until(6500);
    expect([fleet.times, fleet.reported]).toEqual([[2000, 4000, 6000], [['record-lost']]]);
  });

  it('continues from a record that 0.3.0 has stored', async () => {
    const fleet = await Fleet.ready();
    fleet.options = { catchUpMax: 2 };
    const record =
      '{"schedule":["* * * * * *","UTC"],"through":1767225600000,"isConfirmed":true,"busyUntil":0,"waiting":[1767225600000],' +
      '"current":{"scheduledFor":1767225599000,"token":0,"attempts":2,"failures":1}}';
    await fleet.cluster.settle(fleet.cluster.user('c').coordinator.kv.put('.kontiki/jobs/report', record));
    fleet.start('a');
    await fleet.until(1500);
    expect(fleet.runs.map(({ at, attempt }) => [at, attempt])).toEqual([
      [-1000, 3],
      [0, 1],
      [1000, 1],
    ]);
  });

  it('continues from the backup in a restored cluster, with higher tokens', async () => {
    const fleet = await Fleet.ready();
    fleet.options = { catchUpMax: 100 };
    fleet.start('a');
    await fleet.until(1500);
    const backup = await fleet.cluster.backup();
    await fleet.until(2500);
    await fleet.cluster.restore(backup);
    await fleet.until(9500);
    expect(fleet.times).toEqual([1000, 2000, ...seconds(2, 9)]);
    expect(fleet.runs[2]?.token).toBeGreaterThan(1e12);
  });
});

describe.each([
  ['ahead', YEAR_MS],
  ['behind', -YEAR_MS],
])('a date that is a year %s', (_, offsetMs) => {
  it('does not affect a job of three instances, even if its instance starts first', async () => {
    const fleet = await Fleet.ready();
    fleet.start('n1', offsetMs);
    await fleet.until(300);
    for (const name of ['a', 'b']) fleet.start(name);
    await fleet.until(6500);
    expect(fleet.times.filter((at) => at !== 0)).toEqual(seconds(1, 6));
    expect(fleet.problems.at(-1)).toMatchObject({ reason: 'clock', by: 'n1' });
  });

  it('does not affect a job of two instances that agreed before', async () => {
    const fleet = await Fleet.ready();
    const [{ clock }] = [fleet.start('a'), fleet.start('b')];
    await fleet.until(2500);
    clock.jumpWall(offsetMs * 1000);
    await fleet.until(9500);
    expect(fleet.times).toEqual(seconds(1, 9));
  });

  it('has one vote, however often its instance restarts', async () => {
    const fleet = await Fleet.ready();
    const [, other] = [fleet.start('a'), fleet.start('b')];
    await fleet.until(2500);
    await fleet.close(other);
    for (let count = 0; count < 15; count += 1) {
      const { process } = fleet.start(`w${count}`, offsetMs);
      await fleet.cluster.sleep(200);
      process.kill();
    }
    await fleet.until(8500);
    expect(fleet.times).toEqual([...new Set(fleet.times)].filter((at) => at > 0 && at <= 8000));
    expect(fleet.times.at(-1)).toBe(8000);
  });

  it('is followed only after its instance has been alone for long, and uses nothing up', async () => {
    const fleet = await Fleet.ready();
    const others = [fleet.start('a'), fleet.start('b')];
    fleet.start('wrong', offsetMs);
    await fleet.until(2500);
    for (const user of others) await fleet.close(user);
    await fleet.until(20_000);
    expect(fleet.times).toEqual(seconds(1, 2));
    await fleet.until(25_100);
    expect(fleet.times.at(-1)).toBeGreaterThan(offsetMs);
    for (const name of ['c', 'd']) fleet.start(name);
    await fleet.until(28_500);
    expect(fleet.times.slice(-3)).toEqual(seconds(26, 28));
  });
});

describe('a schedule', () => {
  it.each([
    ['30 2 * * *', '2026-03-28T12:00Z', ['2026-03-29T01:00Z', '2026-03-30T00:30Z']],
    ['30 2 * * *', '2026-10-24T12:00Z', ['2026-10-25T00:30Z', '2026-10-26T01:30Z']],
    ['30 2,14 * * *', '2026-10-24T23:00Z', ['2026-10-25T00:30Z', '2026-10-25T13:30Z']],
    ['30 * * * *', '2026-10-25T00:00Z', ['2026-10-25T00:30Z', '2026-10-25T01:30Z']],
  ])('%s in Berlin has the right occurrences after %s', (expression, from, expected) => {
    const { after: next, before: last } = scheduleOf([expression, 'Europe/Berlin']);
    const [first, second] = expected.map((date) => Date.parse(date)) as [number, number];
    expect([next(Date.parse(from)), next(first), next(second - 1)]).toEqual([first, second, second]);
    expect([last(first + 1), last(second), last(second + 1)]).toEqual([first, first, second]);
  });

  it('can wait for months', async () => {
    const fleet = await Fleet.ready();
    fleet.schedule = '0 0 1 7 *';
    const { clock } = fleet.start('a');
    await fleet.until(5000);
    expect(fleet.runs).toEqual([]);
    clock.jumpWall((181 * 86_400_000 - 10_000) * 1000);
    await fleet.until(20_000);
    expect(fleet.times).toEqual([fleet.timeOf(new Date('2026-07-01T00:00Z'))]);
  });

  it('is refused with a message that names the mistake', async () => {
    const { jobs } = (await Fleet.ready()).start('a').coordinator;
    const cases: [RegExp, string, unknown, unknown?][] = [
      [/already scheduled/, 'report', 1000],
      [/name: expected/, '', 1000],
      [/cron expression.*"0 25 \* \* \*"/, 'x', '0 25 * * *'],
      [/cron expression/, 'x', '5m'],
      [/cron expression/, 'x', '2030-01-01T00:00:00'],
      [/cron expression/, 'x', { every: 5 }],
      [/no date matches/, 'x', '0 0 30 2 *'],
      [/interval of at least 100/, 'x', 5],
      [/timeZone: .*"Mars"/, 'x', '@daily', { timeZone: 'Mars' }],
      [/interval has no time zone/, 'x', 1000, { timeZone: 'UTC' }],
      [/timezone: no such option/, 'x', '@daily', { timezone: 'UTC' }],
      [/catchUpMax: expected/, 'x', 1000, { catchUpMax: 0 }],
      [/overlap: expected/, 'x', 1000, { overlap: true }],
    ];
    for (const [message, name, schedule, options] of cases)
      expect(() => jobs.schedule(name, schedule as never, () => {}, options as never)).toThrow(message);
  });
});
