/**
 * The storages with which a `RaftNode` is opened, and the contract for implementing a custom one
 * (docs/reference/storage.md).
 *
 * @module kontiki/storage
 */

export * from '../storage/index.ts';
export { recoverCluster, restoreBackup } from './recovery.ts';
