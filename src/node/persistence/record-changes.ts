import type { Index } from '../../raft/log/entry.ts';
import type { ActiveVersions } from '../../storage/library-format.ts';
import type { KeptResult, SessionChanges } from '../sessions/session-content.ts';
import type { LibraryState } from '../snapshots/library-state.ts';
import {
  CLOCK_KEY,
  clockRecord,
  resultKey,
  resultRecord,
  rowKey,
  rowRecord,
  type SessionClock,
  type SessionFields,
  sessionKey,
  sessionRecord,
  VERSIONS_KEY,
  versionsRecord,
} from './records.ts';

/**
 * Collects the changes of the library state between two commits. The work is proportional to the changes: a
 * command outside a session changes no record, and each record is encoded at most once per commit.
 */
export class RecordChanges implements SessionChanges {
  readonly #library: LibraryState;
  /** The changed sessions by the index that opened them, with the index of their latest entry. */
  readonly #sessions = new Map<Index, { session: SessionFields; rank: Index } | null>();
  /** The changed results by the index that executed them. */
  readonly #results = new Map<Index, (KeptResult & { readonly session: Index }) | null>();
  readonly #rows = new Map<string, Uint8Array | null>();
  /** The content of the stored records. The versions and the clock are null until there are records. */
  #storedIndex: Index = 0;
  #versions: ActiveVersions | null = null;
  #clock: SessionClock | null = null;

  constructor(library: LibraryState) {
    this.#library = library;
    library.sessions.track(this);
    for (const table of library.tables)
      table.track((key, bytes) => this.#rows.set(rowKey(table.number, key), bytes));
  }

  sessionChanged(session: SessionFields, index: Index): void {
    this.#sessions.set(session.id.index, { session, rank: index });
  }

  sessionRemoved(openedAt: Index): void {
    this.#sessions.set(openedAt, null);
  }

  resultChanged(result: KeptResult & { readonly session: Index }): void {
    this.#results.set(result.index, result);
  }

  resultRemoved(executedAt: Index): void {
    if (executedAt > this.#storedIndex) this.#results.delete(executedAt);
    else this.#results.set(executedAt, null);
  }

  /** Returns the records that bring the stored ones up to the current state, which is that of `index`. */
  take(index: Index): Map<string, Uint8Array | null> {
    const records = new Map<string, Uint8Array | null>();
    const { active } = this.#library.versions;
    const { table } = this.#library.sessions;
    if (active !== this.#versions) records.set(VERSIONS_KEY, versionsRecord(active));
    if (!isSameClock(table, this.#clock)) records.set(CLOCK_KEY, clockRecord(table));
    for (const [openedAt, changed] of this.#sessions) {
      const key = sessionKey(openedAt);
      records.set(key, changed && sessionRecord(key, changed.session, changed.rank));
    }
    for (const [executedAt, result] of this.#results) {
      const key = resultKey(executedAt);
      records.set(key, result && resultRecord(key, result.session, result));
    }
    for (const [key, bytes] of this.#rows) records.set(key, bytes && rowRecord(key, bytes));
    this.markStored(index);
    return records;
  }

  /** Notes that the stored records hold the current state, which is that of `index`. */
  markStored(index: Index): void {
    const { timeMs, timeStepMaxMs, resultBytesMax } = this.#library.sessions.table;
    this.#storedIndex = index;
    this.#versions = this.#library.versions.active;
    this.#clock = { timeMs, timeStepMaxMs, resultBytesMax };
    // Clearing a Map allocates a new table, even if it is empty.
    if (this.#sessions.size > 0) this.#sessions.clear();
    if (this.#results.size > 0) this.#results.clear();
    if (this.#rows.size > 0) this.#rows.clear();
  }
}

function isSameClock(a: SessionClock, b: SessionClock | null): boolean {
  return (
    a.timeMs === b?.timeMs && a.timeStepMaxMs === b.timeStepMaxMs && a.resultBytesMax === b.resultBytesMax
  );
}
