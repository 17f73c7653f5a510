import type { GroupId } from '../../../../src/raft/identity.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../../src/raft/log/snapshot.ts';
import type {
  LogDamage,
  LogStorage,
  StorageIdentity,
  StorageInstance,
} from '../../../../src/storage/contract.ts';
import type { StorageProcess } from '../disk-model/storage-process.ts';
import { CheckFailed } from './check-failed.ts';
import { groups } from './content.ts';
import { type LogState, lastIndexOf, serializeEntry } from './log-state.ts';

/** The complete state that was read from an opened storage. */
export interface RecoveredState {
  readonly identity: StorageIdentity;
  readonly groups: ReadonlyMap<GroupId, RecoveredGroup>;
}

export interface RecoveredGroup {
  /** The recovered log. For a damaged log, only the entries before the first missing one. */
  readonly log: LogState;
  readonly damage: LogDamage | null;
  /**
   * The entries that a damaged log still holds after its first missing entry, between and after the missing
   * ranges.
   */
  readonly beyond: readonly Entry[];
  readonly snapshot: RecoveredSnapshot | null;
}

export interface RecoveredSnapshot {
  readonly meta: SnapshotMeta;
  readonly content: Uint8Array;
}

const NO_BYTE_LIMIT = Number.MAX_SAFE_INTEGER;

/**
 * Reads the snapshot and log of every group from an opened storage.
 *
 * @throws CheckFailed if the storage's metadata disagrees with its entries. Errors from the storage are
 *   passed on.
 */
export async function readRecoveredState(
  storageProcess: StorageProcess,
  instance: StorageInstance,
): Promise<{ readonly recovered: RecoveredState; readonly logs: ReadonlyMap<GroupId, LogStorage> }> {
  const logs = new Map<GroupId, LogStorage>();
  const byGroup = new Map<GroupId, RecoveredGroup>();
  for (const group of groups) {
    // Pass the snapshot to `openLog`, as a node does. If the snapshot is lost, the storage then reports the
    // entries that it covered as missing from the log.
    const snapshot = await readSnapshot(storageProcess, instance, group);
    const log = await storageProcess.drive(instance.openLog(group, { snapshot: snapshot?.meta ?? null }));
    logs.set(group, log);
    byGroup.set(group, { ...(await readLog(storageProcess, log)), snapshot });
  }
  return { recovered: { identity: instance.identity, groups: byGroup }, logs };
}

async function readLog(
  storageProcess: StorageProcess,
  log: LogStorage,
): Promise<Omit<RecoveredGroup, 'snapshot'>> {
  const { hardState, floor, lastIndex, damage } = log.recovered;
  const entries = await read(storageProcess, log, { from: floor.index + 1, to: lastIndex });
  const state: LogState = { hardState, floor, entries };
  checkMetadata(log, state);
  const beyond: Entry[] = [];
  let next = lastIndex + 1;
  for (const { from, to } of damage?.holes ?? []) {
    beyond.push(...(await read(storageProcess, log, { from: next, to: from - 1 })));
    next = to + 1;
  }
  const end = damage?.end?.index ?? 0;
  beyond.push(...(await read(storageProcess, log, { from: next, to: end })));
  return { log: state, damage, beyond };
}

async function read(
  storageProcess: StorageProcess,
  log: LogStorage,
  { from, to }: { readonly from: Index; readonly to: Index },
): Promise<Entry[]> {
  return to < from ? [] : storageProcess.drive(log.read({ from, to, bytesMax: NO_BYTE_LIMIT }));
}

async function readSnapshot(
  storageProcess: StorageProcess,
  instance: StorageInstance,
  group: GroupId,
): Promise<RecoveredSnapshot | null> {
  const snapshots = instance.snapshots(group);
  const meta = await storageProcess.drive(snapshots.latest());
  if (meta === null) return null;
  return {
    meta,
    content: await storageProcess.drive(snapshots.read(meta, { offset: 0, length: meta.size })),
  };
}

/**
 * Checks that the metadata that the storage reports for a log agrees with the entries themselves: the last
 * index, the runs of entries with equal terms, `termAt`, and the list of configurations.
 */
function checkMetadata(log: LogStorage, state: LogState): void {
  const { lastIndex, runs, configurations } = log.recovered;
  if (lastIndexOf(state) !== lastIndex) {
    throw new CheckFailed({
      expected: `entries up to ${lastIndex}`,
      found: `${state.entries.length} entries`,
    });
  }
  for (const { index, term } of state.entries) {
    const run = runs.findLast(({ firstIndex }) => firstIndex <= index);
    if (run?.term === term && log.termAt(index) === term) continue;
    throw new CheckFailed({
      expected: `term ${term} at entry ${index}, as stored in the entry`,
      found: `${run?.term} in the term runs, ${log.termAt(index)} from termAt()`,
    });
  }
  const reported = configurations.map(serializeEntry);
  const held = state.entries.filter(({ kind }) => kind === 'configuration').map(serializeEntry);
  if (reported.join('\n') === held.join('\n')) return;
  throw new CheckFailed({
    expected: `${held.length} configurations, as in the log`,
    found: `a different list of ${reported.length} configurations`,
  });
}

/**
 * The raw result of opening a storage on one simulated disk and reading its data, before it is compared with
 * the data that should be there.
 */
export interface OpenResult {
  /** The recovered state, or null if opening or reading the storage failed with `error`. */
  readonly recovered: RecoveredState | null;
  /**
   * True if the storage first opened normally and failed only when it was read. This result then comes from
   * opening it a second time.
   */
  readonly isSecondOpen: boolean;
  readonly error: unknown;
  /**
   * After recovery, the storage is written to once more and reopened, to test that it is still usable. This
   * is the failure from that test, or null if it passed or was skipped because a log reports damage.
   */
  readonly followUpFailure: CheckFailed | null;
  /**
   * If the storage refused to open because its durable state was lost, the result of opening it again with
   * permission to move the old data aside (quarantine) and start empty. Otherwise null.
   */
  readonly replacement: Omit<OpenResult, 'replacement'> | null;
}
