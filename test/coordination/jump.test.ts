import { expect, it } from 'vitest';
import { Cluster } from './cluster.ts';

it.each(['client', 'n1'])(
  'a jump from %s may reach its limit, and one beyond that never enters the log',
  async (name) => {
    const cluster = await Cluster.ready(['n1']);
    const { coordinator } = cluster.user(name);
    const jump = (by: number) => cluster.settle(coordinator.jump(by));
    const refusal = {
      reason: 'invalid',
      message: expect.stringContaining('restores need the numbers above'),
    };
    for (let count = 0; count < 39; count += 1) await jump(1e14);
    await expect(jump(1e14)).rejects.toMatchObject(refusal);
    expect(await jump(1e14 - 1)).toBe(4e15);
    await expect(jump(1)).rejects.toMatchObject(refusal);
    expect(cluster.applied.filter(([command]) => command === 'jump')).toHaveLength(40);
    expect(await cluster.settle(coordinator.kv.put('a', 1))).toMatchObject({ revision: 4e15 + 1 });
  },
);
