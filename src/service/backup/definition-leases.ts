// Finds the leases of a definition in the data of a former cluster, without the application's code.
import { ChunkReader } from '../../common/chunk-reader.ts';
import { untrustedMsgpackCodec } from '../../common/codec/command-codec.ts';
import { parseSessionRecord } from '../../common/sessions/session-record.ts';
import { ENTRY_FORMAT, rowWritesOf, type WritesEntry } from '../../definition/protocol/writes-entry.ts';
import { forEachInternalRow } from '../../definition/replica/admin/snapshot-rows.ts';
import { LEASES_TABLE, type LeaseRow } from '../../definition/replica/leases/lease-table.ts';
import { TOKENS_TABLE } from '../../definition/replica/leases/tokens.ts';
import { writesIn } from '../../definition/replica/writes/row-writes.ts';
import { decodeRow } from '../../definition/tables/row-reader.ts';
import { readSnapshotHead } from '../../node/snapshots/snapshot-head.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { Entry } from '../../raft/log/entry.ts';
import { isLibraryRecord } from '../../storage/library-format.ts';
import {
  configurationOf,
  type InitialSnapshot,
  type InitialState,
} from '../../storage/offline/new-cluster.ts';
import type { FormerHolders } from './lease-wait.ts';

/** The first byte of a list of six items, in the default codec. */
const ENTRY_TAG = 0x96;
const codec = untrustedMsgpackCodec<WritesEntry>();

/** Returns null unless the group holds a definition with `replicate: 'writes'`. */
export async function definitionLeases({ snapshot, entries }: InitialState): Promise<FormerHolders | null> {
  const leases = new StoredLeases();
  // A snapshot of any other state machine fails at its first bytes. Damage fails the restore when it copies the snapshot.
  let isDefinition =
    snapshot !== null &&
    (await leases.load(snapshot).then(
      () => true,
      () => false,
    ));
  for await (const batch of entries({ clusterId: '', configuration: configurationOf([], null) }))
    for (const entry of batch) isDefinition = leases.apply(commandIn(entry)) || isDefinition;
  return isDefinition ? leases.holders() : null;
}

class StoredLeases {
  /** The time to live of each lease, by its sort key. */
  readonly #ttls = new Map<string, number>();
  #hasTokens = false;

  async load({ chunks, meta }: InitialSnapshot): Promise<void> {
    const reader = new ChunkReader(chunks());
    await readSnapshotHead(reader, meta.size);
    await forEachInternalRow(reader.rest(), ({ name }, key, row) => void this.#write(name, key, () => row));
  }

  /** Returns whether the command is an entry of a definition. */
  apply(command: Buffer | null): boolean {
    if (command?.[0] !== ENTRY_TAG || command[1] !== ENTRY_FORMAT) return false;
    if (!command.includes(LEASES_TABLE) && !command.includes(TOKENS_TABLE)) return true;
    try {
      for (const { table, key, row } of writesIn(rowWritesOf(codec.decode(command))))
        this.#write(table, key, row === '' ? null : () => decodeRow(row));
      return true;
    } catch {
      // The command of a hand-written state machine can begin with the same bytes.
      return false;
    }
  }

  holders(): FormerHolders {
    const ttlMaxMs = this.#ttls.values().reduce((longest, ttlMs) => Math.max(longest, ttlMs), 0);
    return { hasTokens: this.#hasTokens, ttlMaxMs, lockTtlMaxMs: ttlMaxMs };
  }

  /** @param row - Null for a deletion. */
  #write(table: string, key: string, row: (() => unknown) | null): void {
    this.#hasTokens ||= table === TOKENS_TABLE;
    if (table !== LEASES_TABLE) return;
    if (row === null) this.#ttls.delete(key);
    else this.#ttls.set(key, (row() as LeaseRow).ttlMs);
  }
}

function commandIn(entry: Entry): Buffer | null {
  if (entry.kind === 'command') return bufferOf(entry.payload);
  if (entry.kind !== 'session' || isLibraryRecord(entry)) return null;
  const record = parseSessionRecord(entry.payload);
  return record.kind === 'command' ? bufferOf(record.command) : null;
}
