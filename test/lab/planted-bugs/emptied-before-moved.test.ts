import { expect, it, vi } from 'vitest';
import { formatCertification } from '../../../lab/index.ts';
import type { ReclaimableShard } from '../../../src/storage/disk/log/reclaim-files.ts';
import { certifyOldFiles } from '../certification/old-files.ts';

// The bug: old files go while the entries in them are on the way.
vi.mock('../../../src/storage/disk/log/reclaim-files.ts', async (original) => {
  const real = await original<typeof import('../../../src/storage/disk/log/reclaim-files.ts')>();
  const reclaimFiles = (shard: ReclaimableShard): Promise<void> => {
    const { backend } = shard;
    const submitFill = async <T>(fill: () => Promise<T>): Promise<T> => {
      for (const { highest } of backend.pinnedFiles()) {
        for (const [group, number] of highest) await backend.dropBelow(group, number + 1);
      }
      return shard.submitFill(fill);
    };
    return real.reclaimFiles(
      new Proxy(shard, {
        get: (of, name) => {
          if (name === 'submitFill') return submitFill;
          const value: unknown = Reflect.get(of, name, of);
          return typeof value === 'function' ? value.bind(of) : value;
        },
      }),
    );
  };
  return { ...real, reclaimFiles };
});

it('certification catches files that go before what is needed of them stands elsewhere', async () => {
  const result = await certifyOldFiles({ crashStates: 1, damagedStates: 0 });
  const told = formatCertification(result);
  expect(result.failure, told).not.toBeNull();
  expect(told).toMatch(/struck: {3}a power cut/);
});
