import { createHash } from 'node:crypto';
import { types } from 'node:util';
import type { TableChange } from '../../../worlds/world/simulated/database/database-content.ts';

/**
 * The complete content of a disk at one moment. Its byte arrays are shared between images and must not be
 * mutated.
 */
export interface Image {
  /** The paths of all folders except the root, with parents before their children. */
  readonly folders: readonly string[];
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly databases: ReadonlyMap<string, DatabaseImage>;
}

export interface DatabaseImage {
  /**
   * Every write batch that reached the simulated database's write-ahead log, in order. Replaying them gives
   * the database's content.
   */
  readonly batches: readonly (readonly TableChange[])[];
  /** False if the database fails to open, as LevelDB does when it detects corruption. */
  readonly opens: boolean;
}

export const emptyImage: Image = { folders: [], files: new Map(), databases: new Map() };

type Batch = readonly TableChange[];

const digests = new WeakMap<Uint8Array | Batch, string>();

/**
 * Returns a hash of a disk image's content. Files that did not change share their byte arrays between images,
 * so the hash of each array is cached and rarely needs to be computed.
 */
export function imageKey({ folders, files, databases }: Image): string {
  const hash = createHash('sha256').update(folders.join('\n'));
  for (const [path, bytes] of files) hash.update(`\n${path} ${digestOf(bytes)}`);
  for (const [path, { batches, opens }] of databases) {
    hash.update(`\n${path} ${opens} ${batches.map(digestOf).join(' ')}`);
  }
  return hash.digest('base64');
}

function digestOf(content: Uint8Array | Batch): string {
  let digest = digests.get(content);
  if (digest === undefined) {
    const hash = createHash('sha256');
    if (types.isUint8Array(content)) hash.update(content);
    else {
      for (const { key, value } of content) {
        hash.update(`${key.length} ${value?.length ?? 'deleted'} ${key}`, 'latin1');
        if (value !== null) hash.update(value);
      }
    }
    digest = hash.digest('base64');
    digests.set(content, digest);
  }
  return digest;
}
