import type { TableSummary } from '../../../../src/definition/protocol/admin.ts';
import { unknownTable } from '../../../../src/definition/replica/admin/selection.ts';
import { type ExitCode, exitCode } from '../../../exit-code.ts';
import type { ClusterContext } from '../../cluster/cluster-command.ts';
import { CommandFailed, type Failure, failureOf, InvalidInput } from '../../cluster/failures.ts';
import type { ClusterRows } from '../cluster-rows.ts';
import { batchesIn, bytesOf, describeProgress } from './batches.ts';
import { ImportSummary } from './import-summary.ts';
import { BadLine, type InputRow, placeOf } from './input-rows.ts';
import type { InputText } from './input-text.ts';
import { RowCheck } from './row-check.ts';
import { ADVICE_ON_TYPES } from './row-survey.ts';

export interface RequestedImport {
  readonly table: string;
  readonly input: InputText;
  /** Whether to add even the rows that do not suit the table. */
  readonly force: boolean;
}

/** `kontiki rows import`: adds the rows of an input whose keys the table lacks. */
export async function importRows(
  cluster: ClusterRows,
  { table, input, force }: RequestedImport,
  context: ClusterContext,
): Promise<ExitCode> {
  const tables = await cluster.list();
  checkTable(table, tables);
  const summary = new ImportSummary(table, tables);
  const check = force ? null : await RowCheck.open(cluster, table);
  const unsent: InputRow[] = [];
  try {
    // One batch is sent at a time. So the first line of a key wins, and a stop leaves every earlier row imported.
    for await (const rows of batchesIn(input, context.signal)) {
      const unsuitable = await check?.firstUnsuitable(rows);
      unsent.push(...rows.slice(0, unsuitable?.position));
      await send(cluster, unsent, summary);
      if (unsuitable) {
        const { line } = rows[unsuitable.position] as InputRow;
        throw new BadLine(line, `${placeOf(input, line)}: ${unsuitable.problem}. ${ADVICE_ON_TYPES}`);
      }
      context.output.progress(() => `imported ${describeProgress(summary.taken, input)}`);
    }
  } catch (error) {
    return reportStop(error, { summary, input, line: unsent[0]?.line }, context);
  }
  context.output.result(summary.json, summary.taken === 0 ? [`${input.name} has no rows.`] : summary.lines);
  return summary.differing === 0 ? exitCode.ok : exitCode.refused;
}

export function checkTable(table: string, tables: readonly TableSummary[]): void {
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

/** Sends rows until the leader has taken them all, and removes those that it has taken from the list. */
async function send(cluster: ClusterRows, unsent: InputRow[], summary: ImportSummary): Promise<void> {
  while (unsent.length > 0) {
    const request = { action: 'import', table: summary.table, offset: summary.taken } as const;
    const batch = await cluster.import(request, bytesOf(unsent));
    summary.add(batch, unsent.splice(0, batch.added + batch.equal + batch.differing));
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
  const message = isRefused ? `${placeOf(input, line)}: ${details.message}` : details.message;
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
