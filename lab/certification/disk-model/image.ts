import type { TableChange } from '../../world/simulated/database/database-content.ts';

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
  /** Every batch that reached the database's log, in order. Replaying them gives the database's content. */
  readonly batches: readonly (readonly TableChange[])[];
  /** False if the database fails to open, as LevelDB does when it detects corruption. */
  readonly opens: boolean;
}

export const emptyImage: Image = { folders: [], files: new Map(), databases: new Map() };
