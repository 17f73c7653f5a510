import { InvalidOptions } from '../../../src/common/errors.ts';
import type { Selection, TableSummary } from '../../../src/definition/protocol/admin.ts';
import { rangeOf, unknownTable } from '../../../src/definition/replica/admin/selection.ts';
import { type Encoded, encodeRow } from '../../../src/definition/tables/row-writer.ts';
import { forEachPastRow, type OnPastRow } from '../../../src/service/archive/rows/past-rows.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import type { BackupSource, VerifiedBackup, VerifiedFile } from '../../../src/storage/offline/backup-file.ts';
import { messageOf } from '../../environment.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { formatBytes } from '../cluster/formats.ts';
import type { RowSink, RowSource } from './row-source.ts';

interface BackupOptions extends Pick<ClusterContext, 'output' | 'signal'> {
  readonly path: string;
  readonly source: BackupSource;
  readonly group: string | undefined;
  /** The id of any group of a service stands for the whole service. */
  readonly clusterId: string | undefined;
}

/** Reads the rows in a backup or in a moment of an archive, once its checksums are verified. */
export class BackupRows implements RowSource {
  readonly #options: BackupOptions;

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  async list(): Promise<readonly TableSummary[]> {
    const tables = new Map<string, TableSummary>();
    await this.#scan(
      () => true,
      ({ name, kind }, key, row): undefined => {
        const { rows = 0, bytes = 0 } = tables.get(name) ?? {};
        const added = key.length + (encodeRow(row) as Encoded).length;
        tables.set(name, { name, kind: rows === 0 ? kind : 'table', rows: rows + 1, bytes: bytes + added });
      },
    );
    return [...tables.values()];
  }

  async read(selection: Selection, sink: RowSink): Promise<void> {
    const { from, to } = rangeOf(selection, 'table');
    const isSelected = (table: string, key: string): boolean =>
      table === selection.table && key >= from && key < to;
    const names = new Set<string>();
    let hasBegun = false;
    const written = await this.#scan(isSelected, (table, key, row) => {
      names.add(table.name);
      if (table.name !== selection.table) return;
      // This refuses a key for a cell.
      if (!hasBegun) rangeOf(selection, table.kind);
      if (!hasBegun) sink.begin(table);
      hasBegun = true;
      if (isSelected(table.name, key))
        return sink.add(key, table.kind === 'cell' ? (row as unknown[])[0] : row);
    });
    if (!hasBegun && !written.includes(selection.table))
      throw unknownTable(
        selection.table,
        [...names, ...written],
        'the backup, which leaves out empty tables,',
      );
  }

  async #scan(
    isWanted: (table: string, key: string) => boolean,
    onRow: OnPastRow,
  ): Promise<readonly string[]> {
    const { path, source } = this.#options;
    try {
      return await source((file) => forEachPastRow(this.#withProgress(this.#groupIn(file)), isWanted, onRow));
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

  #withProgress(backup: VerifiedBackup): VerifiedBackup {
    const { output } = this.#options;
    async function* content(): AsyncGenerator<Uint8Array> {
      let bytes = 0;
      for await (const chunk of backup.content()) {
        bytes += chunk.length;
        output.progress(() => `read ${formatBytes(bytes)} of ${formatBytes(backup.header.size)}`);
        yield chunk;
      }
    }
    return { ...backup, content };
  }
}
