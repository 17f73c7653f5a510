import { sumOf } from '../../metrics/histogram.ts';
import { entryBytes } from '../../raft/log/entry-size.ts';
import type {
  LogStorage,
  Storage,
  StorageInstance,
  StorageOpenRequest,
  StorageStats,
  WriteRequest,
} from '../../storage/contract.ts';
import { type LocalFiles, localFilesOf } from '../../storage/local-files.ts';
import { channels } from '../base/channels.ts';
import type { Instruments } from '../base/instruments.ts';

/**
 * Wraps the user's storage to measure every write and publish it on the `kontiki:storage-write` tracing
 * channel. The storage's statistics are summed over all its openings, so they do not go backwards when it is
 * reopened.
 */
export class ObservedStorage implements Storage {
  readonly #storage: Storage;
  readonly #instruments: Instruments;
  #instance: StorageInstance | null = null;
  /** The accumulated statistics from earlier openings of the storage. */
  #before: StorageStats | null = null;

  constructor(storage: Storage, instruments: Instruments) {
    this.#storage = storage;
    this.#instruments = instruments;
  }

  async open(request: StorageOpenRequest): Promise<StorageInstance> {
    const instance = await this.#storage.open(request);
    this.#before = this.#instance === null ? null : this.stats();
    this.#instance = instance;
    return observedInstance(instance, this.#instruments);
  }

  /**
   * Returns the statistics summed over all openings of the storage since the node was opened.
   *
   * @throws Error if the storage was never opened.
   */
  stats(): StorageStats {
    if (this.#instance === null) throw new Error('the storage was never opened');
    const { writes, blocks, syncs, bytesWritten, rawBytes, pendingWrites, syncLatency } =
      this.#instance.stats();
    const before = this.#before;
    if (before === null) return { writes, blocks, syncs, bytesWritten, rawBytes, pendingWrites, syncLatency };
    return {
      writes: before.writes + writes,
      blocks: before.blocks + blocks,
      syncs: before.syncs + syncs,
      bytesWritten: before.bytesWritten + bytesWritten,
      rawBytes: before.rawBytes + rawBytes,
      pendingWrites,
      syncLatency: sumOf(before.syncLatency, syncLatency),
    };
  }
}

function observedInstance(instance: StorageInstance, instruments: Instruments): StorageInstance {
  const observed: StorageInstance & { readonly localFiles: LocalFiles | undefined } = {
    get identity() {
      return instance.identity;
    },
    get groups() {
      return instance.groups;
    },
    get localFiles() {
      return localFilesOf(instance);
    },
    get failed() {
      return instance.failed;
    },
    adoptCluster: (clusterId) => instance.adoptCluster(clusterId),
    openLog: async (group, options) => observedLog(await instance.openLog(group, options), instruments),
    snapshots: (group) => instance.snapshots(group),
    stats: () => instance.stats(),
    close: () => instance.close(),
  };
  return observed;
}

function observedLog(log: LogStorage, { clock, latencies, node }: Instruments): LogStorage {
  const timedWrite = (request: WriteRequest): Promise<void> => {
    const beganAt = clock.now();
    return log.write(request).then(() => latencies.storageWrite.observe(clock.now() - beganAt));
  };
  return {
    get recovered() {
      return log.recovered;
    },
    read: (range) => log.read(range),
    termAt: (index) => log.termAt(index),
    saveCommitted: (position) => log.saveCommitted?.(position),
    onTooLong: (listener) => log.onTooLong?.(listener),
    repair: (entries) => log.repair(entries),
    write(request) {
      if (!channels.storageWrite.hasSubscribers) return timedWrite(request);
      let bytes = 0;
      for (const entry of request.entries) bytes += entryBytes(entry);
      const message = { id: node.id, group: node.group, entries: request.entries.length, bytes };
      return channels.storageWrite.tracePromise(() => timedWrite(request), message);
    },
  };
}
