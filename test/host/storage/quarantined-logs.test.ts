import { expect, it } from 'vitest';
import { GroupRegistry } from '../../../src/host/group-registry.ts';
import { GroupStorage } from '../../../src/host/group-storage.ts';
import { SharedStorage } from '../../../src/host/shared-storage.ts';
import type { LogRecord } from '../../../src/storage/log-records.ts';
import { Machine } from '../../storage/disk/machine.ts';

const record = (log: string, use: LogRecord['use'], clusterId = 'aa'): LogRecord => ({
  group: 'orders',
  log,
  use,
  incarnation: null,
  clusterId,
});

/** Runs `body` on a host's storage whose registry has these records, and whose log `orders` has a damaged floor. */
function withRecords(
  records: readonly LogRecord[],
  body: (shared: SharedStorage, group: GroupStorage) => Promise<void>,
): Promise<boolean> {
  return new Machine({ seed: 1, backend: 'files' }).runProcess(
    async (storage, disk, platform) => {
      const instance = await storage.open({ id: 'n1', isShared: true });
      await (await GroupRegistry.open(instance)).append(records);
      await instance.close();
      await (await disk.open('/data/floor-orders', { create: true })).append(Buffer.from('damaged'));
      const shared = new SharedStorage(storage, 'n1', platform.clock, () => {});
      await body(shared, new GroupStorage(shared, 'orders', platform.random));
    },
    { power: false },
  );
}

it('a move deletes the quarantined logs of the moved cluster only, and a removal deletes all', async () => {
  const records = [record('orders', 'live'), record('same', 'aside'), record('other', 'aside', 'bb')];
  await withRecords(records, async (shared) => {
    const { registry } = await shared.open();
    await shared.remove('orders', 'aa');
    expect(registry.quarantinedOf('orders').map(({ log }) => log)).toEqual(['other']);
    await shared.remove('orders');
    expect(registry.quarantinedOf('orders')).toEqual([]);
  });
});

it.each([
  [9, 'opened'],
  [10, expect.stringContaining('already keeps 10 quarantined logs')],
])('a group quarantines at most ten logs: with %i, it needs another', async (count, outcome) => {
  const kept = Array.from({ length: count }, (_, at) => record(`old-${at}`, 'aside'));
  await withRecords([record('orders', 'live'), ...kept], async (shared, group) => {
    const opening = group.open({ id: 'n1', putAside: true });
    expect(await opening.then(() => 'opened', String)).toEqual(outcome);
    expect((await shared.open()).registry.quarantinedOf('orders')).toHaveLength(10);
  });
});
