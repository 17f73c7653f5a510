import { Histogram } from '../metrics/histogram.ts';
import { registered } from '../platform/lab-hooks.ts';
import type { Random } from '../platform/random.ts';
import { nodeRandom } from '../platform/system/node-random.ts';
import type { HardState } from '../raft/effect.ts';
import type { ClusterId, GroupId } from '../raft/identity.ts';
import type { ConfigurationEntry, Entry, Index, Term } from '../raft/log/entry.ts';
import { runsOf } from '../raft/log/entry.ts';
import { entryBytes } from '../raft/log/entry-size.ts';
import type {
  LogFloor,
  LogPosition,
  LogStorage,
  RecoveredLog,
  SnapshotStorage,
  Storage,
  StorageIdentity,
  StorageInstance,
  StorageOpenRequest,
  StorageStats,
  WriteRequest,
} from './contract.ts';
import { EntriesGone, StorageFailed, StorageRefused } from './errors.ts';
import { MemorySnapshots } from './memory-snapshots.ts';
import { refuseBadName } from './names.ts';
import { mistakeIn } from './validate-write.ts';

/** The data of a memory storage, which outlives each instance. */
interface MemoryState {
  identity: StorageIdentity | null;
  readonly groups: Map<GroupId, Group>;
  open: boolean;
}

interface Group {
  hardState: HardState;
  floor: LogFloor;
  /** The entries after the compaction point. */
  entries: Entry[];
  committed?: LogPosition;
  readonly snapshots: MemorySnapshots;
  /** Set once the log is deleted. Its further operations reject with this error. */
  failure?: StorageFailed;
}

/**
 * Creates an in-memory storage for tests and examples. Its data survives reopening a node within the same
 * process, but not the process itself. Otherwise it follows the storage contract: one open instance at a
 * time, a boot number that increases with each open, and ordered atomic writes.
 */
export function memoryStorage(platform: { readonly random?: Random } = {}): Storage {
  const random = platform.random ?? nodeRandom();
  const state: MemoryState = { identity: null, groups: new Map(), open: false };
  const storage: Storage = {
    async open(request: StorageOpenRequest): Promise<StorageInstance> {
      refuseBadName('id', request.id);
      if (state.open)
        throw new StorageRefused(
          'in-use',
          'this memory storage is already open; close the open instance first',
        );
      state.identity = identityFor(request, state.identity, random);
      // The boot number counts opens, so 1 means that the storage was just created or wiped.
      if (state.identity.boot === 1) state.groups.clear();
      state.open = true;
      return new MemoryInstance(state, state.identity, request.isShared === true);
    },
  };
  return registered(storage, 'memory');
}

function identityFor(
  { id, clusterId, forget }: StorageOpenRequest,
  known: StorageIdentity | null,
  random: Random,
): StorageIdentity {
  const created = (): StorageIdentity => {
    const incarnation = Buffer.from(random.bytes(8)).toString('hex');
    return { id, incarnation, boot: 1, clusterId: null };
  };
  if (known === null) return created();
  if (known.id !== id) {
    throw new StorageRefused(
      'other-replica',
      `this memory storage belongs to replica ${known.id}, not to ${id}`,
    );
  }
  if (clusterId !== undefined && known.clusterId !== null && known.clusterId !== clusterId) {
    throw new StorageRefused(
      'other-cluster',
      `this memory storage belongs to cluster ${known.clusterId}, not to ${clusterId}`,
    );
  }
  return known.incarnation === forget ? created() : { ...known, boot: known.boot + 1 };
}

class MemoryInstance implements StorageInstance {
  /** Never resolves, because a memory storage does no background work. */
  readonly failed = new Promise<never>(() => {});
  readonly #state: MemoryState;
  readonly #isShared: boolean;
  #identity: StorageIdentity;
  readonly #counts = { writes: 0, blocks: 0, syncs: 0, bytesWritten: 0, rawBytes: 0, pendingWrites: 0 };
  readonly #syncLatency = new Histogram();
  readonly #opened = new Set<GroupId>();
  readonly #closed = new Set<GroupId>();
  failure: StorageFailed | null = null;
  #closing: Promise<void> | null = null;

  constructor(state: MemoryState, identity: StorageIdentity, isShared: boolean) {
    this.#isShared = isShared;
    this.#state = state;
    this.#identity = identity;
  }

  get identity(): StorageIdentity {
    return this.#identity;
  }

  get groups(): GroupId[] {
    return [...this.#state.groups].filter(([, { hardState }]) => hardState.term > 0).map(([name]) => name);
  }

  async adoptCluster(clusterId: ClusterId): Promise<void> {
    if (this.failure !== null) throw this.failure;
    const known = this.#identity.clusterId;
    if (known !== null && known !== clusterId)
      throw this.fail(`it belongs to cluster ${known}, not to ${clusterId}`);
    this.#identity = { ...this.#identity, clusterId };
    this.#state.identity = this.#identity;
  }

  async openLog(name: GroupId): Promise<LogStorage> {
    if (this.failure !== null) throw this.failure;
    refuseBadName('group', name);
    if (this.#opened.has(name)) throw new Error(`the log of group ${name} is already open`);
    this.#opened.add(name);
    if (this.#closed.delete(name)) {
      this.#identity = { ...this.#identity, boot: this.#identity.boot + 1 };
      this.#state.identity = this.#identity;
    }
    return new MemoryLog(this, this.group(name));
  }

  async closeLog(name: GroupId): Promise<void> {
    // Let the log's pending writes finish before closing it. In a memory storage they complete within one
    // microtask.
    await Promise.resolve();
    if (this.#opened.delete(name)) this.#closed.add(name);
  }

  async deleteLog(name: GroupId, onErased: () => void): Promise<void> {
    refuseBadName('group', name);
    await this.closeLog(name);
    if (this.failure !== null) throw this.failure;
    this.group(name).failure = new StorageFailed(`the log of group ${name} was deleted`);
    this.#state.groups.delete(name);
    this.#closed.delete(name);
    onErased();
  }

  snapshots(name: GroupId): SnapshotStorage {
    refuseBadName('group', name);
    const group = this.group(name);
    return group.snapshots.view(() => this.failure ?? group.failure ?? null);
  }

  stats(): StorageStats {
    return { ...this.#counts, syncLatency: this.#syncLatency.value() };
  }

  /**
   * Closes this instance. Later calls do nothing, because they would otherwise release the storage after
   * another instance has opened it.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    // Let the pending writes resolve first. Each takes one microtask.
    while (this.#counts.pendingWrites > 0) await Promise.resolve();
    this.fail('it is closed');
    this.#state.open = false;
  }

  group(name: GroupId): Group {
    let group = this.#state.groups.get(name);
    if (group === undefined) {
      group = {
        hardState: { term: 0, votedFor: null },
        floor: { index: 0, term: 0, configuration: null },
        entries: [],
        snapshots: new MemorySnapshots(),
      };
      this.#state.groups.set(name, group);
    }
    return group;
  }

  fail(why: string): StorageFailed {
    this.failure ??= new StorageFailed(`the memory storage failed: ${why}`);
    return this.failure;
  }

  /** Returns the error for a failure of one log, and fails the storage too unless several groups share it. */
  failLog(why: string): StorageFailed {
    return this.#isShared ? new StorageFailed(`a log of the memory storage failed: ${why}`) : this.fail(why);
  }

  /** Applies one write in a microtask, in call order. */
  async scheduleWrite(bytes: number, apply: () => void): Promise<void> {
    if (this.failure !== null) throw this.failure;
    this.#counts.pendingWrites += 1;
    await Promise.resolve();
    this.#counts.pendingWrites -= 1;
    if (this.failure !== null) throw this.failure;
    apply();
    this.#counts.writes += 1;
    this.#counts.blocks += 1;
    this.#counts.syncs += 1;
    // There is no disk, so the sync latency is zero.
    this.#syncLatency.observe(0);
    this.#counts.bytesWritten += bytes;
    this.#counts.rawBytes += bytes;
  }
}

class MemoryLog implements LogStorage {
  readonly recovered: RecoveredLog;
  readonly #instance: MemoryInstance;
  readonly #group: Group;
  #ownFailure: StorageFailed | null = null;

  constructor(instance: MemoryInstance, group: Group) {
    this.#instance = instance;
    this.#group = group;
    const { hardState, floor, entries } = group;
    this.recovered = {
      hardState,
      floor,
      lastIndex: floor.index + entries.length,
      runs: runsOf(entries),
      configurations: entries.filter((entry): entry is ConfigurationEntry => entry.kind === 'configuration'),
      damage: null,
      ...(group.committed === undefined ? {} : { committed: group.committed }),
    };
  }

  saveCommitted(position: LogPosition): void {
    if (this.#instance.failure === null) this.#group.committed = position;
  }

  write(request: WriteRequest): Promise<void> {
    const bytes = request.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    return this.#instance.scheduleWrite(bytes, () => this.#apply(request));
  }

  async read({ from, to, bytesMax }: { from: Index; to: Index; bytesMax: number }): Promise<Entry[]> {
    this.#throwIfFailed();
    const { floor, entries } = this.#group;
    const found: Entry[] = [];
    let bytes = 0;
    for (const entry of entries.slice(Math.max(0, from - floor.index - 1), to - floor.index)) {
      bytes += entryBytes(entry);
      if (found.length > 0 && bytes > bytesMax) break;
      found.push(entry);
    }
    if (found[0]?.index !== from) throw new EntriesGone(`the memory storage holds no entry ${from}`);
    return found;
  }

  termAt(index: Index): Term | null {
    return termAt(this.#group, index);
  }

  /** Does nothing, because a log in memory never loses entries. */
  async repair(): Promise<null> {
    return null;
  }

  #throwIfFailed(): void {
    const failure = this.#instance.failure ?? this.#group.failure ?? this.#ownFailure;
    if (failure !== null) throw failure;
  }

  #apply(request: WriteRequest): void {
    this.#throwIfFailed();
    const group = this.#group;
    const problem = mistakeIn(request, {
      ownTerm: group.hardState.term,
      floorIndex: group.floor.index,
      lastIndex: group.floor.index + group.entries.length,
      termAt: (index) => termAt(group, index),
    });
    if (problem !== null) this.#ownFailure = this.#instance.failLog(problem);
    this.#throwIfFailed();
    const { hardState, cutFrom, entries, floor } = request;
    if (hardState !== undefined) group.hardState = hardState;
    if (cutFrom !== undefined) group.entries.length = cutFrom - 1 - group.floor.index;
    for (const entry of entries) group.entries.push(entry);
    if (floor !== undefined) moveFloor(group, floor);
  }
}

function termAt({ floor, entries }: Group, index: Index): Term | null {
  return index === floor.index ? floor.term : (entries[index - floor.index - 1]?.term ?? null);
}

/**
 * Compacts the log up to `floor`. Later entries are kept if the log has the floor's term at that index;
 * otherwise the log becomes empty.
 */
function moveFloor(group: Group, floor: LogFloor): void {
  const agrees = termAt(group, floor.index) === floor.term;
  group.entries = agrees ? group.entries.slice(floor.index - group.floor.index) : [];
  group.floor = floor;
  group.snapshots.dropBelow(floor.index);
}
