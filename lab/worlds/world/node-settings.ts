import type { RaftNodeOptions } from '../../../src/node/options.ts';
import { scalingSnapshotPolicy } from '../../../src/node/snapshots/scaling-policy.ts';
import { type SnapshotPolicyOptions, snapshotPolicy } from '../../../src/node/snapshots/snapshot-policy.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import type { FileStorageOptions } from '../../../src/storage/index.ts';
import type { ClusterSpec } from '../../model/scenario/scenario.ts';

/**
 * Converts a scenario's cluster settings to `RaftNode` options.
 *
 * @param position - The machine's position in the cluster. Every second one gets twice the weight limit.
 */
export function nodeSettings(
  { snapshots, sessions, limits, options, hooks, ...cluster }: ClusterSpec,
  ownRaftOptions: Partial<RaftOptions> = {},
  position = 0,
): Pick<
  RaftNodeOptions<unknown, unknown, unknown, unknown>,
  | 'pendingRequestsMax'
  | 'requestWeightMax'
  | 'snapshots'
  | 'sessionsMax'
  | 'sessionTimeoutMs'
  | 'sessionResultBytesMax'
  | 'raft'
  | 'versionActivation'
  | 'isolateDiverged'
> {
  const bytes = cluster.persistence?.snapshotIntervalBytes;
  return {
    ...options?.node,
    ...(hooks && { versionActivation: hooks.activation, isolateDiverged: hooks.isolate }),
    pendingRequestsMax: limits.pendingRequests,
    // A replica of another release refuses an option that it does not know, even an undefined one.
    ...(limits.requestWeight && { requestWeightMax: limits.requestWeight * (1 + (position % 2)) }),
    snapshots:
      bytes !== undefined
        ? scalingSnapshotPolicy({ bytes, keepEntries: snapshots.keepEntries })
        : snapshotPolicy(snapshotSettings({ snapshots, options })),
    sessionsMax: sessions.max,
    sessionTimeoutMs: sessions.timeoutMs,
    sessionResultBytesMax: sessions.resultBytesMax,
    raft: {
      ...options?.raft,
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
      ...ownRaftOptions,
    },
  };
}

export function snapshotSettings({
  snapshots,
  options,
}: Pick<ClusterSpec, 'snapshots' | 'options'>): SnapshotPolicyOptions {
  return { ...options?.snapshots, entries: snapshots.entries, keepEntries: snapshots.keepEntries };
}

/** Converts a scenario's cluster settings to file storage options. */
export function storageSettings({
  backend,
  codec,
  shards,
  segmentBytes,
  scrubIntervalMs,
  reserveBytes,
  options,
}: ClusterSpec): Omit<FileStorageOptions, 'directory' | 'platform'> {
  return { ...options?.storage, backend, codec, shards, segmentBytes, scrubIntervalMs, reserveBytes };
}
