// Finds the writes that a definition's entries make, without the application's code and without keeping any row.
import { ChunkReader } from '../../../common/chunk-reader.ts';
import { untrustedMsgpackCodec } from '../../../common/codec/command-codec.ts';
import { InvalidOptions } from '../../../common/errors.ts';
import { isOfItems } from '../../../common/items/items.ts';
import { parseSessionRecord } from '../../../common/sessions/session-record.ts';
import {
  type Change,
  changesOf,
  isWritesEntry,
  rowWritesOf,
  WRITES_MANIFEST,
} from '../../../definition/protocol/writes-entry.ts';
import {
  forEachInternalRow,
  forEachRow,
  type OnRow,
} from '../../../definition/replica/admin/snapshot-rows.ts';
import { PARTS_TABLE } from '../../../definition/replica/writes/logged-migrations.ts';
import { writesIn } from '../../../definition/replica/writes/row-writes.ts';
import type { Encoded } from '../../../definition/tables/row-writer.ts';
import { SessionTable } from '../../../node/sessions/session-table.ts';
import { readSnapshotHead, type SnapshotHead } from '../../../node/snapshots/snapshot-head.ts';
import { runAtOnce } from '../../../platform/steps.ts';
import type { Entry, Index, SessionEntry } from '../../../raft/log/entry.ts';
import { isLibraryRecord, parseActivation, parseContentRecord } from '../../../storage/library-format.ts';
import type { VerifiedBackup } from '../../../storage/offline/backup-file.ts';

/** `key` is empty for `clear`, and `row` is empty for `delete`. */
export interface RowWrite {
  readonly table: string;
  readonly key: string;
  readonly row: Encoded;
}

/** What an entry has done on every replica. */
export interface Effect {
  readonly index: Index;
  /** See `entryName`. */
  readonly name: string;
  /** They include those of the internal tables. */
  readonly writes: readonly RowWrite[];
  readonly changes: readonly Change[];
}

/** The name of an activation that applies the writes of a migration. */
export const MIGRATION = '#migration';
export const isInternal = (table: string): boolean => table.startsWith('#');

const codec = untrustedMsgpackCodec<unknown>();
/** A session needs no result to know that a command has run. */
const NO_RESULT = { bytes: null, isRefusal: false };

/** Passes on the rows of a backup's snapshot, without those of the internal tables. @throws InvalidOptions for another state machine. */
export async function forEachBackedUpRow(backup: VerifiedBackup, onRow: OnRow): Promise<void> {
  const { head, items } = await openSnapshot(backup);
  // No row precedes a cluster's first activation, which also chooses its mode.
  if (head.versions !== undefined) await forEachRow(items, onRow);
}

async function openSnapshot({ header, content }: VerifiedBackup): Promise<{
  readonly head: SnapshotHead;
  readonly items: AsyncIterable<Uint8Array>;
}> {
  const reader = new ChunkReader(content());
  const head = await readSnapshotHead(reader, header.size);
  const magic = await reader.take(4);
  if (magic === null || !isOfItems(magic)) throw notOfDefinition();
  async function* items(): AsyncGenerator<Uint8Array> {
    yield magic as Buffer;
    yield* reader.rest();
  }
  return { head, items: items() };
}

/**
 * Follows the entries after a backup as a replica does. A command in a session counts only if the session table lets it run (dissertation 6.3),
 * and the writes of a migration only at their activation.
 */
export class RowReplay {
  readonly #sessions: SessionTable;
  #parts: Uint8Array[];
  /** Null before the first activation. */
  #version: number | null;

  /** @throws InvalidOptions unless the backup is of a definition with `replicate: 'writes'`. */
  static async after(backup: VerifiedBackup): Promise<RowReplay> {
    const { head, items } = await openSnapshot(backup);
    const parts: Uint8Array[] = [];
    if (head.versions !== undefined)
      await forEachInternalRow(items, ({ name }, _key, row): undefined => {
        if (name === PARTS_TABLE) parts.push((row as [number, Uint8Array])[1]);
      });
    return new RowReplay(head, parts);
  }

  private constructor(head: SnapshotHead, parts: Uint8Array[]) {
    this.#sessions = runAtOnce(SessionTable.restored(head, { expired: 0, evicted: 0, repeated: 0 }));
    this.#parts = parts;
    this.#version = head.versions?.stateMachine ?? null;
  }

  /** Returns null for an entry that has run no handler and no migration. */
  apply(entry: Entry): Effect | null {
    if (entry.kind === 'command') return this.#command(entry.index, entry.payload);
    if (entry.kind !== 'session') return null;
    if (isLibraryRecord(entry)) return this.#record(entry);
    const verdict = this.#sessions.apply(entry.index, parseSessionRecord(entry.payload));
    if (verdict.kind !== 'execute') return null;
    verdict.keep(NO_RESULT);
    return this.#command(entry.index, verdict.command);
  }

  #command(index: Index, command: Uint8Array): Effect | null {
    if (this.#version === null) throw notOfDefinition();
    const entry = codec.decode(command);
    if (!isWritesEntry(entry)) return null;
    const writes = [...writesIn(rowWritesOf(entry))];
    if (writes.some(({ table }) => table === PARTS_TABLE)) this.#parts = [];
    return { index, name: entry[1], writes, changes: changesOf(entry) };
  }

  #record({ index, payload }: SessionEntry): Effect | null {
    const part = parseContentRecord(payload);
    if (part?.isFirst) this.#parts = [];
    if (part !== null) this.#parts.push(part.bytes);
    const activation = parseActivation(payload);
    if (activation === null) return null;
    const before = this.#version;
    if (before !== null && activation.stateMachine <= before) return null;
    if (activation.manifest === undefined) throw notOfDefinition();
    if (activation.manifest !== WRITES_MANIFEST)
      throw new InvalidOptions([
        "this needs `replicate: 'writes'`, which was not active (docs/reference/definitions.md)",
      ]);
    this.#version = activation.stateMachine;
    return before === null ? null : { index, name: MIGRATION, writes: this.#takeParts(), changes: [] };
  }

  /** See logged-migrations.ts. */
  #takeParts(): RowWrite[] {
    const group: Uint8Array[] = [];
    return this.#parts.splice(0).flatMap((bytes) => {
      group.push(bytes.subarray(1));
      return bytes[0] === 1 ? [...writesIn(Buffer.concat(group.splice(0)))] : [];
    });
  }
}

const notOfDefinition = (): InvalidOptions =>
  new InvalidOptions(['the snapshot was not written by a state machine from defineStateMachine']);
