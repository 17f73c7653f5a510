import type { LogFloor } from '../raft/effect.ts';
import { type ClusterId, type MemberId, type ReplicaId, sameMember } from '../raft/identity.ts';
import type { CommandEntry, ConfigurationEntry, Index, NoopEntry, Term, TermRun } from '../raft/log/entry.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import { formatValue } from '../raft/option-validation.ts';
import type { RaftStart } from '../raft/start.ts';
import { CoreMisused } from './core-misused.ts';

/** A log entry. Store every kind, and give only those of the kind `command` to the state machine. */
export type CoreEntry = CommandEntry | NoopEntry | ConfigurationEntry;

/** The term, the vote, and the replica that wrote them. Store the whole object, for example as JSON. */
export interface CoreHardState extends ReplicaId {
  readonly clusterId: ClusterId;
  readonly term: Term;
  readonly votedFor: MemberId | null;
}

/** The durable data of a replica. Omit a part that was never written. */
export interface CoreStoredState {
  /** The last `hardState` that was written. */
  readonly hardState?: CoreHardState | undefined;
  /** The last `floor` that was written. */
  readonly floor?: LogFloor | undefined;
  /** All entries after the floor, in order. The core iterates once, and keeps no payload. */
  readonly entries?: Iterable<CoreEntry> | undefined;
  /** The durable snapshot with the highest index. */
  readonly snapshot?: SnapshotMeta | undefined;
  /**
   * For a state machine that keeps its own state across restarts: the index of the last entry in that state. The
   * core applies only later entries, and asks for a `restore` only if the snapshot is ahead. Default: 0.
   */
  readonly appliedIndex?: Index | undefined;
}

/** Returns the hard state with which the replica starts. It has the next boot number. */
export function nextHardState(
  { hardState, snapshot, appliedIndex = 0 }: CoreStoredState,
  clusterId: ClusterId,
  { id, incarnation }: MemberId,
): CoreHardState {
  if (hardState === undefined) {
    if (snapshot !== undefined) throw new CoreMisused('stored: there is a snapshot, but no hardState');
    if (appliedIndex > 0) throw new CoreMisused('stored: there is an appliedIndex, but no hardState');
    return { clusterId, id, incarnation, boot: 1, term: 0, votedFor: null };
  }
  if (hardState.clusterId !== clusterId || !sameMember(hardState, { id, incarnation })) {
    throw new CoreMisused(
      `stored: the data belongs to ${hardState.id} (${hardState.incarnation}) of cluster ${hardState.clusterId}, ` +
        `not to ${id} (${incarnation}) of cluster ${clusterId}`,
    );
  }
  return { ...hardState, boot: hardState.boot + 1 };
}

/** Reduces the stored log to the terms and configurations that the core keeps in memory. */
export function outlineLog(stored: CoreStoredState): Omit<RaftStart['recovered'], 'hardState'> {
  const { floor = { index: 0, term: 0, configuration: null }, entries = [] } = stored;
  const runs: TermRun[] = [];
  const configurations: ConfigurationEntry[] = [];
  let lastIndex = floor.index;
  for (const entry of entries) {
    lastIndex += 1;
    checkEntry('stored.entries', entry, lastIndex);
    if (runs.at(-1)?.term !== entry.term) runs.push({ term: entry.term, firstIndex: lastIndex });
    if (entry.kind === 'configuration') configurations.push(entry);
  }
  return { floor, lastIndex, runs, configurations };
}

/** Checks an entry that has passed through the caller's storage. */
export function checkEntry(name: string, entry: CoreEntry, index: number): void {
  if (entry?.index !== index)
    throw new CoreMisused(`${name}: expected entry ${index}, found the index ${formatValue(entry?.index)}`);
  if (!isWhole(entry))
    throw new CoreMisused(`${name}: entry ${index} is not as it was written. ${KEEP_BYTES}`);
}

export const KEEP_BYTES = 'Keep every field, and keep bytes as a Uint8Array, which JSON does not';

export function isWhole(entry: CoreEntry): boolean {
  if (!Number.isSafeInteger(entry?.term)) return false;
  if (entry.kind === 'configuration') return Array.isArray(entry.configuration?.voters);
  return entry.kind === 'command' ? isBytes(entry.payload) : entry.kind === 'noop';
}

/** Unlike `instanceof`, this accepts the arrays of another realm, such as a frame or Jest's sandbox. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array';
}
