import type { Entry, Index, Term } from '../../src/raft/log/entry.ts';
import type { Configuration, Member } from '../../src/raft/membership/configuration.ts';

export function commandEntry(index: Index, term: Term, payload: Uint8Array): Entry {
  return { kind: 'command', index, term, payload };
}

/** By default the configuration is that of entry 1 in term 1, and has only voters. */
export function configurationOf(voters: readonly Member[], rest: Partial<Configuration> = {}): Configuration {
  return { id: '1.1', voters, outgoing: [], learners: [], retired: [], ...rest };
}
