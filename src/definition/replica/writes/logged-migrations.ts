// The writes of a migration travel in the content records before its activation (storage/library-format.ts). They are
// encoded in groups (row-writes.ts), and a group that is too large for one record takes several:
//
//     1 if the part ends its group and otherwise 0, then the bytes of the part
import type { MigrationProgress, TriedRows } from '../../../common/admin/migration-progress.ts';
import type { Migration } from '../../../node/base/state-machine.ts';
import type { ContentPart } from '../../../storage/library-format.ts';
import type { Store } from '../../tables/store.ts';
import type { Handlers } from '../handlers/handlers.ts';
import { pendingWithDelay, type SetDate } from '../handlers/migration-meta.ts';
import type { DatedTimers } from './dated-timers.ts';
import { MigrationRecorder } from './migration-recorder.ts';
import { applyWrites } from './row-writes.ts';

export const PARTS_TABLE = '#parts';

type PartRow = readonly [position: number, bytes: Uint8Array];

/** Runs a migration once, as the leader's trial, and applies its writes on every replica at the activation. */
export class LoggedMigrations {
  /** Returns the memory that the writes of a trial may take. */
  bytesMax = (): number => Number.POSITIVE_INFINITY;
  /** Whether the node has this timer pending with a delay. */
  hasDelay = (_timer: string): boolean => false;
  /** The counts of the latest trial that has succeeded. */
  triedRows: TriedRows = { rowsRead: 0, rowsWritten: 0 };
  readonly #handlers: Handlers;
  readonly #dates: DatedTimers;
  /** The parts are state, because a snapshot can hold those that no activation has followed yet. */
  readonly #parts: Store;
  #records: readonly Uint8Array[] = [];
  /** Present during a trial. */
  #recorder: MigrationRecorder | null = null;
  #isApplying = false;

  constructor(handlers: Handlers, dates: DatedTimers) {
    this.#handlers = handlers;
    this.#dates = dates;
    this.#parts = handlers.database.add(PARTS_TABLE, { key: ([position]: PartRow) => position, indexes: {} });
  }

  get partsBytes(): number {
    return this.#parts.memoryBytes;
  }

  get progress(): MigrationProgress | null {
    const recorder = this.#recorder;
    if (recorder !== null)
      return { phase: 'trial', bytes: recorder.recordedBytes, ...this.#rowsOf(recorder) };
    const bytes = this.partsBytes;
    return bytes === 0 ? null : { phase: this.#isApplying ? 'activation' : 'replication', bytes };
  }

  /**
   * A migration that writes nothing has no records. It does
   * need an empty one if a deposed leader has left parts, because they would otherwise be applied.
   */
  async record(migration: Migration): Promise<void> {
    const { database } = this.#handlers;
    const recorder = new MigrationRecorder(this.bytesMax() - this.partsBytes, database.shared.kept);
    let records: readonly Uint8Array[] = [];
    database.shared.journal = recorder;
    database.shared.rowsRead = 0;
    this.#recorder = recorder;
    const work = async (): Promise<void> => {
      await this.#handlers.migrate(migration, this.#setDate);
      records = await recorder.finish(database, this.#parts.size > 0);
    };
    try {
      await database.migrate(work, { isTrial: true });
    } finally {
      database.shared.journal = null;
      this.#recorder = null;
    }
    this.#records = records;
    this.triedRows = this.#rowsOf(recorder);
  }

  takeRecords(): readonly Uint8Array[] {
    const records = this.#records;
    this.#records = [];
    return records;
  }

  store({ isFirst, bytes }: ContentPart): void {
    if (isFirst) this.#parts.clear(null);
    this.#parts.put([this.#parts.size, Buffer.from(bytes)], null);
  }

  /** An activation that passes several versions calls this for each, and the first call applies all writes. */
  async apply(): Promise<void> {
    const { database } = this.#handlers;
    const group: Uint8Array[] = [];
    this.#isApplying = true;
    for (let position = 0; this.#parts.size > 0; position += 1) {
      const [, bytes] = this.#parts.get(position) as PartRow;
      this.#parts.delete(position, null);
      group.push(bytes.subarray(1));
      if (bytes[0] === 1) await applyWrites(database, Buffer.concat(group.splice(0)));
      await database.pause();
    }
    this.#isApplying = false;
  }

  #rowsOf({ rowsWritten }: MigrationRecorder): TriedRows {
    return { rowsRead: this.#handlers.database.shared.rowsRead, rowsWritten };
  }

  /** The timer would otherwise be pending twice. The leader holds all timers during a trial, so no delay can appear later. */
  readonly #setDate: SetDate = (name, dateMs) => {
    if (this.hasDelay(name)) throw pendingWithDelay(name);
    this.#dates.set(name, dateMs);
  };
}
