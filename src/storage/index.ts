// The public names of this layer. `src/storage-api` adds the two functions that need the layers above it.

export { Histogram } from '../metrics/histogram.ts';
export type { Disk } from '../platform/disk.ts';
export type { HardState } from '../raft/effect.ts';
export type { Entry } from '../raft/log/entry.ts';
export { entryBytes } from '../raft/log/entry-size.ts';
export type { BackupHeader } from './backup-format.ts';
export type {
  CoveredDamage,
  LogDamage,
  LogFloor,
  LogHole,
  LogPosition,
  LogStorage,
  OpenLogOptions,
  Quarantine,
  RecoveredLog,
  SnapshotMeta,
  SnapshotStorage,
  Storage,
  StorageIdentity,
  StorageInstance,
  StorageOpenRequest,
  StorageSpace,
  StorageStats,
  WriteRequest,
} from './contract.ts';
export { type FileStorageOptions, fileStorage } from './disk/file-storage.ts';
export {
  type FileSnapshots,
  type FileSnapshotsOptions,
  fileSnapshots,
} from './disk/snapshots/file-snapshots.ts';
export { nodeStoragePlatform, type StoragePlatform } from './disk/storage-platform.ts';
export {
  EntriesGone,
  type LostPromises,
  type RecoveryRefusal,
  RecoveryRefused,
  SnapshotDamaged,
  SnapshotMismatch,
  StorageFailed,
  type StorageRefusal,
  StorageRefused,
} from './errors.ts';
export { memoryStorage } from './memory.ts';
export { refuseBadName } from './names.ts';
export type { NewCluster } from './offline/new-cluster.ts';
export type { NewMember } from './offline/new-members.ts';
export type { RecoverOptions, Recovery } from './offline/recover-cluster.ts';
export type { RecoveryAccount } from './offline/recovery-report.ts';
export type { RestoredCluster, RestoreOptions } from './offline/restore-backup.ts';
export { type LogOutline, mistakeIn } from './validate-write.ts';
