import type { GroupId } from '../../../raft/identity.ts';
import type { Configuration } from '../../../raft/membership/configuration.ts';
import type { OpenLogOptions } from '../../contract.ts';
import type { LostPromises, StorageRefused } from '../../errors.ts';
import type { FileStorageSettings } from '../file-storage-settings.ts';
import type { GroupLog } from '../log/group-log.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { findSnapshot } from '../own-files.ts';
import { asRefusal, damagedLogError, lostIdentityError } from '../refusals.ts';
import type { SnapshotFiles } from '../snapshots/snapshot-files.ts';
import { classifyLog, type LogClassification } from './classify-log.ts';
import { describeVerdict } from './describe-verdict.ts';
import { groupsIn, type RecordSources, readRecords } from './group-records.ts';
import { openGroupLog, unreadableAmong } from './open-log.ts';
import { type OpenedShard, shardNumberOf } from './open-shard.ts';
import { hardStateOf, type Records, type RefusedVerdict, recover, type Verdict } from './recover.ts';
import { latestReadableConfiguration } from './recovered-log.ts';

/** The logs that a storage found on disk. Decides whether the storage and each log can be opened, and how. */
export class FoundLogs {
  readonly #settings: FileStorageSettings;
  readonly #files: RecordSources;
  readonly #shards: readonly OpenedShard[];
  /** False if both hard-state files are missing. */
  readonly #hasHardState: boolean;
  readonly #snapshotsOf: (group: GroupId) => SnapshotFiles;
  /** For each log that was opened without its term and vote, how they were lost. */
  readonly lostHardStates = new Map<GroupId, string>();

  constructor(
    settings: FileStorageSettings,
    found: {
      readonly files: RecordSources;
      readonly shards: readonly OpenedShard[];
      readonly hasHardState: boolean;
    },
    snapshotsOf: (group: GroupId) => SnapshotFiles,
  ) {
    this.#settings = settings;
    this.#files = found.files;
    this.#shards = found.shards;
    this.#hasHardState = found.hasHardState;
    this.#snapshotsOf = snapshotsOf;
  }

  get groups(): GroupId[] {
    return groupsIn(this.#files, this.#shards);
  }

  shardOf(group: GroupId): OpenedShard {
    const shard = this.#shards[shardNumberOf(group, this.#settings.shards)];
    if (shard === undefined)
      throw new Error(`the storage shard that should hold the log of group ${group} is not open`);
    return shard;
  }

  /**
   * Opens a log for the first time since the storage was opened.
   *
   * @throws StorageRefused, StorageFailed
   */
  async open(group: GroupId, options: OpenLogOptions): Promise<GroupLog> {
    const isShared = this.#settings.isShared === true;
    const { shard, found } = this.shardOf(group);
    const classification = await this.#classifyForOpen(group, options).catch((error: unknown) => {
      throw asRefusal(this.#settings.directory, error);
    });
    const { verdict, dead } = classification;
    if (isRefused(verdict))
      throw this.#refusal(group, verdict, await this.#lostPromises(isShared ? [group] : this.groups));
    let log: GroupLog;
    try {
      log = await openGroupLog({ shard, found, group, label: this.#labelOf(group) }, verdict, classification);
    } catch (error) {
      if (shard.host.failure !== null) throw error;
      // A block with a configuration entry may have been damaged since the scan. A shared storage is not
      // scanned again for the sake of one log, so this log is classified again without that block.
      const suspects = found.intactOf(group).filter(({ header }) => header.hasConfiguration);
      const damaged = await unreadableAmong(shard, suspects);
      if (damaged.size === 0) throw error;
      found.markDamaged(group, damaged);
      return this.open(group, options);
    }
    if (verdict.kind === 'clean') {
      // Opening a log normally writes a marker block (the open record) at once. A storage shared by many
      // groups defers it until the log's first write, so that opening hundreds of logs does not cost one sync
      // each.
      if (!isShared) await shard.submitFill(() => shard.writeOpenRecords([log]));
      if (dead !== null) shard.compactor.compact(group, dead);
    }
    found.release(group);
    return log;
  }

  /**
   * Refuses a directory that has data but no identity file. A new storage writes its identity before any
   * data, so the file must have been lost, or the data is another program's. A new storage would overwrite it.
   *
   * @param names - The listing of the directory.
   */
  async refuseUnlessEmpty(names: readonly string[]): Promise<void> {
    const { disk, directory, hardStates, marks } = this.#files;
    const isEmpty = this.#shards.every(({ found }) => found.isEmpty);
    if (!isEmpty || !hardStates.isEmpty)
      throw lostIdentityError(directory, 'the identity file is missing, but there is a log');
    const file = marks.wasBlank ? await findSnapshot(disk, directory, names) : 'mark';
    if (file !== null)
      throw lostIdentityError(directory, `the identity file is missing, but the file ${file} holds data`);
  }

  async refuseDamage(): Promise<void> {
    const isShared = this.#settings.isShared === true;
    for (const group of this.groups) {
      const classified = await this.#classify(group).catch((error: unknown) => {
        // An unreadable floor file refuses only its own log. The exception is a shard with unreadable data,
        // which may be quarantined only once every log's loss is known.
        if (!isShared || this.shardOf(group).found.unreadable !== null) throw error;
        return null;
      });
      if (classified === null) continue;
      const { verdict } = classified;
      if (verdict.kind === 'tail-lost') this.shardOf(group).lostNumbers.set(group, verdict.lost.to);
      // Refuse the whole storage if a group has lost its vote or compaction point. In a storage shared by
      // several groups, the others keep working, and only opening that group's log is refused.
      if (isRefused(verdict) && !(isShared && this.#hasHardState))
        throw this.#refusal(group, verdict, await this.#lostPromises(this.groups));
    }
    if (this.#settings.logOnly === true) return;
    // A replica can vote without ever storing an entry. Its hard state is then the only record of its group,
    // so the loop above has not seen the loss. Only a refusal of the whole storage leads to its quarantine.
    const isOnlyVoteLost = !isShared && this.groups.length === 0 && this.#files.hardStates.hasDamagedSlot;
    if (this.#hasHardState && !isOnlyVoteLost) return;
    const what = this.#hasHardState ? bothCopiesDamaged : bothFilesMissing;
    throw damagedLogError(this.#settings.directory, what, { configurations: [] });
  }

  async #lostPromises(groups: readonly GroupId[]): Promise<Omit<LostPromises, 'what'>> {
    const configurations: (Configuration | null)[] = [];
    for (const group of groups) {
      const { shard, found } = this.shardOf(group);
      const classified = await this.#classify(group);
      const snapshot = await this.#snapshotsOf(group).latest();
      configurations.push(
        await latestReadableConfiguration(classified, snapshot, found.intactOf(group), shard),
      );
    }
    return { configurations };
  }

  async #classify(
    group: GroupId,
    { isNew = false }: Pick<OpenLogOptions, 'isNew'> = {},
  ): Promise<{ verdict: Verdict; records: Records; floor: FloorRecord | null }> {
    const { records: found, floor } = await readRecords(group, this.#files, this.shardOf(group).found);
    const records: Records = isNew ? { ...found, hardState: { kind: 'none' } } : found;
    const verdict = recover(records);
    if (this.#settings.logOnly !== true || verdict.kind !== 'hard-state-lost')
      return { verdict, records, floor };
    this.lostHardStates.set(group, `${this.#labelOf(group)}: ${describeVerdict(verdict)}`);
    const assumed = { ...records, hardState: hardStateOf(records) };
    return { verdict: recover(assumed), records: assumed, floor };
  }

  /**
   * Determines whether a group's log is intact or damaged, and where it starts.
   *
   * @returns that classification, plus `dead`: the log index and block number below which snapshots and
   *   blocks can be deleted, or null if there is no compaction point.
   */
  async #classifyForOpen(
    group: GroupId,
    { snapshot, ...options }: OpenLogOptions,
  ): Promise<LogClassification & { readonly dead: Pick<FloorRecord, 'index' | 'lowestNumber'> | null }> {
    const { verdict, records, floor } = await this.#classify(group, options);
    const { found } = this.shardOf(group);
    const classification = await classifyLog({
      verdict,
      records,
      floor,
      liveOf: (numbers) => found.liveOf(group, numbers),
      snapshot,
      latest: () => this.#snapshotsOf(group).latest(),
      damagedAhead: () => this.#snapshotsOf(group).damagedAhead,
    });
    if (floor === null) return { ...classification, dead: null };
    const index = Math.min(floor.index, classification.floor?.index ?? 0);
    return { ...classification, dead: { index, lowestNumber: floor.lowestNumber } };
  }

  #refusal(group: GroupId, verdict: RefusedVerdict, lost: Omit<LostPromises, 'what'>): StorageRefused {
    const what = this.#hasHardState ? describeVerdict(verdict) : bothFilesMissing;
    return damagedLogError(this.#settings.directory, `${this.#labelOf(group)}: ${what}`, lost);
  }

  #labelOf(group: GroupId): string {
    return `shard ${shardNumberOf(group, this.#settings.shards)}, group ${group}`;
  }
}

const bothCopiesDamaged = 'term and vote are lost: both copies of the hard state are damaged';
const bothFilesMissing = 'both hard-state files are missing, so it is not known how this replica voted';

function isRefused(verdict: Verdict): verdict is RefusedVerdict {
  return verdict.kind === 'hard-state-lost' || verdict.kind === 'floor-lost';
}
