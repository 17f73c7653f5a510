import { parseScenario, type ServiceUnderFaultsOptions, serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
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

// Release 0.4.0 has printed these strings and sentences.
it.each([
  ['1:1:1', "n1 lost power and stayed down for 1800 ms after outside('pay')"],
  ['3:1:0', "n1 crashed and stayed down for 1710 ms after outside('pay')"],
  ['4:1:2', "n1 crashed and stayed down for 399 ms after outside('pay')"],
])('the replay string %s of release 0.4.0 injects the same fault', async (replay, sentence) => {
  await expect(serviceUnderFaults({ ...paysTwice, replay })).rejects.toMatchObject({
    replay,
    faults: [expect.stringContaining(sentence)],
  });
});

it('a replay that passes names its faults, or says that it had none', async () => {
  const warningOf = async (replay: string) =>
    (await serviceUnderFaults({ ...paysTwice, check() {}, replay })).warnings?.join();
  expect(await warningOf('1:1:1')).toContain('n1 lost power');
  expect(await warningOf('1:r1:9')).toContain('no fault');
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
  expect(replay).toBe('1:t0:1');
  await expect(serviceUnderFaults({ ...options, replay })).rejects.toThrow(message);
  // Release 0.9.0 has printed this string. The failure keeps it, because it selects the simulation.
  await expect(serviceUnderFaults({ ...options, replay: '1:0:1' })).rejects.toMatchObject({
    replay: '1:0:1',
  });
});
