import type { WriteEffect } from '../../../../src/raft/effect.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import type { RecoveredLog } from '../../../../src/storage/contract.ts';

export interface LoggedConfiguration {
  readonly index: Index;
  readonly configuration: Configuration;
}

/**
 * The checker's own record of the configurations in one replica's log, in log order, and of the configuration
 * at the log's floor (compaction point).
 */
export class ConfigurationLog {
  #floor: Configuration | null;
  #entries: LoggedConfiguration[];
  /**
   * The membership configurations that the replica had logged but cannot use until its log is repaired,
   * because disk damage destroyed their entries or an earlier entry.
   */
  #missing: LoggedConfiguration[] = [];

  /**
   * Builds the record of a log's configurations from the log that a storage recovered.
   *
   * @param earlier - The record from before the storage was reopened. If the log is damaged, it supplies the
   *   configurations that lie beyond the first missing entry.
   */
  constructor({ floor, configurations, lastIndex, damage }: RecoveredLog, earlier?: ConfigurationLog) {
    this.#floor = floor.configuration;
    this.#entries = configurations.map(({ index, configuration }) => ({ index, configuration }));
    if (damage === null || earlier === undefined) return;
    // If the snapshot is lost, the compacted entries count as missing again. They include the entry of the
    // configuration that was in force at the old compaction point.
    const ofFloor = earlier.#floor === null ? [] : [logged(earlier.#floor)];
    const known = [...ofFloor, ...earlier.#entries, ...earlier.#missing];
    this.#missing = known.filter(({ index }) => index > lastIndex);
  }

  /**
   * Records that the entries that this log lost to disk damage have been restored from peers, up to and
   * including `through`, so that the configurations in that range count as part of the log again.
   */
  repaired(through: Index): void {
    this.#entries.push(...this.#missing.filter(({ index }) => index <= through));
    this.#missing = [];
  }

  /**
   * The configuration in force, whether or not it is committed (dissertation 4.1). Null before the first
   * configuration.
   */
  get last(): Configuration | null {
    return this.#entries.at(-1)?.configuration ?? this.#floor;
  }

  /** The complete record, for `npm run explore`. */
  get memory(): unknown {
    return [this.#floor, this.#entries, this.#missing];
  }

  /** Returns the configurations with an index greater than `from` and at most `through`. */
  between(from: Index, through: Index): LoggedConfiguration[] {
    return this.#entries.filter(({ index }) => index > from && index <= through);
  }

  /**
   * Updates the recorded configurations for one write to the log.
   *
   * @param floorReplaces - True if the write moves the floor (compaction point) to an entry that the log does
   *   not hold, which discards the entire log.
   */
  write({ floor, cutFrom, entries }: WriteEffect, floorReplaces: boolean): void {
    if (floor?.configuration) {
      this.#floor = floor.configuration;
      this.#entries = floorReplaces ? [] : this.#entries.filter(({ index }) => index > floor.index);
    }
    if (cutFrom !== undefined || entries.length > 0 || floorReplaces) this.#missing = [];
    if (cutFrom !== undefined) this.#entries = this.#entries.filter(({ index }) => index < cutFrom);
    for (const entry of entries) {
      if (entry.kind === 'configuration') {
        this.#entries.push({ index: entry.index, configuration: entry.configuration });
      }
    }
  }
}

/** Pairs a configuration with its log index, which is the first part of the configuration's id. */
function logged(configuration: Configuration): LoggedConfiguration {
  return { index: Number.parseInt(configuration.id, 10), configuration };
}
