import type { ClusterId } from '../identity.ts';
import type { Configuration } from '../membership/configuration.ts';

/** A Raft term. Terms start at 1; 0 means that no election has happened yet. */
export type Term = number;
/** A log index. The first entry has index 1; 0 is the position before it. */
export type Index = number;

export type Entry = CommandEntry | SessionEntry | NoopEntry | ConfigurationEntry;

/** An entry that holds an encoded command for the user's state machine. The payload is never modified. */
export interface CommandEntry {
  readonly kind: 'command';
  readonly index: Index;
  readonly term: Term;
  readonly payload: Uint8Array;
}

/**
 * An entry for client sessions (dissertation 6.3), encoded by the code that embeds the Raft core. The core
 * replicates it like a command and never inspects its payload.
 */
export interface SessionEntry {
  readonly kind: 'session';
  readonly index: Index;
  readonly term: Term;
  readonly payload: Uint8Array;
}

/**
 * An empty entry. A leader appends one at the start of its term (dissertation 6.4, step 1), and reads that go
 * through the log use one as a barrier.
 */
export interface NoopEntry {
  readonly kind: 'noop';
  readonly index: Index;
  readonly term: Term;
}

/**
 * A configuration entry, which takes effect as soon as it is appended. Entry 1 of every log is a
 * configuration entry and carries the cluster id.
 */
export interface ConfigurationEntry {
  readonly kind: 'configuration';
  readonly index: Index;
  readonly term: Term;
  readonly clusterId: ClusterId;
  readonly configuration: Configuration;
}

/**
 * A run of consecutive entries with the same term, from `firstIndex` to the start of the next run or the end
 * of the log.
 */
export interface TermRun {
  readonly term: Term;
  readonly firstIndex: Index;
}

/** Groups consecutive entries into runs of equal term. */
export function runsOf(entries: readonly Entry[]): TermRun[] {
  const runs: TermRun[] = [];
  for (const { term, index } of entries) {
    if (runs.at(-1)?.term !== term) runs.push({ term, firstIndex: index });
  }
  return runs;
}

/** The index and term of an entry, which together identify it in all logs of a cluster (paper 5.3). */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}
