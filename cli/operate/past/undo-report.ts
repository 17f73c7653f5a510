import { entryName } from '../../../src/definition/protocol/writes-entry.ts';
import { partsOf } from '../../../src/definition/replica/admin/selection.ts';
import { dateText } from '../../../src/service/archive/ranges.ts';
import type { PlannedRow, UndoPlan } from '../../../src/service/archive/rows/undo-plan.ts';
import type { SortedRows } from '../../../src/service/archive/rows/undo-rows.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { shortened } from '../../../src/tooling/table.ts';
import { describeSides, nameOfRow, sidesOf } from './row-changes.ts';

const EXAMPLES_MAX = 5;
const WIDTH_MAX = 160;

const kindOf = ({ before, after }: PlannedRow): 'put back' | 'revert' | 'remove' =>
  after === undefined ? 'put back' : before === undefined ? 'remove' : 'revert';

export function describePreview(plan: UndoPlan, sorted: SortedRows): string[] {
  const { index, date, handler, caller, user } = plan;
  const name = entryName(handler, { ...(caller !== null && { caller }), ...(user !== null && { user }) });
  const work = [...Map.groupBy(sorted.undone, (row) => `${kindOf(row)} ${row.table}`).values()];
  return [
    `Entry ${index} is ${name}, at ${dateText(date)}.`,
    ...work.flatMap((rows) => [
      `This will ${kindOf(rows[0] as PlannedRow)} ${formatCounted(rows.length, 'row')} of ${rows[0]?.table}:`,
      ...rows.slice(0, EXAMPLES_MAX).map(describeUndo),
      ...(rows.length > EXAMPLES_MAX ? [`  and ${formatCount(rows.length - EXAMPLES_MAX)} more`] : []),
    ]),
    ...(sorted.equal.length > 0
      ? [`Already as before the entry: ${formatCounted(sorted.equal.length, 'row')}.`]
      : []),
    ...describeLeft(sorted.left),
    ...describeIrreversible(plan, sorted),
  ];
}

function describeUndo(row: PlannedRow): string {
  const lines = describeSides(sidesOf({ ...row, before: row.after, after: row.before }));
  return shortened(
    `  ${nameOfRow(row)}  ${lines.join(', ').replace(/^(added|deleted) /, '')}`,
    WIDTH_MAX,
    '...',
  );
}

export function describeLeft(left: SortedRows['left']): string[] {
  if (left.length === 0) return [];
  return [
    `It leaves ${formatCounted(left.length, 'row')} alone:`,
    ...left.map(({ row, why }) => `  ${nameOfRow(row)}: ${why}`),
  ];
}

function describeIrreversible({ timers, events }: UndoPlan, { tasks }: SortedRows): string[] {
  const counted = (names: readonly string[], noun: string): string[] =>
    Array.from(
      Map.groupBy(names, String),
      ([name, all]) => `  ${formatCounted(all.length, noun)} of ${name}`,
    );
  const lines = [
    ...counted(
      tasks.map(({ table }) => `the queue ${table}`),
      'task',
    ),
    ...counted(
      timers.map((name) => `the handler ${name.split(':')[0]}`),
      'timer',
    ),
    ...counted(
      events.map((stream) => `the stream ${stream}`),
      'event',
    ),
  ];
  return lines.length === 0 ? [] : ['It cannot undo what the entry did to:', ...lines];
}

export function jsonOfUndo(plan: UndoPlan, { undone, equal, tasks, left }: SortedRows): object {
  const { index, date, handler, caller, user, timers, events } = plan;
  const named = ({ table, key }: PlannedRow): object => ({ table, key: partsOf(key) });
  return {
    ...{ index, date: dateText(date), handler, caller, user },
    rows: undone.length,
    equal: equal.length,
    left: left.map(({ row, why }) => ({ ...named(row), why })),
    ...{ tasks: tasks.map(named), timers, events },
  };
}
