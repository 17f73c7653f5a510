// Compares the rows of a plan with the leader's, and undoes them in batches.
import {
  digestOfRow,
  UNDO_ROWS_MAX,
  type Undo,
  type UndoneRow,
  undoItems,
} from '../../../definition/protocol/undo.ts';
import type { PlannedRow, UndoPlan } from './undo-plan.ts';

export type SendUndo = (request: Undo, rows: Uint8Array) => Promise<readonly UndoneRow[]>;

/** Each row of a plan is in one of these lists. */
export interface SortedRows {
  /** In an order in which no unique index refuses them. */
  readonly undone: PlannedRow[];
  readonly equal: PlannedRow[];
  readonly tasks: PlannedRow[];
  readonly left: { readonly row: PlannedRow; readonly why: string }[];
}

/** A batch ends once it has this size. With the largest row on top, it still fits into an admin call. */
const BATCH_BYTES = 256 * 1024;

/** Finds out what an undo would do. */
export async function previewUndo(
  plan: UndoPlan,
  send: SendUndo,
  onProgress: (rows: number) => void,
): Promise<SortedRows> {
  const sorted: SortedRows = { undone: [], equal: [], tasks: [], left: [] };
  let count = 0;
  for (const [table, rows] of plan.tables) {
    const holders = new Map<PlannedRow, readonly string[]>();
    const request = { action: 'check-undo', table, index: plan.index } as const;
    for await (const answered of outcomesOf(request, [...rows.values()], send)) {
      for (const [row, outcome] of answered) {
        const keys = holderKeysIn(outcome);
        if (keys === null) sort(sorted, row, outcome);
        else holders.set(row, keys);
      }
      count += answered.length;
      onProgress(count);
    }
    orderByHolders(rows, holders, sorted);
  }
  return sorted;
}

/** Returns null for a row that the leader would not write. */
function holderKeysIn(outcome: UndoneRow): readonly string[] | null {
  if (outcome === 'undone') return [];
  return typeof outcome === 'object' && 'holders' in outcome ? outcome.holders : null;
}

/** Undoes the rows of a preview. Any of them may have been written since, and is then left alone too. */
export async function carryOutUndo(
  plan: UndoPlan,
  preview: SortedRows,
  send: SendUndo,
  onProgress: (done: SortedRows) => void,
): Promise<SortedRows> {
  const done: SortedRows = {
    undone: [],
    equal: [...preview.equal],
    tasks: [...preview.tasks],
    left: [...preview.left],
  };
  for (const [table, rows] of Map.groupBy(preview.undone, (row) => row.table)) {
    const pass = async (some: readonly PlannedRow[], isLast: boolean): Promise<PlannedRow[]> => {
      const refused: PlannedRow[] = [];
      for await (const answered of outcomesOf({ action: 'undo', table, index: plan.index }, some, send)) {
        for (const [row, outcome] of answered)
          if (typeof outcome === 'object' && !isLast) refused.push(row);
          else sort(done, row, outcome);
        onProgress(done);
      }
      return refused;
    };
    // Rows that have exchanged their unique keys must share a batch, which those at the end of one get in a second pass.
    await pass(await pass(rows, false), true);
  }
  return done;
}

async function* outcomesOf(
  request: Undo,
  rows: readonly PlannedRow[],
  send: SendUndo,
): AsyncGenerator<readonly (readonly [PlannedRow, UndoneRow])[]> {
  for (let at = 0; at < rows.length;) {
    let items = '';
    for (const { key, before, after, laterIndex } of rows.slice(at, at + UNDO_ROWS_MAX)) {
      items += undoItems(key, laterIndex === null ? digestOfRow(after) : null, before);
      if (items.length >= BATCH_BYTES) break;
    }
    const outcomes = await send(request, Buffer.from(items, 'latin1'));
    yield outcomes.map((outcome, position) => [rows[at + position] as PlannedRow, outcome]);
    at += outcomes.length;
  }
}

function sort(sorted: SortedRows, row: PlannedRow, outcome: UndoneRow): void {
  if (outcome === 'undone' || outcome === 'equal') sorted[outcome].push(row);
  else if (outcome === 'task') sorted.tasks.push(row);
  else if (outcome !== 'differs')
    sorted.left.push({ row, why: 'refusal' in outcome ? outcome.refusal : TAKEN });
  else {
    const why =
      row.laterIndex === null
        ? 'the leader has another value'
        : `entry ${row.laterIndex} has written it since`;
    sorted.left.push({ row, why });
  }
}

const TAKEN = 'another row has its key in a unique index';

/**
 * Puts each row after those that hold its former keys in unique indexes. A holder that is undone too gives such a key up, because the former
 * rows were unique. Any other holder keeps it, so the rows that wait for that one are left alone.
 */
function orderByHolders(
  rows: ReadonlyMap<string, PlannedRow>,
  holderKeys: ReadonlyMap<PlannedRow, readonly string[]>,
  sorted: SortedRows,
): void {
  const holdersOf = (row: PlannedRow): (PlannedRow | undefined)[] =>
    (holderKeys.get(row) ?? []).map((key) => rows.get(key));
  const waiting = new Map<PlannedRow | undefined, PlannedRow[]>();
  for (const row of holderKeys.keys())
    for (const holder of holdersOf(row))
      waiting.getOrInsert(holder && holderKeys.has(holder) ? holder : undefined, []).push(row);
  const blocked = new Set(waiting.get(undefined));
  for (const row of blocked) {
    sorted.left.push({ row, why: TAKEN });
    for (const other of waiting.get(row) ?? []) blocked.add(other);
  }
  const visited = new Set(blocked);
  for (const first of holderKeys.keys())
    if (!visited.has(first)) visit(first, holdersOf, visited, sorted.undone);
}

/** A chain of holders can be as long as the table, so this depth-first search does not recurse. */
function visit(
  first: PlannedRow,
  holdersOf: (row: PlannedRow) => (PlannedRow | undefined)[],
  visited: Set<PlannedRow>,
  ordered: PlannedRow[],
): void {
  visited.add(first);
  for (const path = [first]; path.length > 0;) {
    const next = holdersOf(path.at(-1) as PlannedRow).find((holder) => holder && !visited.has(holder));
    if (next === undefined) ordered.push(path.pop() as PlannedRow);
    else {
      visited.add(next);
      path.push(next);
    }
  }
}
