import type { Steps } from '../../platform/steps.ts';
import { initialVersions } from '../../storage/library-format.ts';
import type { LibraryTable } from '../base/library-table.ts';
import type { AppliedSessions } from '../sessions/applied-sessions.ts';
import type { AppliedVersions } from '../versions/applied-versions.ts';
import type { SnapshotHead } from './snapshot-head.ts';

/**
 * All of Kontiki's own replicated state: the sessions, the active versions and the other library tables. It
 * always corresponds to the same log index as the user's state machine, and is saved and restored with it.
 */
export class LibraryState {
  readonly sessions: AppliedSessions;
  readonly versions: AppliedVersions;
  readonly tables: readonly LibraryTable[];

  /** @param tables - Every table of this release, whether or not the state machine uses it. */
  constructor(sessions: AppliedSessions, versions: AppliedVersions, tables: readonly LibraryTable[] = []) {
    this.sessions = sessions;
    this.versions = versions;
    this.tables = tables;
  }

  /** Returns a copy that later entries do not affect. No entry may be applied until the last step. */
  *freeze(): Steps<SnapshotHead> {
    return {
      ...(yield* this.sessions.table.content()),
      versions: this.versions.active,
      tables: new Map(this.tables.map((table) => [table.number, table.freeze()])),
    };
  }

  /** Replaces the state, once the state machine holds the state of the same index and `head` is verified. */
  *load(head: SnapshotHead): Steps {
    yield* this.sessions.restore(head);
    for (const table of this.tables) yield* table.load(head.tables?.get(table.number) ?? []);
    this.versions.adopt(head.versions ?? initialVersions);
  }
}
