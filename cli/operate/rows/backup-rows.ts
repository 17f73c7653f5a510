import { ChunkReader } from '../../../src/common/chunk-reader.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { isOfItems } from '../../../src/common/items/items.ts';
import type { Selection, TableSummary } from '../../../src/definition/protocol/admin.ts';
import { rangeOf, unknownTable } from '../../../src/definition/replica/admin/selection.ts';
import { forEachRow, type OnRow } from '../../../src/definition/replica/admin/snapshot-rows.ts';
import { type Encoded, encodeRow } from '../../../src/definition/tables/row-writer.ts';
import { readSnapshotHead } from '../../../src/node/snapshots/snapshot-head.ts';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import {
  type VerifiedBackup,
  type VerifiedFile,
  withBackupGroups,
} from '../../../src/storage/offline/backup-file.ts';
import { messageOf } from '../../environment.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { formatBytes } from '../cluster/formats.ts';
import type { RowSink, RowSource } from './row-source.ts';

interface BackupOptions extends Pick<ClusterContext, 'output' | 'signal'> {
  readonly path: string;
  readonly group: string | undefined;
  /** The id of any group of a service stands for the whole service. */
  readonly clusterId: string | undefined;
}

/** Reads the rows in a backup, once its checksums are verified. A backup is a snapshot, and has no later log entries. */
export class BackupRows implements RowSource {
  readonly #options: BackupOptions;

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  async list(): Promise<readonly TableSummary[]> {
    const tables = new Map<string, TableSummary & { bytes: number }>();
    await this.#scan((table, key, row): undefined => {
      const summary = tables.get(table.name) ?? { ...table, bytes: 0 };
      summary.bytes += key.length + (encodeRow(row) as Encoded).length;
      tables.set(table.name, summary);
    });
    return [...tables.values()];
  }

  async read(selection: Selection, sink: RowSink): Promise<void> {
    const names = new Set<string>();
    let range: ReturnType<typeof rangeOf> | null = null;
    await this.#scan((table, key, row) => {
      names.add(table.name);
      if (table.name !== selection.table) return;
      if (range === null) sink.begin(table);
      range ??= rangeOf(selection, table.kind);
      if (key >= range.from && key < range.to)
        return sink.add(key, table.kind === 'cell' ? (row as unknown[])[0] : row);
    });
    if (range === null)
      throw unknownTable(selection.table, [...names], 'the backup, which leaves out empty tables,');
  }

  async #scan(onRow: OnRow): Promise<void> {
    const { path, signal } = this.#options;
    try {
      await withBackupGroups(nodeDisk(), path, signal, (file) =>
        forEachRow(this.#itemsOf(this.#groupIn(file)), onRow),
      );
    } catch (error) {
      if (error instanceof InvalidOptions) throw error;
      throw new InvalidInput(
        error instanceof RecoveryRefused ? error.message : `${path}: ${messageOf(error)}`,
      );
    }
  }

  #groupIn({ service, groups }: VerifiedFile): VerifiedBackup {
    const names = groups.map(({ header }) => header.group);
    const wanted = this.#options.group ?? (service === null ? names[0] : 'machine');
    const found = groups.find(({ header }) => header.group === wanted);
    if (found === undefined)
      throw new Error(`the backup has no group ${wanted}, only ${names.join(' and ')}`);
    const { clusterId } = this.#options;
    if (clusterId !== undefined && !groups.some(({ header }) => header.clusterId === clusterId))
      throw new Error(
        `expected cluster ${clusterId}, but the backup is of cluster ${found.header.clusterId}`,
      );
    return found;
  }

  async *#itemsOf({ header, content }: VerifiedBackup): AsyncGenerator<Uint8Array> {
    const reader = new ChunkReader(content());
    await readSnapshotHead(reader, header.size);
    const magic = await reader.take(4);
    if (magic === null || !isOfItems(magic))
      throw new Error('the snapshot was not written by a state machine from defineStateMachine');
    yield magic;
    let bytes = 0;
    for await (const chunk of reader.rest()) {
      bytes += chunk.length;
      this.#options.output.progress(() => `read ${formatBytes(bytes)} of ${formatBytes(header.size)}`);
      yield chunk;
    }
  }
}
