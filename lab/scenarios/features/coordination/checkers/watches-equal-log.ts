import type { Checker, Finding } from '../../../../worlds/checkers/checker.ts';
import { ELECTION, type Transition, type WatchRecord } from '../records.ts';
import type { CoordinationHistory } from './coordination-history.ts';

type Changes = Extract<WatchRecord, { kind: 'watch-delivered' }>['changes'];

interface OpenWatch {
  readonly prefix: string;
  /** The watch has covered the revisions up to one in this range. The range is one number after a delivery. */
  afterMin: number;
  afterMax: number;
  awaitsListing: boolean;
}

/**
 * Checks that each watch delivers exactly the changes of its keys, in order, from where it started. The changes come
 * from comparing the store's contents after successive log entries, not from the events that the store emits. A watch
 * may fail with `Compacted` only if it is behind the history. An observer sees leaders and their values only in the order of the log,
 * and a put is answered with the revision that has its value.
 *
 * Does not check: that a watch is current. Each participant waits for a write of its own before it closes one.
 */
export class WatchesEqualLog implements Checker {
  readonly name = 'watches-equal-log';
  readonly property =
    'Every watch delivers the changes in the log, in order and without gaps or duplicates (docs/reference/coordination.md).';
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;
  readonly #historyRevisions: number;
  readonly #contents = new Map<number, Transition['entries']>();
  readonly #open = new Map<string, OpenWatch>();
  /** The values that each token of the election has proclaimed, in order. */
  readonly #leaderValues = new Map<number, unknown[]>();
  readonly #observed = new Map<string, { readonly token: number; readonly position: number }>();
  #revision = 0;

  constructor(history: CoordinationHistory, historyRevisions: number) {
    this.#history = history;
    this.#historyRevisions = historyRevisions;
  }

  get hasExamined(): boolean {
    return this.#history.has('watch-delivered');
  }

  finish(): Finding {
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind === 'transition') return this.#apply(record);
      if (record.kind === 'lock-used' || record.kind === 'leader-worked' || record.kind === 'mirror-read')
        return null;
      return record.kind === 'misbehaved' || record.kind === 'renewal' || record.kind === 'compared'
        ? null
        : this.#check(record);
    });
  }

  #apply({ index, cause, revision, entries, queues }: Transition): string | null {
    for (const [, , token] of queues[ELECTION] ?? [])
      this.#leaderValues.set(token, this.#leaderValues.get(token) ?? []);
    if ('command' in cause && cause.command[0] === 'proclaim' && cause.result === true)
      this.#leaderValues.get(cause.command[2])?.push(cause.command[3]);
    const before = this.#contents.get(revision);
    this.#revision = revision;
    this.#contents.set(revision, entries);
    return before === undefined || JSON.stringify(before) === JSON.stringify(entries)
      ? null
      : `entry ${index} changed the store, but reused revision ${revision}`;
  }

  #check(record: WatchRecord): string | null {
    const { by } = record;
    if (record.kind === 'leader-observed') {
      const { token, value } = record;
      const last = this.#observed.get(by) ?? { token: 0, position: 0 };
      // The value of the campaign has position -1.
      const position = this.#leaderValues.get(token)?.indexOf(value);
      this.#observed.set(by, { token, position: position ?? 0 });
      return position !== undefined &&
        (token > last.token || (token === last.token && position > last.position))
        ? null
        : `the observer ${by} reported the leader ${value} with token ${token} out of order, after token ${last.token}`;
    }
    if (record.kind === 'put-answered') {
      const { key, entry, revision } = record;
      const stored = this.#contents.get(revision)?.[key];
      return stored === entry
        ? null
        : `${by} was told that revision ${revision} put ${key} = ${entry}, but the log has ${stored}`;
    }
    if (record.kind === 'watch-opened') {
      const { prefix, fromRevision, initial } = record;
      const [afterMin, afterMax] =
        fromRevision === null
          ? [this.#revision, Number.POSITIVE_INFINITY]
          : [fromRevision - 1, fromRevision - 1];
      this.#open.set(by, { prefix, afterMin, afterMax, awaitsListing: initial });
      return null;
    }
    const watch = this.#open.get(by) as OpenWatch;
    if (record.kind === 'watch-delivered') return this.#checkDelivery(watch, record);
    if (record.kind === 'watch-ready') {
      // An empty store is at revision 1.
      if (watch.afterMax === Number.POSITIVE_INFINITY) watch.afterMax = Math.max(1, this.#revision);
      return null;
    }
    return this.#revision - watch.afterMin > this.#historyRevisions
      ? null
      : `the watch ${by} failed with Compacted after revision ${watch.afterMin}, when the store was only at ${this.#revision}`;
  }

  #checkDelivery(
    watch: OpenWatch,
    { by, revision, changes }: Extract<WatchRecord, { kind: 'watch-delivered' }>,
  ): string | null {
    const { prefix, afterMin, afterMax, awaitsListing } = watch;
    Object.assign(watch, { afterMin: revision, afterMax: revision, awaitsListing: false });
    const delivered = `the watch ${by} of "${prefix}" delivered revision ${revision}`;
    if (revision < afterMin + (awaitsListing ? 0 : 1))
      return `${delivered}, but must deliver only what follows revision ${afterMin}`;
    for (let skipped = afterMax + 1; skipped < Math.min(revision, this.#revision + 1); skipped += 1) {
      const lost = this.#changes(prefix, skipped - 1, skipped);
      if (lost.length > 0) return `${delivered}, but skipped revision ${skipped}: ${describe(lost)}`;
    }
    const expected = this.#changes(prefix, awaitsListing ? 0 : revision - 1, revision);
    return describe(changes) === describe(expected) && (awaitsListing || expected.length > 0)
      ? null
      : `${delivered} as ${describe(changes)}, but the log has ${describe(expected)}`;
  }

  #changes(prefix: string, from: number, to: number): Changes {
    const [before, after] = [this.#contents.get(from) ?? {}, this.#contents.get(to) ?? {}];
    return Object.keys({ ...before, ...after })
      .filter((key) => key.startsWith(prefix) && before[key] !== after[key])
      .map((key) => [key, after[key] ?? null]);
  }
}

function describe(changes: Changes): string {
  const each = changes.map(([key, entry]) => (entry === null ? `delete ${key}` : `put ${key} = ${entry}`));
  return `[${each.sort().join(', ')}]`;
}
