import type { LogStorage, SnapshotStorage, StorageInstance } from '../../src/storage/contract.ts';

/** Wraps an open storage instance so that a test can override methods of its logs and snapshot stores. */
export function wrapInstance(
  instance: StorageInstance,
  overrides: {
    /** Returns the log methods to override. */
    log?(log: LogStorage): Partial<LogStorage> | Promise<Partial<LogStorage>>;
    snapshots?(snapshots: SnapshotStorage): Partial<SnapshotStorage>;
    onClose?(): void;
  },
): StorageInstance {
  return {
    get identity() {
      return instance.identity;
    },
    failed: instance.failed,
    adoptCluster: (clusterId) => instance.adoptCluster(clusterId),
    stats: () => instance.stats(),
    close: () => {
      overrides.onClose?.();
      return instance.close();
    },
    openLog: async (group, options) => {
      const log = await instance.openLog(group, options);
      return {
        recovered: log.recovered,
        read: (range) => log.read(range),
        termAt: (index) => log.termAt(index),
        repair: (entries) => log.repair(entries),
        write: (request) => log.write(request),
        saveCommitted: (position) => log.saveCommitted?.(position),
        ...(await overrides.log?.(log)),
      };
    },
    snapshots: (group) => {
      const snapshots = instance.snapshots(group);
      return {
        latest: () => snapshots.latest(),
        read: (meta, range) => snapshots.read(meta, range),
        hold: (meta) => snapshots.hold(meta),
        write: (at, chunks, expected) => snapshots.write(at, chunks, expected),
        ...overrides.snapshots?.(snapshots),
      };
    },
  };
}
