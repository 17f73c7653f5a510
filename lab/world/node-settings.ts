import type { RaftNodeOptions } from '../../src/node/options.ts';
import { snapshotPolicy } from '../../src/node/snapshots/snapshot-policy.ts';
import type { FileStorageOptions } from '../../src/storage/index.ts';
import type { ClusterSpec } from '../scenario/scenario.ts';

/** Converts a scenario's cluster settings to `RaftNode` options. */
export function nodeSettings({
  snapshots,
  sessions,
  limits,
  ...cluster
}: ClusterSpec): Pick<
  RaftNodeOptions<unknown, unknown, unknown, unknown>,
  'pendingRequestsMax' | 'snapshots' | 'sessionsMax' | 'sessionTimeoutMs' | 'sessionResultBytesMax' | 'raft'
> {
  return {
    pendingRequestsMax: limits.pendingRequests,
    snapshots: snapshotPolicy({ entries: snapshots.entries, keepEntries: snapshots.keepEntries }),
    sessionsMax: sessions.max,
    sessionTimeoutMs: sessions.timeoutMs,
    sessionResultBytesMax: sessions.resultBytesMax,
    raft: {
      electionTimeoutMinMs: cluster.electionTimeout.fromMs,
      electionTimeoutMaxMs: cluster.electionTimeout.toMs,
      heartbeatIntervalMs: cluster.heartbeatMs,
      messageBytesMax: limits.messageBytes,
      inflightMessagesMax: limits.windowMessages,
      inflightBytesMax: limits.windowBytes,
      uncommittedBytesMax: limits.uncommittedBytes,
      diskBacklogBytesMax: limits.diskBacklogBytes,
      cacheBytesMax: limits.cacheBytes,
      applyBytesMax: limits.applyBytes,
      snapshotChunkBytes: snapshots.chunkBytes,
      snapshotBytesPerSecondMax: snapshots.bytesPerSecond,
      clockDriftMaxRatio: cluster.clockDriftPerMille === null ? null : cluster.clockDriftPerMille / 1000,
    },
  };
}

/** Converts a scenario's cluster settings to file storage options. */
export function storageSettings({
  backend,
  codec,
  shards,
  segmentBytes,
  scrubIntervalMs,
  reserveBytes,
}: ClusterSpec): Omit<FileStorageOptions, 'directory' | 'platform'> {
  return { backend, codec, shards, segmentBytes, scrubIntervalMs, reserveBytes };
}
