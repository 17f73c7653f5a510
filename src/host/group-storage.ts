import type { Random } from '../doors/random.ts';
import type { GroupId } from '../raft/identity.ts';
import type { LogStorage, Storage, StorageInstance, StorageOpenRequest } from '../storage/contract.ts';
import { StorageFailed, StorageRefused } from '../storage/errors.ts';
import type { LogRecord } from '../storage/log-records.ts';
import { GroupInstance } from './group-instance.ts';
import type { GroupRegistry } from './group-registry.ts';
import type { SharedInstance } from './shared-instance.ts';
import type { SharedStorage } from './shared-storage.ts';

/** Who a replica begins anew as, and what becomes of the log that it had. */
interface NewLife extends Pick<LogRecord, 'clusterId' | 'putAside'> {
  readonly before?: LogRecord;
}

/**
 * What the storage of several groups is to the replica of one: a storage of its own.
 *
 * Who the replica is says the storage, but for what may differ between groups. Each has a cluster of its own. And a replica that is to be
 * forgotten, whose promises were lost, or that was removed and comes back, is another server from then on: it has a new incarnation and a
 * new log, and in all other groups this process stays who it is.
 */
export class GroupStorage implements Storage {
  readonly #shared: SharedStorage;
  readonly #group: GroupId;
  readonly #random: Random;

  constructor(shared: SharedStorage, group: GroupId, random: Random) {
    this.#shared = shared;
    this.#group = group;
    this.#random = random;
  }

  async open(request: StorageOpenRequest): Promise<StorageInstance> {
    const instance = await this.#shared.open();
    const { storage } = instance;
    try {
      const known = await this.#recordIn(instance.registry);
      if (storage.closeLog === undefined && instance.opened.has(known.log)) {
        // It opens each log once, so all groups have to begin with another instance.
        instance.fail(new StorageFailed(`the log of group ${this.#group} is to be opened again`));
        return await this.open(request);
      }
      const isForgotten = request.forget === (known.incarnation ?? storage.identity.incarnation);
      const before: LogRecord = { ...known, use: 'gone' };
      if (isForgotten) {
        const begun = await this.#begin(instance.registry, { clusterId: null, before });
        this.#shared.clear(instance);
        return await this.#openLog(instance, begun, { ...request, isNew: true });
      }
      return await this.#openLog(instance, known, request).catch(async (error: unknown) => {
        if (request.putAside !== true || !(error instanceof StorageRefused)) throw error;
        const { lostPromises } = error;
        if (lostPromises === null) throw error;
        // The cluster that it was part of is the only one that it may be let into.
        const { log, clusterId } = known;
        const life: NewLife = {
          clusterId,
          putAside: { log, why: lostPromises.what },
          before: { ...known, use: 'aside' },
        };
        const begun = await this.#begin(instance.registry, life);
        return this.#openLog(instance, begun, { ...request, isNew: true });
      });
    } catch (error) {
      if (error instanceof StorageFailed) instance.fail(error);
      throw error;
    }
  }

  /** Of one that never was here nothing is noted before it belongs to a cluster. */
  async #recordIn(registry: GroupRegistry): Promise<LogRecord> {
    const group = this.#group;
    const known = registry.find(group);
    if (known !== null) return known;
    if (registry.isTaken(group)) return this.#begin(registry, { clusterId: null });
    registry.reserve(group);
    return { group, log: group, use: 'live', incarnation: null, clusterId: null };
  }

  async #begin(registry: GroupRegistry, { before, ...life }: NewLife): Promise<LogRecord> {
    const group = this.#group;
    const incarnation = Buffer.from(this.#random.bytes(8)).toString('hex');
    const log = registry.freeName(group);
    const record: LogRecord = { group, log, use: 'live', incarnation, ...life };
    await registry.note(before === undefined ? [record] : [before, record]);
    return record;
  }

  async #openLog(
    instance: SharedInstance,
    record: LogRecord,
    { onSpace = () => {}, isNew }: Pick<StorageOpenRequest, 'onSpace'> & { readonly isNew?: true },
  ): Promise<StorageInstance> {
    const { storage } = instance;
    const snapshot = await storage.snapshots(record.log).latest();
    // Whoever belongs to no cluster has never voted; but one that a single node left here belongs to that of the storage.
    const isOutside = record.clusterId === null && storage.identity.clusterId === null;
    instance.opened.add(record.log);
    const log = await storage.openLog(record.log, { snapshot, isNew: isNew ?? isOutside });
    const isLeftHere = record.clusterId === null && !(isEmpty(log) && snapshot === null);
    const clusterId = isLeftHere ? storage.identity.clusterId : record.clusterId;
    this.#shared.hearOfSpace(onSpace);
    return new GroupInstance(instance, { ...record, clusterId }, log, {
      identityChanged: () => this.#shared.identityChanged(instance),
      left: () => this.#shared.leave(onSpace),
    });
  }
}

function isEmpty({ recovered: { lastIndex, floor, hardState, damage } }: LogStorage): boolean {
  return lastIndex === 0 && floor.index === 0 && hardState.term === 0 && damage === null;
}
