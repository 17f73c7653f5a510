import { createHash, randomBytes } from 'node:crypto';
import {
  EntriesGone,
  entryBytes,
  Histogram,
  type LogFloor,
  type LogStorage,
  mistakeIn,
  type OpenLogOptions,
  type RecoveredLog,
  refuseBadName,
  type SnapshotMeta,
  SnapshotMismatch,
  type SnapshotStorage,
  type Storage,
  StorageFailed,
  type StorageIdentity,
  type StorageInstance,
  type StorageOpenRequest,
  StorageRefused,
  type StorageStats,
  type WriteRequest,
} from 'kontiki/storage';

type Entry = WriteRequest['entries'][number];
type HardState = RecoveredLog['hardState'];

interface Snapshot {
  readonly meta: SnapshotMeta;
  readonly content: Uint8Array;
  readonly holds: Set<symbol>;
}

interface Group {
  hardState: HardState;
  floor: LogFloor;
  entries: readonly Entry[];
  snapshots: readonly Snapshot[];
  lastRead: Snapshot | null;
}

/** A storage in memory that implements only the required members of the contract. */
export class OwnStorage implements Storage {
  isOpen = false;
  identity: StorageIdentity | null = null;
  readonly groups = new Map<string, Group>();

  async open({ id, clusterId, forget }: StorageOpenRequest): Promise<StorageInstance> {
    refuseBadName('id', id);
    const known = this.identity;
    if (this.isOpen) throw new StorageRefused('in-use', 'it is open already');
    if (known !== null && known.id !== id) throw new StorageRefused('other-replica', `it is ${known.id}'s`);
    const belongsTo = known?.clusterId ?? null;
    if (belongsTo !== null && clusterId !== undefined && belongsTo !== clusterId) {
      throw new StorageRefused('other-cluster', `it belongs to cluster ${belongsTo}`);
    }
    if (known === null || known.incarnation === forget) {
      this.groups.clear();
      this.identity = { id, incarnation: randomBytes(8).toString('hex'), boot: 1, clusterId: null };
    } else {
      this.identity = { ...known, boot: known.boot + 1 };
    }
    this.isOpen = true;
    return new OwnInstance(this, this.identity);
  }
}

class OwnInstance implements StorageInstance {
  readonly failed = new Promise<StorageFailed>(() => {});
  failure: StorageFailed | null = null;
  readonly #storage: OwnStorage;
  readonly #opened = new Set<string>();
  readonly #counts = { writes: 0, blocks: 0, syncs: 0, bytesWritten: 0, rawBytes: 0, pendingWrites: 0 };
  readonly #syncLatency = new Histogram();
  #identity: StorageIdentity;
  #last: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(storage: OwnStorage, identity: StorageIdentity) {
    this.#storage = storage;
    this.#identity = identity;
  }

  get identity(): StorageIdentity {
    return this.#identity;
  }

  async adoptCluster(clusterId: string): Promise<void> {
    await this.change(0, () => {
      const belongsTo = this.#identity.clusterId ?? clusterId;
      if (belongsTo !== clusterId) throw new Error(`it belongs to cluster ${belongsTo}`);
      this.#identity = { ...this.#identity, clusterId };
      this.#storage.identity = this.#identity;
    });
  }

  async openLog(name: string, _options?: OpenLogOptions): Promise<LogStorage> {
    refuseBadName('group', name);
    if (this.failure !== null) throw this.failure;
    if (this.#opened.has(name)) throw new Error(`the log of ${name} is open already`);
    this.#opened.add(name);
    return new OwnLog(this, this.#group(name));
  }

  snapshots(name: string): SnapshotStorage {
    refuseBadName('group', name);
    return new OwnSnapshots(this, this.#group(name));
  }

  stats(): StorageStats {
    return { ...this.#counts, syncLatency: this.#syncLatency.value() };
  }

  async close(): Promise<void> {
    await this.#last;
    if (this.#closed) return;
    this.#closed = true;
    this.failure ??= new StorageFailed('it is closed');
    this.#storage.isOpen = false;
  }

  /** One after another. What throws ends everything. */
  async change(bytes: number, apply: () => void): Promise<void> {
    this.#counts.pendingWrites += 1;
    const turn = this.#last.then(() => {
      this.#counts.pendingWrites -= 1;
      if (this.failure !== null) throw this.failure;
      try {
        apply();
      } catch (cause) {
        this.failure = new StorageFailed(String(cause), { cause });
        throw this.failure;
      }
      for (const count of ['writes', 'blocks', 'syncs'] as const) this.#counts[count] += 1;
      for (const count of ['bytesWritten', 'rawBytes'] as const) this.#counts[count] += bytes;
      this.#syncLatency.observe(0);
    });
    this.#last = turn.catch(() => {});
    return turn;
  }

  #group(name: string): Group {
    const found = this.#storage.groups.get(name);
    if (found !== undefined) return found;
    const floor = { index: 0, term: 0, configuration: null };
    const made = {
      hardState: { term: 0, votedFor: null },
      floor,
      entries: [],
      snapshots: [],
      lastRead: null,
    };
    this.#storage.groups.set(name, made);
    return made;
  }
}

class OwnLog implements LogStorage {
  readonly recovered: RecoveredLog;
  readonly #instance: OwnInstance;
  readonly #group: Group;

  constructor(instance: OwnInstance, group: Group) {
    this.#instance = instance;
    this.#group = group;
    const { hardState, floor, entries } = group;
    this.recovered = {
      hardState,
      floor,
      lastIndex: floor.index + entries.length,
      runs: entries
        .filter(({ term }, at) => term !== entries[at - 1]?.term)
        .map(({ term, index }) => ({ term, firstIndex: index })),
      configurations: entries.filter((entry) => entry.kind === 'configuration'),
      damage: null,
    };
  }

  async write(request: WriteRequest): Promise<void> {
    const bytes = request.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    await this.#instance.change(bytes, () => this.#apply(request));
  }

  async read(range: { from: number; to: number; bytesMax: number }): Promise<Entry[]> {
    if (this.#instance.failure !== null) throw this.#instance.failure;
    const found = this.#group.entries.filter(({ index }) => index >= range.from && index <= range.to);
    if (found[0]?.index !== range.from) throw new EntriesGone(`there is no entry ${range.from}`);
    let bytes = 0;
    return found.filter((entry, at) => {
      bytes += entryBytes(entry);
      return at === 0 || bytes <= range.bytesMax;
    });
  }

  termAt(index: number): number | null {
    const { floor, entries } = this.#group;
    return index === floor.index ? floor.term : (entries[index - floor.index - 1]?.term ?? null);
  }

  async repair(_entries: readonly Entry[]): Promise<RecoveredLog | null> {
    return null;
  }

  #apply(request: WriteRequest): void {
    const group = this.#group;
    const lastIndex = group.floor.index + group.entries.length;
    const mistake = mistakeIn(request, {
      ownTerm: group.hardState.term,
      floorIndex: group.floor.index,
      lastIndex,
      termAt: (index) => this.termAt(index),
    });
    if (mistake !== null) throw new Error(mistake);
    const { hardState = group.hardState, cutFrom = lastIndex + 1, entries, floor } = request;
    group.hardState = hardState;
    group.entries = [...group.entries.filter(({ index }) => index < cutFrom), ...entries];
    if (floor === undefined) return;
    const isHeld = this.termAt(floor.index) === floor.term;
    group.entries = isHeld ? group.entries.filter(({ index }) => index > floor.index) : [];
    group.floor = floor;
    dropSnapshots(group);
  }
}

class OwnSnapshots implements SnapshotStorage {
  readonly #instance: OwnInstance;
  readonly #group: Group;

  constructor(instance: OwnInstance, group: Group) {
    this.#instance = instance;
    this.#group = group;
  }

  async latest(): Promise<SnapshotMeta | null> {
    if (this.#instance.failure !== null) throw this.#instance.failure;
    return this.#group.snapshots.at(-1)?.meta ?? null;
  }

  async read(meta: SnapshotMeta, range: { offset: number; length: number }): Promise<Uint8Array> {
    const { offset, length } = range;
    if (![offset, length].every((one) => Number.isSafeInteger(one) && one >= 0))
      throw new RangeError('no range');
    const found = this.#find(meta);
    if (found.holds.size === 0) this.#group.lastRead = found;
    return found.content.slice(offset, offset + length);
  }

  async hold(meta: SnapshotMeta): Promise<() => void> {
    const { holds } = this.#find(meta);
    const hold = Symbol('hold');
    holds.add(hold);
    return () => {
      holds.delete(hold);
      dropSnapshots(this.#group);
    };
  }

  async write(
    at: Pick<SnapshotMeta, 'index' | 'term' | 'configuration'>,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    expected?: Pick<SnapshotMeta, 'size' | 'digest'>,
  ): Promise<SnapshotMeta> {
    const parts: Uint8Array[] = [];
    let size = 0;
    for await (const chunk of chunks) {
      parts.push(chunk.slice());
      size += chunk.length;
      if (expected !== undefined && size > expected.size)
        throw new SnapshotMismatch('it is longer than was said');
    }
    if (this.#instance.failure !== null) throw this.#instance.failure;
    const content = Buffer.concat(parts);
    const digest = createHash('sha256').update(content).digest('hex');
    if (expected !== undefined && (expected.size !== content.length || expected.digest !== digest)) {
      throw new SnapshotMismatch('it is not what was said');
    }
    const { index, term, configuration } = at;
    const meta = { index, term, configuration, size: content.length, digest };
    const others = this.#group.snapshots.filter((one) => one.meta.index !== index || one.meta.term !== term);
    this.#group.snapshots = [...others, { meta, content, holds: new Set<symbol>() }].sort(
      (a, b) => a.meta.index - b.meta.index || a.meta.term - b.meta.term,
    );
    dropSnapshots(this.#group);
    return meta;
  }

  #find({ digest, index, term }: SnapshotMeta): Snapshot {
    if (this.#instance.failure !== null) throw this.#instance.failure;
    const found = this.#group.snapshots.find(
      ({ meta }) => meta.digest === digest && meta.index === index && meta.term === term,
    );
    if (found === undefined) throw new SnapshotMismatch(`no snapshot ${digest} is kept`);
    return found;
  }
}

/** The newest stays, the oldest that the log needs, the one read last, and what is held. */
function dropSnapshots(group: Group): void {
  const newest = group.snapshots.at(-1);
  const needed = group.snapshots.filter(({ meta }) => meta.index >= group.floor.index);
  group.snapshots = group.snapshots.filter(
    (one) =>
      one === newest ||
      one === needed[0] ||
      one.holds.size > 0 ||
      (one === group.lastRead && needed.includes(one)),
  );
}
