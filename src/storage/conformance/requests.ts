import type { Entry, Index, Term } from '../../raft/log/entry.ts';
import type { Configuration } from '../../raft/membership/configuration.ts';
import type { LogStorage, RecoveredLog, SnapshotMeta, SnapshotStorage, WriteRequest } from '../contract.ts';
import { sameData } from './assertions.ts';
import type { Place } from './case-context.ts';

/** A sample cluster configuration for the compaction points and snapshots that the cases write. */
export const configuration: Configuration = {
  id: '1.1',
  voters: [{ id: 'n1', incarnation: '0123456789abcdef', address: 'host:1', metadata: { zone: 'a' } }],
  outgoing: [],
  learners: [{ id: 'n2', incarnation: 'fedcba9876543210', address: 'host:2' }],
  retired: [{ id: 'n2', incarnation: '00000000000000bb' }],
};

/** A write request without its `writeId`. */
export type Change = Partial<Omit<WriteRequest, 'writeId'>>;

/** Writes to one log, assigning consecutive write ids. */
export class Writer {
  readonly log: LogStorage;
  #sequence = 0;

  constructor(log: LogStorage) {
    this.log = log;
  }

  write(change: Change): Promise<void> {
    this.#sequence += 1;
    return this.log.write({ writeId: { boot: 1, sequence: this.#sequence }, entries: [], ...change });
  }
}

export const hardStateWithTerm = (term: Term): Change => ({ hardState: { term, votedFor: null } });

/** Creates a command entry. The default payload spells out the entry's index and term. */
export function command(index: Index, term: Term, payload?: Uint8Array): Entry {
  return { kind: 'command', index, term, payload: payload ?? Buffer.from(`${index} of term ${term}`) };
}

/** Creates the command entries `from` .. `to` inclusive. */
export function commands(from: Index, to: Index, term: Term): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => command(from + i, term));
}

/** Reads all entries after the compaction point, up to `lastIndex`. */
export async function contentOf(log: LogStorage, lastIndex: Index): Promise<Entry[]> {
  const entries: Entry[] = [];
  let from = log.recovered.floor.index + 1;
  while (from <= lastIndex) {
    entries.push(...(await log.read({ from, to: lastIndex, bytesMax: 64 * 1024 })));
    from = (entries.at(-1)?.index ?? lastIndex) + 1;
  }
  return entries;
}

/** Reads the complete content of a snapshot. */
export async function bytesOf(snapshots: SnapshotStorage, meta: SnapshotMeta): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for (let offset = 0; offset < meta.size; offset += 1000) {
    parts.push(await snapshots.read(meta, { offset, length: 1000 }));
  }
  return Buffer.concat(parts);
}

/**
 * Asserts that two entry lists are equal. Payloads are compared by content, so any `Uint8Array` subclass is
 * accepted.
 */
export function sameEntries(found: readonly Entry[], expected: readonly Entry[]): void {
  const plain = (entry: Entry): unknown =>
    entry.kind === 'command' || entry.kind === 'session'
      ? { ...entry, payload: Buffer.from(entry.payload).toString('hex') }
      : entry;
  sameData(found.map(plain), expected.map(plain));
}

/** The state that a log reports when nothing has been written to it. */
export const emptyLog: RecoveredLog = {
  hardState: { term: 0, votedFor: null },
  floor: { index: 0, term: 0, configuration: null },
  lastIndex: 0,
  runs: [],
  configurations: [],
  damage: null,
};

/**
 * Builds the position of a snapshot or compaction point: the given index and term, with a sample cluster
 * configuration.
 */
export const positionAt = (index: Index, term: Term = 1) => ({ index, term, configuration });

/** Opens the storage, and the snapshots and log of group `a`. */
export async function openGroup(context: Place) {
  const instance = await context.open();
  return { instance, snapshots: instance.snapshots('a'), writer: new Writer(await instance.openLog('a')) };
}
