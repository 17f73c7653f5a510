import { GroupStorage } from '../../../src/host/group-storage.ts';
import { SharedStorage } from '../../../src/host/shared-storage.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { LogStorage, Storage, StorageInstance } from '../../../src/storage/contract.ts';
import { fileStorage, type StoragePlatform } from '../../../src/storage/index.ts';
import type { BackendName } from '../../storage/disk/machine.ts';
import { commandEntry } from '../../support/entries.ts';

type Platform = Pick<StoragePlatform, 'clock' | 'random'>;

/** The storage side of a host, without any Raft on top. */
export class StoredGroups {
  readonly shared: SharedStorage;
  readonly #storageOf: (group: string) => GroupStorage;

  constructor(shared: SharedStorage, storageOf: (group: string) => GroupStorage) {
    this.shared = shared;
    this.#storageOf = storageOf;
  }

  static on(storage: Storage, { clock, random }: Platform): StoredGroups {
    const shared = new SharedStorage(storage, 'n1', clock, () => {});
    return new StoredGroups(shared, (group) => new GroupStorage(shared, group, random));
  }

  async open(group: string, request: { readonly putAside?: true } = {}): Promise<StoredGroup> {
    const instance = await this.#storageOf(group).open({ id: 'n1', ...request });
    return new StoredGroup(instance, await instance.openLog(group));
  }

  /** Opens a new group and writes one entry to it. */
  async create(group: string, text = group): Promise<StoredGroup> {
    const created = await this.open(group);
    await created.instance.adoptCluster('00000000000000aa');
    await created.append(text);
    return created;
  }

  async remove(group: string, opened?: StoredGroup): Promise<void> {
    await opened?.instance.close();
    await this.shared.remove(group);
  }

  /** Returns the names of the logs that the storage holds. */
  async logs(): Promise<readonly string[]> {
    return (await this.shared.open()).storage.groups ?? [];
  }
}

export class StoredGroup {
  readonly instance: StorageInstance;
  readonly log: LogStorage;
  #lastIndex: number;

  constructor(instance: StorageInstance, log: LogStorage) {
    this.instance = instance;
    this.log = log;
    this.#lastIndex = log.recovered.lastIndex;
  }

  append(text: string, bytes = 0): Promise<void> {
    this.#lastIndex += 1;
    const entry: Entry = commandEntry(this.#lastIndex, 1, Buffer.from(text.padEnd(bytes)));
    const first = this.#lastIndex === 1 ? { hardState: { term: 1, votedFor: null } } : {};
    return this.log.write({ writeId, ...first, entries: [entry] });
  }

  /** Takes a snapshot of all entries but the last, and compacts them away. */
  async compact(): Promise<void> {
    const floor = { index: this.#lastIndex - 1, term: 1, configuration: emptyConfiguration };
    await this.instance.snapshots('').write(floor, [Buffer.from('state')]);
    await this.log.write({ writeId, entries: [], floor });
  }

  /** Returns the distinct texts of the entries after the compaction point. */
  async texts(): Promise<string[]> {
    const from = this.log.recovered.floor.index + 1;
    const entries = await this.log.read({ from, to: this.#lastIndex, bytesMax: 1e9 });
    const texts = entries.map((entry) =>
      entry.kind === 'command' ? Buffer.from(entry.payload).toString().trim() : '',
    );
    return [...new Set(texts)];
  }
}

export const writeId = { boot: 1, sequence: 1 };

export function pause({ clock }: Pick<Platform, 'clock'>, ms: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(ms, resolve));
}

/** Returns a storage with small segments in the directory of a simulated `Machine`. */
export function storageOn(platform: StoragePlatform, backend: BackendName = 'files'): Storage {
  return fileStorage({ directory: '/data', segmentBytes: 4096, backend, platform });
}
