import type { Configuration } from '../membership/configuration.ts';
import type { Index, Term } from './entry.ts';

/**
 * Describes a complete snapshot: the state machine's state after applying `index`, and the configuration in
 * effect at that index (dissertation 5.1). Snapshots with equal index, term, size and digest have identical
 * content.
 */
export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
  /** The size of the snapshot's content, in bytes. */
  readonly size: number;
  /** The SHA-256 of the snapshot's content, in lower-case hex. */
  readonly digest: string;
}

/**
 * Returns whether two snapshots have identical content, so that a transfer of one can be resumed from the
 * other.
 */
export function sameSnapshot(a: SnapshotMeta, b: SnapshotMeta): boolean {
  return a.index === b.index && a.term === b.term && a.size === b.size && a.digest === b.digest;
}
