// The writes of a migration travel in the content records before its activation (storage/library-format.ts). They are
// encoded in groups (row-writes.ts), and a group that is too large for one record takes several:
//
//     1 if the part ends its group and otherwise 0, then the bytes of the part
import type { Migration } from '../../node/base/state-machine.ts';
import { CONTENT_PART_BYTES, type ContentPart, encodeContentRecord } from '../../storage/library-format.ts';
import type { Handlers } from '../handlers.ts';
import type { Store, Write } from '../tables/store.ts';
import { applyWrites, encodeWrites } from './row-writes.ts';

export const PARTS_TABLE = '#parts';

type PartRow = readonly [position: number, bytes: Uint8Array];

/** Runs a migration once, as the leader's trial, and applies its writes on every replica at the activation. */
export class LoggedMigrations {
  readonly #handlers: Handlers;
  /** The parts are state, because a snapshot can fall between them and their activation. */
  readonly #parts: Store;
  #records: readonly Uint8Array[] = [];

  constructor(handlers: Handlers) {
    this.#handlers = handlers;
    this.#parts = handlers.database.add(PARTS_TABLE, { key: ([position]: PartRow) => position, indexes: {} });
  }

  /**
   * A migration that writes nothing has no records, so the earlier releases can read the log until the activation. It does
   * need an empty one if a deposed leader has left parts, because they would otherwise be applied.
   */
  async record(migration: Migration): Promise<void> {
    const { database } = this.#handlers;
    const recorder = new Recorder();
    database.shared.journal = recorder;
    const work = async (): Promise<void> => {
      await this.#handlers.migrate(migration);
      if (recorder.hasWrites || this.#parts.size > 0) recorder.endGroup();
    };
    try {
      await database.migrate(work, { isTrial: true });
    } finally {
      database.shared.journal = null;
    }
    this.#records = recorder.records;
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
    for (let position = 0; this.#parts.size > 0; position += 1) {
      const [, bytes] = this.#parts.get(position) as PartRow;
      this.#parts.delete(position, null);
      group.push(bytes.subarray(1));
      if (bytes[0] === 1) await applyWrites(database, Buffer.concat(group.splice(0)));
      await database.pause();
    }
  }
}

/** Encodes the writes while the migration makes them, so that the work shares its slices. */
class Recorder {
  readonly records: Uint8Array[] = [];
  readonly #group: Write[] = [];
  #bytes = 0;

  get hasWrites(): boolean {
    return this.#group.length > 0;
  }

  push(write: Write): void {
    this.#group.push(write);
    this.#bytes += write.key.length + (write.row?.length ?? 0);
    if (this.#bytes >= CONTENT_PART_BYTES / 2) this.endGroup();
  }

  endGroup(): void {
    const group = encodeWrites(this.#group.splice(0));
    this.#bytes = 0;
    for (let at = 0; at === 0 || at < group.length; at += CONTENT_PART_BYTES) {
      const end = at + CONTENT_PART_BYTES;
      const bytes = Buffer.concat([Uint8Array.of(Number(end >= group.length)), group.subarray(at, end)]);
      this.records.push(encodeContentRecord({ isFirst: this.records.length === 0, bytes }));
    }
  }
}
