import { describe, expect, it } from 'vitest';
import { Fleet, never, TTL_MS, YEAR_MS } from './fleet.ts';

async function fleetWith(settings: Partial<Fleet>) {
  const fleet = Object.assign(await Fleet.ready(), settings);
  const { jobs, kv, locks } = fleet.cluster.user('operator').coordinator;
  const settle = <Value>(promise: Promise<Value>) => fleet.cluster.settle(promise);
  return { fleet, jobs, kv, locks, settle, status: async () => (await settle(jobs.status()))[0] };
}

describe('the status of a job', () => {
  it('shows its failures, its recovery and its next run to any coordinator', async () => {
    const { fleet, status } = await fleetWith({
      schedule: 3000,
      handler: () => Promise.reject(new Error('no paper')),
    });
    const [{ coordinator }] = [fleet.start('a'), fleet.start('b')];
    await fleet.until(500);
    expect(await status()).toMatchObject({ name: 'report', instances: 2, last: null, current: null });
    await fleet.until(4500);
    expect(await status()).toMatchObject({
      last: { result: 'failed', error: 'no paper', attempt: 2, isManual: false },
      current: { attempt: 2, isRunning: false },
      consecutiveFailures: 2,
      nextRun: new Date('2026-01-01T00:00:06Z'),
    });
    expect(coordinator.metrics().coordination_job_consecutive_failures[0]?.value).toBeGreaterThan(0);
    fleet.handler = () => {};
    await fleet.until(7000);
    expect(await status()).toMatchObject({
      last: { result: 'succeeded', error: null },
      consecutiveFailures: 0,
    });
  });

  it('and the metrics show a run that hangs', async () => {
    const { fleet, status } = await fleetWith({ handler: never });
    const { coordinator } = fleet.start('a');
    await fleet.until(4200);
    expect(await status()).toMatchObject({ current: { isRunning: true } });
    expect(coordinator.metrics()).toMatchObject({
      coordination_job_running_seconds: [{ value: expect.closeTo(3, 0) }],
      coordination_job_overdue_seconds: [{ value: expect.closeTo(2, 0) }],
    });
  });
});

describe('a manual run', () => {
  it('starts at once, has a time of its own, and leaves the schedule alone', async () => {
    const { fleet, jobs, settle } = await fleetWith({ schedule: 3000, ttlMs: 30_000 });
    for (const name of ['a', 'b']) fleet.start(name);
    await fleet.until(1000);
    const outcomes = [await settle(jobs.run('report')), await settle(jobs.run('report'))];
    expect(fleet.now).toBeLessThan(1500);
    expect(outcomes).toMatchObject(Array(2).fill({ result: 'succeeded', isManual: true }));
    await fleet.until(3500);
    expect([...new Set(fleet.times)]).toEqual([
      ...outcomes.map((one) => fleet.timeOf(one.scheduledFor)),
      3000,
    ]);
  });

  it('does not interrupt the run in progress, and serves all requests that wait for it', async () => {
    const { fleet, jobs, settle } = await fleetWith({ schedule: 2000 });
    const { clock } = fleet.cluster.clientPlatform('work');
    fleet.handler = () => new Promise<void>((done) => clock.setTimer(400, done));
    fleet.start('a');
    await fleet.until(2100);
    const [first, second] = await settle(Promise.all([jobs.run('report'), jobs.run('report')]));
    expect([second, fleet.runs.length, fleet.reported]).toEqual([first, 2, []]);
  });

  it('and an occurrence both run during a flood of requests', async () => {
    const { fleet, jobs } = await fleetWith({});
    fleet.start('a');
    await fleet.until(900);
    while (fleet.now < 1200) {
      jobs.run('report').catch(() => {});
      await fleet.cluster.sleep(2);
    }
    expect(fleet.times).toContain(1000);
    expect(fleet.times.length).toBeGreaterThan(2);
  });

  it('survives a crash with its time, and resolves with its last failure', async () => {
    const { fleet, jobs, settle } = await fleetWith({
      schedule: '@daily',
      handler: never,
      options: { retryDelayMs: 1 },
    });
    const users = [fleet.start('a'), fleet.start('b')];
    await fleet.until(500);
    const outcome = jobs.run('report');
    await fleet.until(800);
    users.find(({ name }) => name === fleet.runs[0]?.by)?.process.kill();
    fleet.handler = () => Promise.reject(new Error('no paper'));
    expect(await settle(outcome)).toMatchObject({ result: 'failed', error: 'no paper', attempt: 4 });
    expect(new Set(fleet.times).size).toBe(1);
  });

  it('does not let an occurrence that waits for it start later than `lateMaxMs`', async () => {
    const { fleet, jobs, settle } = await fleetWith({ schedule: 3000, options: { lateMaxMs: 1000 } });
    const { clock } = fleet.cluster.clientPlatform('work');
    fleet.handler = () => new Promise<void>((done) => clock.setTimer(2000, done));
    fleet.start('a');
    await fleet.until(2800);
    await settle(jobs.run('report'));
    await fleet.until(6200);
    expect([fleet.times.slice(1), fleet.reported]).toEqual([[6000], [['missed', 3000, 3000, 1]]]);
  });

  it('does not take its time from one wrong clock', async () => {
    const { fleet, jobs, settle } = await fleetWith({ schedule: '@yearly' });
    const right = [fleet.start('a'), fleet.start('b')];
    await fleet.until(1000);
    fleet.start('wrong', YEAR_MS / 2);
    await fleet.until(1500);
    for (const user of right) user.afterRead = never() as Promise<void>;
    const { scheduledFor } = await settle(jobs.run('report'));
    expect(fleet.runs).toMatchObject([{ by: 'wrong' }]);
    expect(fleet.timeOf(scheduledFor)).toBeLessThan(fleet.now + 180 * TTL_MS);
  });

  it('is refused without an instance, and its caller can stop waiting', async () => {
    const { fleet, jobs, kv, settle } = await fleetWith({ schedule: '@daily', handler: never });
    await expect(settle(jobs.run('report'))).rejects.toThrow('no running instance');
    fleet.start('a');
    await fleet.until(500);
    await expect(settle(jobs.run('report', { timeoutMs: 200 }))).rejects.toMatchObject({
      name: 'TimeoutError',
    });
    const lost = jobs.run('report').catch((error) => error);
    await fleet.until(1000);
    await settle(kv.delete({}));
    expect(await settle(lost)).toMatchObject({ reason: 'record-lost' });
  });
});

it.each([
  ['returns when its signal aborts', true, 0],
  ['never returns', false, TTL_MS],
])('a handler that times out and %s is retried and given up', async (_, returns, graceMs) => {
  const { fleet, status } = await fleetWith({
    schedule: 3000,
    options: { timeoutMs: 200, retriesMax: 1, retryDelayMs: 0 },
  });
  fleet.handler = ({ signal }) => new Promise((done) => returns && signal.addEventListener('abort', done));
  fleet.start('a');
  await fleet.until(5500);
  expect(fleet.problems).toMatchObject(
    ['failed', 'abandoned'].map((reason) => ({ reason, cause: { name: 'TimeoutError' } })),
  );
  expect((await status())?.last).toMatchObject({
    result: 'timed-out',
    durationMs: expect.closeTo(200 + graceMs, -1),
  });
  await fleet.until(6150);
  expect(fleet.times).toEqual([3000, 3000, 6000]);
});

it('the handler of a stopped job keeps the lock until its timeout', async () => {
  const { fleet } = await fleetWith({ handler: never, options: { timeoutMs: 3000 } });
  const { job } = fleet.start('a');
  await fleet.until(1200);
  fleet.start('b');
  void job.stop();
  await fleet.until(4000);
  expect(fleet.runs).toMatchObject([{ by: 'a' }]);
  await fleet.until(5000);
  expect(fleet.runs).toMatchObject([{ by: 'a' }, { by: 'b' }]);
});

it('a run is not repeated because the store has no room for its outcome', async () => {
  const { fleet, kv, settle, status } = await fleetWith({ schedule: 3000 });
  await settle(kv.put('large', 'x'.repeat(5000)));
  fleet.handler = () => coordinator.configure({ storeBytesMax: 4096 });
  const { coordinator } = fleet.start('a');
  await fleet.until(5500);
  expect([fleet.times, fleet.reported]).toEqual([[3000], []]);
  expect(await status()).toMatchObject({ current: null, last: null });
});

describe('a job whose next occurrence is far away', () => {
  it('renews a thirtieth as often, and runs on time although an instance has crashed', async () => {
    const { fleet } = await fleetWith({ schedule: 30_000 });
    const [a, b] = [fleet.start('a'), fleet.start('b'), fleet.start('c')];
    await fleet.until(1500);
    a.proposed.length = 0;
    await fleet.until(7500);
    expect(a.proposed.map(([kind]) => kind)).toEqual(['renew']);
    b.process.kill();
    await fleet.until(30_200);
    expect(fleet.times).toEqual([30_000]);
  });

  it.each([
    ['takes a new schedule without waiting for the long lease of a crashed instance', true],
    ['keeps its schedule while a resting instance declares it', false],
  ])('%s', async (_, crashes) => {
    const { fleet } = await fleetWith({ schedule: '@daily' });
    const { process } = fleet.start('a');
    await fleet.until(1000);
    if (crashes) process.kill();
    fleet.schedule = 1000;
    fleet.start('b');
    await fleet.until(3500);
    expect(fleet.times).toEqual(crashes ? [2000, 3000] : []);
  });

  it('is not used up by a wrong date that keeps restarting', async () => {
    const { fleet } = await fleetWith({ schedule: '@daily' });
    for (const name of ['a', 'b']) fleet.start(name);
    await fleet.until(1000);
    for (const [count, lifeMs] of [100, 100, 100, 2000, 100, 2000].entries()) {
      const { process } = fleet.start(`w${count}`, YEAR_MS);
      await fleet.cluster.sleep(lifeMs);
      process.kill();
    }
    expect(fleet.times).toEqual([]);
  });
});

describe('after a quick rolling deploy', () => {
  it.each([
    [2, 0, [5000]],
    [3, 0, [5000]],
    [2, YEAR_MS, []],
  ])(
    'of %i instances whose dates are %i ms ahead, a job runs the occurrences %j at once',
    async (count, offsetMs, times) => {
      const { fleet } = await fleetWith({ schedule: 5000, ttlMs: 1000 });
      const old = Array.from({ length: count }, (_, at) => fleet.start(`old${at}`));
      await fleet.until(4300);
      for (const [at, user] of old.entries()) {
        await fleet.close(user);
        fleet.start(`new${at}`, offsetMs);
        await fleet.cluster.sleep(100);
      }
      await fleet.until(5200);
      expect(fleet.times).toEqual(times);
    },
  );
});
