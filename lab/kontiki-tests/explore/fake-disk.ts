import { createHash } from 'node:crypto';
import type { HardState, LogFloor, ReceiveSnapshotEffect, WriteEffect } from '../../../src/raft/effect.ts';
import { type Entry, type Index, runsOf } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import { sameSnapshot } from '../../../src/raft/log/snapshot.ts';
import type { LogDamage, RecoveredLog } from '../../../src/storage/contract.ts';

/**
 * The contents of a replica's storage. Everything survives a crash except pending writes and a partly
 * received snapshot.
 */
export interface FakeDisk {
  boot: number;
  /** The number of this disk: 1 for a replica's first disk, and one more after each wipe. */
  generation: number;
  hardState: HardState;
  floor: LogFloor;
  /** The entries after the floor (compaction point). On a damaged disk, only those before the hole. */
  entries: Entry[];
  /**
   * The entries lost since the last write to the log, and those that remain after the hole. Null if intact.
   */
  damage: DiskDamage | null;
  pending: WriteEffect[];
  /** While this is false, writes, loads and snapshot chunks stay pending until the test completes them. */
  persistsAtOnce: boolean;
  /** The stored snapshots, oldest first. */
  snapshots: StoredSnapshot[];
  /** The snapshot chunks that have been received but not written, oldest first. */
  chunks: ReceiveSnapshotEffect[];
  receiving: {
    readonly transferId: ReceiveSnapshotEffect['transferId'];
    parts: Uint8Array[];
    size: number;
  } | null;
}

export interface DiskDamage {
  /** The lost entries in order, starting right after `FakeDisk.entries`. Empty if the tail is lost. */
  readonly missing: readonly Entry[];
  readonly beyond: readonly Entry[];
  readonly tailIsLost: boolean;
}

export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly data: Uint8Array;
}

export const noFloor: LogFloor = { index: 0, term: 0, configuration: null };

export function fakeDisk(
  contents: { readonly entries: Entry[]; readonly hardState: HardState },
  generation = 1,
): FakeDisk {
  return {
    boot: 0,
    generation,
    ...contents,
    floor: noFloor,
    damage: null,
    pending: [],
    persistsAtOnce: true,
    snapshots: [],
    chunks: [],
    receiving: null,
  };
}

export function entryOn({ floor, entries }: FakeDisk, index: Index): Entry | undefined {
  return entries[index - floor.index - 1];
}

/** Returns the state that opening a storage would recover from this disk. */
export function recoveredFrom(disk: FakeDisk): RecoveredLog {
  return {
    hardState: disk.hardState,
    floor: disk.floor,
    lastIndex: disk.floor.index + disk.entries.length,
    runs: runsOf(disk.entries),
    configurations: disk.entries.filter((entry) => entry.kind === 'configuration'),
    damage: foundDamage(disk),
  };
}

/**
 * Removes the entries `from` to `to` (inclusive) from the disk. With `tailIsLost`, all entries from `from` on are
 * lost, and the disk no longer shows where the log ended.
 */
export function damageLog(disk: FakeDisk, from: Index, to: Index, tailIsLost: boolean): void {
  const lost = disk.entries.splice(from - disk.floor.index - 1);
  const known = tailIsLost ? [] : lost;
  disk.damage = { missing: known.splice(0, to - from + 1), beyond: known, tailIsLost };
}

/** Fills the hole in a log with entries from another disk, and returns whether that disk had them. */
export function repairLog(disk: FakeDisk, other: FakeDisk): boolean {
  const [hole] = foundDamage(disk)?.holes ?? [];
  if (disk.damage === null || hole === undefined) return false;
  const held = [...other.entries, ...(other.damage?.beyond ?? [])];
  if (held.find(({ index }) => index === hole.anchor.index)?.term !== hole.anchor.term) return false;
  const supplied = held.filter(({ index }) => index >= hole.from && index <= hole.to);
  if (supplied.length !== hole.to - hole.from + 1) return false;
  disk.entries.push(...supplied, ...disk.damage.beyond);
  disk.damage = null;
  return true;
}

/**
 * Returns the damage report that a real storage would give. The anchor of the hole is the first entry after
 * it, or the last missing entry if none follows.
 */
function foundDamage({ damage }: FakeDisk): LogDamage | null {
  if (damage === null) return null;
  const { missing, beyond, tailIsLost } = damage;
  const first = missing[0];
  const last = missing.at(-1);
  const end = beyond.at(-1) ?? last;
  if (tailIsLost || first === undefined || last === undefined || end === undefined)
    return { holes: [], end: null, report: 'the end of the log is missing' };
  const { index, term } = beyond[0] ?? last;
  return {
    holes: [{ from: first.index, to: last.index, anchor: { index, term } }],
    end: { index: end.index, term: end.term },
    report: `entries ${first.index} to ${last.index} are missing`,
  };
}

/** Applies the oldest pending write to the disk, without reporting it to the core. */
export function writeOldest(disk: FakeDisk): WriteEffect | undefined {
  const write = disk.pending.shift();
  if (write === undefined) return undefined;
  if (write.hardState !== undefined) disk.hardState = write.hardState;
  // Any write to the log starts at or before the hole and replaces everything after it, which clears the
  // damage.
  const replaces = write.cutFrom !== undefined || write.entries.length > 0 || write.floor !== undefined;
  if (replaces || (disk.damage?.tailIsLost && write.hardState !== undefined)) disk.damage = null;
  if (write.cutFrom !== undefined) disk.entries.splice(write.cutFrom - disk.floor.index - 1);
  for (const entry of write.entries) {
    const next = disk.floor.index + disk.entries.length + 1;
    if (entry.index !== next)
      throw new Error(`a write appends entry ${entry.index}, but the next index is ${next}`);
    disk.entries.push(entry);
  }
  if (write.floor !== undefined) moveFloor(disk, write.floor);
  return write;
}

/**
 * Writes the oldest pending snapshot chunk, without reporting it to the core. For the last chunk, `end` says
 * whether the snapshot passed its digest check and was stored.
 */
export function writeChunk(
  disk: FakeDisk,
): { readonly chunk: ReceiveSnapshotEffect; readonly end: 'more' | 'stored' | 'failed' } | null {
  const chunk = disk.chunks.shift();
  if (chunk === undefined) return null;
  const { transferId, snapshot, offset, data } = chunk;
  if (offset === 0) disk.receiving = { transferId, parts: [], size: 0 };
  if (disk.receiving === null || disk.receiving.size !== offset) {
    throw new Error(
      `the chunk at offset ${offset} of snapshot ${snapshot.index} does not follow the previous chunk`,
    );
  }
  disk.receiving.parts.push(data);
  disk.receiving.size += data.length;
  if (disk.receiving.size < snapshot.size) return { chunk, end: 'more' };
  const assembled = new Uint8Array(Buffer.concat(disk.receiving.parts));
  disk.receiving = null;
  if (digestOf(assembled) !== snapshot.digest) return { chunk, end: 'failed' };
  storeSnapshot(disk, { meta: snapshot, data: assembled });
  return { chunk, end: 'stored' };
}

/**
 * Adds a snapshot to the disk. Only the latest is used at startup, and older ones are deleted when the floor
 * (compaction point) passes them.
 */
export function storeSnapshot(disk: FakeDisk, snapshot: StoredSnapshot): void {
  disk.snapshots.push(snapshot);
  disk.snapshots.sort((a, b) => a.meta.index - b.meta.index);
}

export function latestSnapshot({ snapshots }: FakeDisk): StoredSnapshot | null {
  return snapshots.at(-1) ?? null;
}

export function snapshotOn({ snapshots }: FakeDisk, meta: SnapshotMeta): StoredSnapshot | undefined {
  return snapshots.find((one) => sameSnapshot(one.meta, meta));
}

/** Builds a snapshot of the fake state machine, whose state is the list of entries that it has applied. */
export function snapshotOf(
  applied: readonly Entry[],
  at: Pick<SnapshotMeta, 'index' | 'term' | 'configuration'>,
): StoredSnapshot {
  const text = `[${applied.slice(0, at.index).map(encoded).join()}]`;
  const data = new TextEncoder().encode(text);
  return { meta: { ...at, size: data.length, digest: digestOf(data) }, data };
}

export function restoredFrom({ data }: StoredSnapshot): Entry[] {
  const entries = JSON.parse(new TextDecoder().decode(data)) as Entry[];
  return entries.map((entry) =>
    entry.kind === 'command' ? { ...entry, payload: Uint8Array.from(entry.payload) } : entry,
  );
}

/** Caches the JSON of each entry, because every snapshot repeats all entries of the previous one. */
const encodedEntries = new WeakMap<Entry, string>();

function encoded(entry: Entry): string {
  const before = encodedEntries.get(entry);
  if (before !== undefined) return before;
  const plain = entry.kind === 'command' ? { ...entry, payload: [...entry.payload] } : entry;
  const text = JSON.stringify(plain);
  encodedEntries.set(entry, text);
  return text;
}

function digestOf(data: Uint8Array): string {
  return createHash('sha256').update(data).digest('hex');
}

function moveFloor(disk: FakeDisk, floor: LogFloor): void {
  const latest = latestSnapshot(disk)?.meta.index ?? 0;
  if (floor.index > latest)
    throw new Error(`the floor ${floor.index} is above the latest snapshot at ${latest}`);
  if (floor.index <= disk.floor.index)
    throw new Error(`the floor must advance, but moved from ${disk.floor.index} to ${floor.index}`);
  const holds = entryOn(disk, floor.index)?.term === floor.term;
  disk.entries = holds ? disk.entries.slice(floor.index - disk.floor.index) : [];
  disk.floor = floor;
  disk.snapshots = disk.snapshots.filter(({ meta }) => meta.index >= floor.index);
}
