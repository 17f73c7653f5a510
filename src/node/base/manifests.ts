// The part of a `NodePlugin` for a state machine whose activations carry a *manifest*: a text that says which commands a version has.
// The leader appends it once every member has reported the same one. From then on the log decides, and not each replica's code.
import type { MigrationProgress, TriedRows } from '../../common/admin/migration-progress.ts';
import type { Support, VersionRange } from '../../common/status/node-status.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { ContentPart } from '../../storage/library-format.ts';

type Features = ReadonlyMap<string, VersionRange>;

export interface ManifestHooks {
  manifestOf(version: number): string;
  /** Returns the features by which a leader compares this member's manifests with its own. */
  features(support: Support): Features;
  /** Returns why a member with these features would stop at the activation of a version, or null. */
  whyLacking(features: Features, version: number): string | null;
  /** Like `whyLacking`, for a new server. `version` may be appended, and not yet applied. */
  whyCannotJoin(features: Features, version: number): string | null;
  /**
   * Called at an activation, before `migrate`. Returns the function that stores the manifest after `migrate`.
   *
   * @throws Error if this code cannot run under the manifest, or the activation has none.
   */
  accept(version: number, manifest: string | undefined, index: Index): () => void;
  /** Whether this code's next activation ends the replay of commands. */
  wouldChangeOver(): boolean;
  /** The index of the activation that has done so, or 0. A new server must not replay the commands before it. */
  changeoverIndex(): Index;
  /** Present if only the leader runs a migration, and the log holds its writes. */
  readonly logged: LoggedMigrations | undefined;
  /** Null without a heap. */
  readonly slot: MigrationPermit | null;
}

export interface LoggedMigrations {
  /** Returns the records with the writes of the migration that was just tried. They precede its activation. */
  takeMigration(): readonly Uint8Array[];
  /** Applies one of those records. */
  storePart(part: ContentPart): void;
  /** Returns null unless a migration is being tried, or its writes are on their way. */
  migrationProgress(): MigrationProgress | null;
  /** Counts the rows of the latest trial that has succeeded. */
  triedRows(): TriedRows;
}

/** A replica's right to hold a second copy of its state, which a trial and an activation need. */
export interface MigrationPermit {
  readonly isWaiting: boolean;
  /** Returns a promise unless this replica has the right. The caller must then wait for it, and call this again. */
  take(): Promise<void> | undefined;
  /** Gives up the right or the wait for it, unless a migration still holds memory. */
  leave(): void;
}
