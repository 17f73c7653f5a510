import { IMPORT_ROWS_MAX, type TableSummary } from '../../../../src/definition/admin/protocol.ts';
import { unknownTable } from '../../../../src/definition/admin/selection.ts';
import { formatCount } from '../../../../src/tooling/quantities.ts';
import { type ExitCode, exitCode } from '../../../exit-code.ts';
import type { ClusterContext } from '../../cluster/cluster-command.ts';
import { CommandFailed, type Failure, failureOf, InvalidInput } from '../../cluster/failures.ts';
import type { ClusterRows } from '../cluster-rows.ts';
import { ImportSummary } from './import-summary.ts';
import { BadLine, type InputRow, placeOf, rowsIn } from './input-rows.ts';
import type { InputText } from './input-text.ts';

/** A batch ends once it has this size. With the largest row on top, it still fits into an admin call. */
const BATCH_BYTES = 256 * 1024;

/** `kontiki rows import`: adds the rows of an input whose keys the table lacks. */
export async function importRows(
  cluster: ClusterRows,
  { table, input }: { readonly table: string; readonly input: InputText },
  context: ClusterContext,
): Promise<ExitCode> {
  const tables = await cluster.list();
  checkTable(table, tables);
  const summary = new ImportSummary(table, tables);
  const sender = new BatchSender(cluster, summary, () =>
    context.output.progress(() => describeProgress(summary, input)),
  );
  try {
    await sender.sendAll(rowsIn(input, context.signal));
  } catch (error) {
    return reportStop(error, { summary, input, line: sender.firstUnsentLine }, context);
  }
  context.output.result(summary.json, summary.taken === 0 ? [`${input.name} has no rows.`] : summary.lines);
  return exitCode.ok;
}

function checkTable(table: string, tables: readonly TableSummary[]): void {
  const kind = tables.find(({ name }) => name === table)?.kind;
  if (kind === 'cell')
    throw new InvalidInput(`${table} is a cell, so set it with \`kontiki rows put ${table}\``);
  if (kind === undefined)
    throw unknownTable(
      table,
      tables.map(({ name }) => name),
      'the state machine',
    );
}

function describeProgress({ taken }: ImportSummary, { size, bytesRead }: InputText): string {
  const share = size ? `, ${Math.min(100, Math.floor((100 * bytesRead) / size))}% of the file` : '';
  return `imported ${formatCount(taken)} rows${share}`;
}

/** Sends one batch at a time. So the first line of a key wins, and a stop leaves every earlier row imported. */
class BatchSender {
  readonly #cluster: ClusterRows;
  readonly #summary: ImportSummary;
  readonly #onSent: () => void;
  readonly #rows: InputRow[] = [];
  #bytes = 0;

  constructor(cluster: ClusterRows, summary: ImportSummary, onSent: () => void) {
    this.#cluster = cluster;
    this.#summary = summary;
    this.#onSent = onSent;
  }

  /** The line of the first row that has been read, and that the leader is not known to have taken. */
  get firstUnsentLine(): number | undefined {
    return this.#rows[0]?.line;
  }

  async sendAll(rows: AsyncIterable<InputRow>): Promise<void> {
    try {
      for await (const row of rows) {
        this.#rows.push(row);
        this.#bytes += row.item.length;
        if (this.#rows.length === IMPORT_ROWS_MAX || this.#bytes >= BATCH_BYTES) await this.#flush();
      }
    } catch (error) {
      if (error instanceof BadLine) await this.#flush();
      throw error;
    }
    await this.#flush();
  }

  async #flush(): Promise<void> {
    const summary = this.#summary;
    while (this.#rows.length > 0) {
      const data = Buffer.from(this.#rows.map(({ item }) => item).join(''), 'latin1');
      const batch = await this.#cluster.import(
        { action: 'import', table: summary.table, offset: summary.taken },
        data,
      );
      summary.add(batch, this.#rows.splice(0, batch.added + batch.equal + batch.differing));
      this.#onSent();
    }
    this.#bytes = 0;
  }
}

interface Stop {
  readonly summary: ImportSummary;
  readonly input: InputText;
  readonly line: number | undefined;
}

/** Prints why and where an import has stopped, and what it has written. */
function reportStop(error: unknown, stop: Stop, { output, signal, connection }: ClusterContext): ExitCode {
  const { summary, input } = stop;
  const line = error instanceof BadLine ? error.line : stop.line;
  const failure = signal.aborted ? INTERRUPTED : failureOf(error, 'rows', connection.group);
  if (failure === null) throw error;
  const { exitCode: code, ...details } = failure;
  const isRefused = error instanceof CommandFailed && line !== undefined;
  const message = isRefused ? `${placeOf(input, line)}: ${withKeyHint(details.message)}` : details.message;
  const advice = adviceFor(failure, { ...stop, line });
  output.note(message, ...(summary.taken > 0 ? summary.lines : []), advice);
  output.record({ error: { ...details, message, advice }, line: line ?? null, ...summary.json }, []);
  return code === exitCode.badInput && summary.added > 0 ? exitCode.refused : code;
}

function adviceFor({ exitCode: code, advice }: Failure, { summary, line }: Stop): string {
  const needsFix = code === exitCode.badInput || code === exitCode.refused;
  const again = `To continue, ${needsFix ? 'remove the cause, and ' : ''}run the command again. It skips the rows that are there.`;
  if (line !== undefined && (code === exitCode.outcomeUnknown || code === exitCode.interrupted))
    return `Some rows from line ${line} on may have been added too. ${again}`;
  const outcome = summary.added === 0 ? 'Nothing was changed.' : again;
  return code === exitCode.unavailable && advice !== null ? `${advice} ${outcome}` : outcome;
}

const INTERRUPTED: Failure = {
  code: 'KONTIKI_INTERRUPTED',
  reason: null,
  message: 'Interrupted.',
  advice: null,
  exitCode: exitCode.interrupted,
};

function withKeyHint(message: string): string {
  if (!/^\w+\.key must be/.test(message)) return message;
  return `${message}. Check that this is one row with the fields of its key, and not an object around the rows`;
}
