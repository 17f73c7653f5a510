import { setTimeout as sleep } from 'node:timers/promises';
import { serviceUnderFaults } from 'kontiki/lab';
import type { Service } from 'kontiki/service';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { ROUND } from './small-runs.ts';

it('each line is a call site of its own, whatever its keys, and the share of a round is reported', async () => {
  const options = {
    ...ROUND,
    faults: ['crash', 'pause'] as const,
    async app({ kv }: Service) {
      for (const name of ['ada', 'bob', 'eve']) await kv.put(name, 1);
      await kv.put('ada', 2);
    },
  };
  // Each line has three targets, and the later calls of the loop have one more.
  expect(await serviceUnderFaults({ ...options, rounds: 2 })).toMatchObject({
    runs: 2 * (7 + 8),
    coverage: 1,
  });
  expect(await serviceUnderFaults({ ...options, runs: 3 })).toMatchObject({
    coverage: 3 / (7 + 8),
    warnings: [expect.stringContaining('20% of a full round')],
  });
});

it('a round reaches a call that only one seed makes, and its failure replays without `rounds`', async () => {
  let rare: number | undefined;
  const options = {
    ...ROUND,
    faults: ['lost-answer'] as const,
    async app({ kv }: Service) {
      const drawn = Math.random();
      rare ??= drawn;
      if (drawn === rare) await kv.put('rare', 1).catch(() => expect.unreachable());
    },
  };
  const { replay, message } = await serviceUnderFaults(options).catch((thrown) => thrown);
  expect(message).toContain('were held back');
  await expect(serviceUnderFaults({ ...options, rounds: undefined, replay })).rejects.toThrow(message);
});

it.each<[string, (cluster: Service) => Promise<unknown>]>([
  ['kv.put', ({ kv }) => kv.put('key', 1)],
  ['kv.update', ({ kv }) => kv.update('key', () => 1)],
  ['sql.execute', ({ sql }) => sql.execute('INSERT INTO t VALUES (1)')],
])("an instance's first %s takes effect although its answer is lost", async (_name, write) => {
  let failures = 0;
  await serviceUnderFaults({
    ...ROUND,
    faults: ['lost-answer'],
    sql: { driver, migrations: ['CREATE TABLE t (a)'] },
    app: (cluster) =>
      sleep(100)
        .then(() => write(cluster))
        .catch(() => failures++),
    check: async ({ kv, sql }) =>
      Boolean((await kv.get('key')) ?? (await sql.execute('SELECT a FROM t')).rows[0]),
  });
  // The round has one run for this call site, and eight with combined faults.
  expect(failures).toBe(1 + 8);
});

it('a round lets a lock return to its first holder', async () => {
  const test = serviceUnderFaults({
    ...ROUND,
    instances: 3,
    faults: ['pause'],
    world: (): number[] => [],
    async app({ locks, kv }: Service<number>, { world: issued, signal }) {
      let last: number | undefined;
      const issue = async (lock) => {
        last ??= (await kv.get('last'))?.value ?? 0;
        for (; !lock.signal.aborted && !signal.aborted; await sleep(500)) {
          await kv.put('last', ++last, { ifLock: lock });
          issued.push(last);
        }
      };
      while (!signal.aborted) await locks.request('tickets', { signal }, issue).catch(() => sleep(500));
    },
    check: (_cluster, issued) => new Set(issued).size === issued.length,
  });
  await expect(test).rejects.toThrow('The check failed');
});
