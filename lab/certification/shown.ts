import type { GroupId } from '../../src/raft/identity.ts';
import type { Entry, Index } from '../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../src/raft/log/snapshot.ts';
import type { LogDamage, LogStorage, StorageIdentity, StorageInstance } from '../../src/storage/contract.ts';
import { groups } from './content.ts';
import type { Life } from './life.ts';
import { exactEntry, type LogState, lastIndexOf } from './log-state.ts';
import { Wrong } from './wrong.ts';

/** The complete state that was read from an opened storage. */
export interface Shown {
  readonly identity: StorageIdentity;
  readonly groups: ReadonlyMap<GroupId, ShownGroup>;
}

export interface ShownGroup {
  /** The recovered log. For a damaged log, only the entries before the first missing one. */
  readonly log: LogState;
  readonly damage: LogDamage | null;
  /** The entries that a damaged log holds between and after its holes. */
  readonly beyond: readonly Entry[];
  readonly snapshot: ShownSnapshot | null;
}

export interface ShownSnapshot {
  readonly meta: SnapshotMeta;
  readonly content: Uint8Array;
}

const everything = Number.MAX_SAFE_INTEGER;

/**
 * Reads the snapshot and log of every group from an opened storage.
 *
 * @throws CheckFailed if the storage's metadata disagrees with its entries. Errors from the storage are
 *   passed on.
 */
export async function show(
  life: Life,
  instance: StorageInstance,
): Promise<{ readonly shown: Shown; readonly logs: ReadonlyMap<GroupId, LogStorage> }> {
  const logs = new Map<GroupId, LogStorage>();
  const shown = new Map<GroupId, ShownGroup>();
  for (const group of groups) {
    // Pass the snapshot to `openLog`, as a node does, so that a lost snapshot is reported as a hole in the
    // log.
    const snapshot = await showSnapshot(life, instance, group);
    const log = await life.driven(instance.openLog(group, { snapshot: snapshot?.meta ?? null }));
    logs.set(group, log);
    shown.set(group, { ...(await showLog(life, log)), snapshot });
  }
  return { shown: { identity: instance.identity, groups: shown }, logs };
}

async function showLog(life: Life, log: LogStorage): Promise<Omit<ShownGroup, 'snapshot'>> {
  const { hardState, floor, lastIndex, damage } = log.recovered;
  const entries = await read(life, log, { from: floor.index + 1, to: lastIndex });
  const state: LogState = { hardState, floor, entries };
  checkOutline(log, state);
  const beyond: Entry[] = [];
  let next = lastIndex + 1;
  for (const { from, to } of damage?.holes ?? []) {
    beyond.push(...(await read(life, log, { from: next, to: from - 1 })));
    next = to + 1;
  }
  const end = damage?.end?.index ?? 0;
  beyond.push(...(await read(life, log, { from: next, to: end })));
  return { log: state, damage, beyond };
}

async function read(
  life: Life,
  log: LogStorage,
  { from, to }: { readonly from: Index; readonly to: Index },
): Promise<Entry[]> {
  return to < from ? [] : life.driven(log.read({ from, to, bytesMax: everything }));
}

async function showSnapshot(
  life: Life,
  instance: StorageInstance,
  group: GroupId,
): Promise<ShownSnapshot | null> {
  const snapshots = instance.snapshots(group);
  const meta = await life.driven(snapshots.latest());
  if (meta === null) return null;
  return { meta, content: await life.driven(snapshots.read(meta, { offset: 0, length: meta.size })) };
}

/**
 * Checks that the log's last index, term runs, `termAt` and list of configurations agree with the entries
 * themselves.
 */
function checkOutline(log: LogStorage, state: LogState): void {
  const { lastIndex, runs, configurations } = log.recovered;
  if (lastIndexOf(state) !== lastIndex) {
    throw new Wrong({ expected: `entries up to ${lastIndex}`, found: `${state.entries.length} entries` });
  }
  for (const { index, term } of state.entries) {
    const run = runs.findLast(({ firstIndex }) => firstIndex <= index);
    if (run?.term === term && log.termAt(index) === term) continue;
    throw new Wrong({
      expected: `term ${term} at entry ${index}, as stored in the entry`,
      found: `${run?.term} in the term runs, ${log.termAt(index)} from termAt()`,
    });
  }
  const told = configurations.map(exactEntry);
  const held = state.entries.filter(({ kind }) => kind === 'configuration').map(exactEntry);
  if (told.join('\n') === held.join('\n')) return;
  throw new Wrong({
    expected: `${held.length} configurations, as in the log`,
    found: `a different list of ${told.length} configurations`,
  });
}
