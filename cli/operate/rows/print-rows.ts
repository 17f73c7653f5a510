import { InvalidOptions } from '../../../src/common/errors.ts';
import type { IndexSelection, KeyParts, Selection } from '../../../src/definition/protocol/admin.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { CommandFailed, InvalidInput } from '../cluster/failures.ts';
import { formatBytes } from '../cluster/formats.ts';
import type { RowSink, RowSource } from './row-source.ts';
import { type KeyedRow, rowTable } from './row-table.ts';
import { formatKey, formatValue } from './row-text.ts';

interface Printing extends Pick<ClusterContext, 'output' | 'signal'> {
  readonly env: CliEnvironment;
}

/** The command holds about this much text at a time. On a terminal, each batch has its own heading. */
const BATCH_CHARACTERS = 64 * 1024;

const PARTS_HINT = ' If the keys of the index have more parts, pass their first parts as --prefix.';

/** Prints the selected rows, or else the list of the tables. */
export async function printRows(
  source: RowSource,
  selection: Selection | IndexSelection | null,
  printing: Printing,
): Promise<void> {
  const { output } = printing;
  if (selection === null) {
    const tables = await source.list();
    const lines = tables.map(({ name, kind, rows, bytes }) => [
      name,
      kind,
      formatCount(rows),
      formatBytes(bytes),
    ]);
    return output.result({ tables }, table([['NAME', 'KIND', 'ROWS', 'SIZE'], ...lines]));
  }
  const { table: own, key, prefix } = selection;
  const name = 'index' in selection ? `the index ${own}.${selection.index}` : own;
  const printer = new RowPrinter(printing, prefix === undefined || 'index' in selection);
  try {
    await source.read(selection, printer);
    await printer.flush();
  } catch (error) {
    if (printer.count > 0)
      output.note(`The output is incomplete: it ends after ${formatCounted(printer.count, 'row')}.`);
    throw await withImportHint(error, selection, source);
  }
  if (printer.count > 0) return;
  if (key !== undefined) throw noSuchRow(name, key, 'index' in selection ? PARTS_HINT : '');
  if (prefix === undefined) output.note(`${name} has no rows.`);
  else output.note(`No key begins with the whole parts ${formatValue(prefix)}.${quotingHint(prefix)}`);
}

/** `kontiki rows import users` asks for a row of the table `import`. */
async function withImportHint(error: unknown, { table }: Selection, source: RowSource): Promise<unknown> {
  if (table !== 'import' || !(error instanceof InvalidOptions)) return error;
  if ((await source.list()).some(({ name }) => name === table)) return error;
  return new InvalidInput('import: expected a table, and then a file or - for standard input');
}

export function noSuchRow(table: string, key: KeyParts, hint = ''): CommandFailed {
  const message = `${table} has no row with the key ${formatKey(key)}.${quotingHint(key)}${hint}`;
  return new CommandFailed('KONTIKI_COMMAND_FAILED', message, { reason: 'not-found' });
}

export function quotingHint([first, ...others]: KeyParts): string {
  return typeof first === 'number' && others.length === 0 ? ` If it is text, write '"${first}"'.` : '';
}

/** Prints rows in batches, and waits for a slow reader of the output. */
class RowPrinter implements RowSink {
  /** The number of rows that were printed. */
  count = 0;
  readonly #printing: Printing;
  readonly #isWhole: boolean;
  #isTable = false;
  #total = '';
  #rows: KeyedRow[] = [];
  #json = '';

  constructor(printing: Printing, isWhole: boolean) {
    this.#printing = printing;
    this.#isWhole = isWhole;
  }

  begin({ kind, rows }: Parameters<RowSink['begin']>[0]): void {
    const { env, output } = this.#printing;
    this.#isTable = kind === 'table' && env.isOutputTerminal && !output.isJson;
    this.#total = this.#isWhole && rows !== undefined ? ` of ${formatCount(rows)}` : '';
  }

  add(key: string, row: unknown): Promise<void> | undefined {
    this.#rows.push([key, row]);
    this.#json += `${formatValue(row)}\n`;
    // The first row waits for a second, which decides whether a table shortens its values.
    if (this.#json.length < BATCH_CHARACTERS || this.#hasOneRow) return;
    this.#printing.output.progress(() => `printed ${formatCount(this.count)}${this.#total} rows`);
    return this.flush();
  }

  async flush(): Promise<void> {
    const { env, output, signal } = this.#printing;
    if (this.#rows.length === 0) return;
    if (env.isOutputTerminal) output.clearProgress();
    env.print(this.#isTable ? `${rowTable(this.#rows, this.#hasOneRow).join('\n')}\n` : this.#json);
    this.count += this.#rows.length;
    this.#rows = [];
    this.#json = '';
    await env.drained?.(signal);
  }

  get #hasOneRow(): boolean {
    return this.count + this.#rows.length === 1;
  }
}
