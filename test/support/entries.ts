import type { Entry, Index, Term } from '../../src/raft/log/entry.ts';
import type { Configuration, Member } from '../../src/raft/membership/configuration.ts';
import type { WriteRequest } from '../../src/storage/index.ts';

export function commandEntry(index: Index, term: Term, payload: Uint8Array): Entry {
  return { kind: 'command', index, term, payload };
}

/** By default the configuration is that of entry 1 in term 1, and has only voters. */
export function configurationOf(voters: readonly Member[], rest: Partial<Configuration> = {}): Configuration {
  return { id: '1.1', voters, outgoing: [], learners: [], retired: [], ...rest };
}

/** Returns the first write to a log, which also stores the term. */
export function firstWrite(term: Term, entries: readonly Entry[] = []): WriteRequest {
  return { writeId: { boot: 1, sequence: 1 }, hardState: { term, votedFor: null }, entries };
}
