// Shows what the step that has broken an invariant did to a definition's tables. It compares them with a copy from before the
// step, which works for replayed commands, replicated writes, timers and migrations alike.
import { looksLikeCell } from '../../../src/definition/replica/admin/selection.ts';
import { decodeRow } from '../../../src/definition/tables/row-reader.ts';
import { PREFIX_END } from '../../../src/definition/tables/sort-key.ts';
import { Tree } from '../../../src/definition/tables/tree.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import { printBriefly } from '../search/print.ts';
import { type Fault, FaultFound } from './fault.ts';
import { internalsOf, type UntypedStateMachine } from './instance/untyped-machine.ts';

const ROWS_SHOWN = 10;

/** Returns a line for each row that has changed since `watchRows`. */
export type WrittenRows = () => string[];

export const NO_ROWS: WrittenRows = () => [];

/** Copies the tables, in a time that does not depend on the number of rows. A hand-written state machine has none. */
export function watchRows(machine: UntypedStateMachine): WrittenRows {
  const database = internalsOf(machine)?.database;
  if (database === undefined) return NO_ROWS;
  const copies = new Map(database.filled().map((store) => [store, store.content.rows.clone()]));
  return () => {
    const changes = [...new Set([...copies.keys(), ...database.filled()])]
      .filter(({ isInternal }) => !isInternal)
      .flatMap((store) => changesOf(store.name, copies.get(store) ?? new Tree(), store.content.rows));
    const more = changes.length - ROWS_SHOWN;
    return [
      ...changes.slice(0, ROWS_SHOWN).map(describeChange),
      ...(more > 0 ? [`and ${formatCount(more)} more`] : []),
    ];
  };
}

/** Returns the error for a broken invariant, with the rows that `step` has written. */
export function brokenInvariant(message: string, step: string, rows: readonly string[]): FaultFound {
  return new FaultFound({ kind: 'invariant', message, ...(rows.length > 0 && { written: { step, rows } }) });
}

/** Returns the paragraph of a failure's message that shows the rows, or no lines. */
export function describeWritten({ written }: Fault): string[] {
  return written === undefined
    ? []
    : [`These rows were written by ${written.step}:`, ...written.rows.map((row) => `  ${row}`)];
}

/** A side is undefined if the key has no row there. */
interface Change {
  readonly table: string;
  readonly key: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

function changesOf(table: string, before: Tree, after: Tree): Change[] {
  const keys = [before, after].flatMap((rows) => Array.from(rows.entries('', PREFIX_END), ([key]) => key));
  return [...new Set(keys)]
    .sort()
    .map((key) => ({ table, key, before: before.get(key), after: after.get(key) }))
    .filter((change) => change.before !== change.after);
}

function describeChange({ table, key, before, after }: Change): string {
  const show = (encoded: string): string => {
    const row = decodeRow(encoded);
    return printBriefly(looksLikeCell(key, row) ? row[0] : row);
  };
  return `${table}: ${after === undefined ? 'deleted' : show(after)}${before === undefined ? '' : `, was ${show(before)}`}`;
}
