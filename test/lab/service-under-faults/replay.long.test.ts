import { parseScenario, type ServiceUnderFaultsOptions, serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { SHORT_LEASES, SMALL } from './small-runs.ts';

const paysTwice: ServiceUnderFaultsOptions<{ payments: number }> = {
  ...SHORT_LEASES,
  instances: 1,
  durationMs: 4000,
  html: false,
  world: () => ({ payments: 0 }),
  async app({ kv }, { outside, world }) {
    if (await kv.get('done')) return;
    await outside('pay', () => world.payments++);
    await kv.put('done', 1);
  },
  check: (_cluster, { payments }) => payments === 1,
};

it('a replay that passes names its faults, or says that it had none', async () => {
  const warningOf = async (replay: string) =>
    (await serviceUnderFaults({ ...paysTwice, check() {}, replay: withRelease(replay) })).warnings?.join();
  expect(await warningOf('1:1:1')).toContain('n1 crashed and stayed down');
  expect(await warningOf('1:1:9')).toContain('no fault');
});

it('a scenario runs once for each rare job, which is due during its first fault', async () => {
  const lateJobs: string[] = [];
  await serviceUnderFaults({
    ...SMALL,
    ...SHORT_LEASES,
    durationMs: 4000,
    scenario: parseScenario(
      'duration: 15s\ncluster: {replicas: 1}\ntimeline: [{at: 10s, for: 4s, pause: n1}]',
    ),
    app({ jobs }) {
      for (const [name, when] of Object.entries({ bill: '0 3 * * *', mail: '0 9 * * *' }))
        jobs.schedule(name, when, ({ scheduledFor }) => {
          if (Date.now() - Number(scheduledFor) > 1000) lateJobs.push(name);
        });
    },
  });
  expect(lateJobs).toEqual(['bill', 'mail']);
});

it("a failure in a scenario's later run is replayed", async () => {
  const drawn: number[] = [];
  const options: ServiceUnderFaultsOptions<undefined> = {
    ...SMALL,
    runs: 2,
    scenario: parseScenario('duration: 1s\ncluster: {replicas: 1}'),
    app: ({ kv }) => kv.put('only', 1).then(() => drawn.push(Math.random())),
    // The survey draws the first number.
    check: () => drawn.at(-1) !== drawn[2],
  };
  const { replay, message } = await serviceUnderFaults(options).catch((thrown) => thrown);
  expect(replay).toBe(withRelease('1:0:1'));
  await expect(serviceUnderFaults({ ...options, replay })).rejects.toThrow(message);
});
