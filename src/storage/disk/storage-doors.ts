import { nodeStoragePlatform, type StoragePlatform } from './storage-platform.ts';

/** @deprecated Use `StoragePlatform`. */
export type StorageDoors = StoragePlatform;

/** @deprecated Use `nodeStoragePlatform`. */
export const nodeStorageDoors: () => StoragePlatform = nodeStoragePlatform;
