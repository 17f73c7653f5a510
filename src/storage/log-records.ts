import type { ClusterId, GroupId, Incarnation } from '../raft/identity.ts';
import type { Index } from '../raft/log/entry.ts';
import type { LogStorage, SnapshotMeta, SnapshotStorage, StorageInstance } from './contract.ts';

/** A log among the others, which no group of a user may be named like. */
export const REGISTRY: GroupId = 'kontiki.groups';

const NAME_MAX = 64;
const READ_BYTES = 1024 * 1024;

/** One log of a storage that several groups share, and who its replica is. A group has one that is `live`, and none of the others is ever used again. */
export interface LogRecord {
  /** Its name in the storage. */
  readonly log: GroupId;
  readonly group: GroupId;
  /** `aside`: its promises are lost, and all of it is kept. `gone`: nobody needs it. `cleared`: and next to nothing is left of it. */
  readonly use: 'live' | 'aside' | 'gone' | 'cleared';
  /** null: the storage's own. */
  readonly incarnation: Incarnation | null;
  readonly clusterId: ClusterId | null;
  /** It began in the place of one that is `aside`: of which, and why. */
  readonly putAside?: { readonly log: GroupId; readonly why: string };
}

/** Of one log the latest record counts. */
export class LogRecords {
  readonly #records = new Map<GroupId, LogRecord>();
  readonly #live = new Map<GroupId, LogRecord>();

  get all(): LogRecord[] {
    return [...this.#records.values()];
  }

  take(records: readonly LogRecord[]): void {
    for (const record of records) {
      const { log, group, use } = record;
      this.#records.set(log, record);
      if (use === 'live') this.#live.set(group, record);
      else if (this.#live.get(group)?.log === log) this.#live.delete(group);
    }
  }

  /** That of the log which a group uses; null when it never used any, or was removed. */
  find(group: GroupId): LogRecord | null {
    return this.#live.get(group) ?? null;
  }

  of(log: GroupId): LogRecord | null {
    return this.#records.get(log) ?? null;
  }

  /** A name that no log ever had. @param unnoted - those that may be there without a record. */
  freeName(group: GroupId, unnoted: ReadonlySet<GroupId>): GroupId {
    for (let life = 2; ; life += 1) {
      const ending = `.${life}`;
      const name = `${group.slice(0, NAME_MAX - ending.length)}${ending}`;
      if (!this.#records.has(name) && !unnoted.has(name)) return name;
    }
  }
}

/** As one entry, or a snapshot, holds them. */
export function parseRecords(bytes: Uint8Array): readonly LogRecord[] {
  return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString());
}

/** The registry of a storage, opened. Of one that is damaged, what can be read. */
export interface OpenedRegistry {
  readonly records: LogRecords;
  readonly log: LogStorage;
  readonly snapshots: SnapshotStorage;
  readonly snapshot: SnapshotMeta | null;
  /** The first entry that no snapshot holds. */
  readonly first: Index;
}

export async function openRegistry(storage: StorageInstance): Promise<OpenedRegistry> {
  const snapshots = storage.snapshots(REGISTRY);
  const snapshot = await snapshots.latest();
  const log = await storage.openLog(REGISTRY, { snapshot });
  const records = new LogRecords();
  const { floor, lastIndex } = log.recovered;
  const first = Math.max(snapshot?.index ?? 0, floor.index) + 1;
  if (snapshot !== null) {
    records.take(parseRecords(await snapshots.read(snapshot, { offset: 0, length: snapshot.size })));
  }
  for (let from = first; from <= lastIndex; ) {
    const entries = await log.read({ from, to: lastIndex, bytesMax: READ_BYTES });
    for (const entry of entries) if (entry.kind === 'command') records.take(parseRecords(entry.payload));
    from += entries.length;
  }
  return { records, log, snapshots, snapshot, first };
}
