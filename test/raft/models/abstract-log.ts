import type { LogFloor } from '../../../src/raft/effect.ts';
import type { Entry, Index, Term } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';

/**
 * An immutable log as the Raft paper describes it: an array of entries after a prefix that a snapshot covers.
 */
export interface AbstractLog {
  readonly floor: LogFloor;
  /** The entries after the floor (compaction point). */
  readonly entries: readonly Entry[];
}

export function lastIndex({ floor, entries }: AbstractLog): Index {
  return floor.index + entries.length;
}

export function entryAt({ floor, entries }: AbstractLog, index: Index): Entry | undefined {
  return entries[index - floor.index - 1];
}

/** Returns the term at `index`, or undefined if the index is compacted or beyond the end of the log. */
export function termAt(log: AbstractLog, index: Index): Term | undefined {
  return index === log.floor.index ? log.floor.term : entryAt(log, index)?.term;
}

export function lastTerm(log: AbstractLog): Term {
  return termAt(log, lastIndex(log)) ?? 0;
}

export interface ConfigurationAt {
  readonly index: Index;
  readonly configuration: Configuration;
}

/**
 * Returns the log's configurations in order, starting with the one at the floor. The result is never empty.
 */
export function configurationsOf({ floor, entries }: AbstractLog): ConfigurationAt[] {
  const first = { index: floor.index, configuration: floor.configuration ?? emptyConfiguration };
  const later = entries.filter((entry) => entry.kind === 'configuration');
  return [first, ...later.map(({ index, configuration }) => ({ index, configuration }))];
}

/** Returns the latest configuration, which is the one in effect (dissertation 4.1), and the one before it. */
export function latestConfigurations(log: AbstractLog): {
  readonly latest: ConfigurationAt;
  readonly before: ConfigurationAt | null;
} {
  const all = configurationsOf(log);
  const latest = all[all.length - 1];
  if (latest === undefined) throw new Error('the log has no configuration');
  return { latest, before: all[all.length - 2] ?? null };
}

export function configurationAt(log: AbstractLog, index: Index): Configuration {
  return latestConfigurations({ floor: log.floor, entries: log.entries.slice(0, index - log.floor.index) })
    .latest.configuration;
}

/**
 * Appends entries as in steps 3 and 4 of the AppendEntries receiver (paper, figure 2). Entries up to the
 * floor are skipped: they are committed, so they match the leader's log.
 */
export function withAppended(log: AbstractLog, entries: readonly Entry[]): AbstractLog {
  const result = [...log.entries];
  for (const entry of entries) {
    const at = entry.index - log.floor.index - 1;
    if (at < 0 || result[at]?.term === entry.term) continue;
    result.splice(at, result.length - at, entry);
  }
  return { floor: log.floor, entries: result };
}

/**
 * Returns whether the log contains the entry at `index` with `term` (step 2 of the AppendEntries receiver in
 * figure 2). A compacted entry always matches.
 */
export function holds(log: AbstractLog, index: Index, term: Term): boolean {
  return index < log.floor.index || termAt(log, index) === term;
}

export function withFloor(log: AbstractLog, index: Index): AbstractLog {
  const floor = { index, term: termAt(log, index) ?? 0, configuration: configurationAt(log, index) };
  return { floor, entries: log.entries.slice(index - log.floor.index) };
}

export function replacedBy({ index, term, configuration }: SnapshotMeta): AbstractLog {
  return { floor: { index, term, configuration }, entries: [] };
}

/** Returns the highest index of `log` that would survive a crash, given that only `stable` is on disk. */
export function stablePrefix(log: AbstractLog, stable: AbstractLog): Index {
  if (lastIndex(log) <= stable.floor.index) return lastIndex(log);
  let index = stable.floor.index > log.floor.index ? stable.floor.index : log.floor.index;
  if (termAt(log, index) !== termAt(stable, index)) return log.floor.index;
  while (index < lastIndex(log) && termAt(log, index + 1) === termAt(stable, index + 1)) index += 1;
  return index;
}

/** Returns whether a log that ends at `index` and `term` is at least as up to date as `log` (paper 5.4.1). */
export function isUpToDate(log: AbstractLog, index: Index, term: Term): boolean {
  return term > lastTerm(log) || (term === lastTerm(log) && index >= lastIndex(log));
}

export function sameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term || a.kind !== b.kind) return false;
  if (a.kind === 'command' && b.kind === 'command') return a.payload.join() === b.payload.join();
  if (a.kind === 'configuration' && b.kind === 'configuration') {
    return JSON.stringify(a.configuration) === JSON.stringify(b.configuration);
  }
  return true;
}
