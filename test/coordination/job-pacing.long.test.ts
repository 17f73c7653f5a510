import { expect, it } from 'vitest';
import { Fleet, never } from './fleet.ts';

it.each([
  ['return at once', () => {}],
  ['never return', never],
])(
  '100 jobs that are due together and %s all start soon, with few commands in flight',
  async (_, handler) => {
    const fleet = await Fleet.ready();
    const runs: number[] = [];
    let peak = 0;
    for (const name of ['a', 'b']) {
      const user = fleet.cluster.user(name, { ttlMs: 10_000 });
      user.clock.jumpWall(
        Math.round((fleet.now - fleet.timeOf(new Date(user.clock.forProcess(user.process).wall()))) * 1000),
      );
      let inFlight = 0;
      user.intercept = (_, send) => {
        inFlight += 1;
        peak = Math.max(peak, inFlight);
        return send().finally(() => (inFlight -= 1));
      };
      for (let job = 0; job < 100; job += 1)
        user.coordinator.jobs.schedule(`job-${job}`, 10_000, () => runs.push(job) && handler());
    }
    await fleet.until(10_700);
    expect(runs.sort((a, b) => a - b)).toEqual(Array.from({ length: 100 }, (_, job) => job));
    expect(peak).toBeLessThan(50);
  },
);
