import { InvalidOptions } from '../../../common/errors.ts';
import { isIntegerIn } from '../../../raft/option-validation.ts';
import type { Cell } from '../../declaration/tables.ts';
import { A_NAME, isName } from '../../declaration/task-row.ts';
import type {
  PageRequest,
  Pages,
  RequestOf,
  RowPage,
  TaskFilter,
  TaskPage,
  TaskSummary,
} from '../../protocol/inspection.ts';
import { glanceAtTask } from '../../protocol/stored-task.ts';
import { type Encoded, encodeRow, itemOf } from '../../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';
import type { Tree } from '../../tables/tree.ts';
import { Workers } from '../queues/workers.ts';
import { matches, SCAN, surveyStep } from './dead-tasks.ts';
import { readableIndex } from './read-rows.ts';
import { indexRangeOf, partsOf, rangeOf, rowKeyIn, unknownRequest } from './selection.ts';
import { stateOf, summarize } from './task-summary.ts';
import { findQueue, findTable, type Tables } from './visible-tables.ts';

interface Range {
  readonly tree: Tree;
  readonly from: string;
  readonly to: string;
}

type Entry = readonly [key: string, row: string];

/** A page ends with the row that exceeds its bytes. */
const PAGE = { rows: 50, rowsMax: 500, bytes: 512 * 1024 };
const STATES: readonly unknown[] = [undefined, 'waiting', 'running', 'dead'];

/** Answers `browseState`. @throws InvalidOptions */
export function browse(tables: Tables, request: RequestOf<Pages>, dateMs: number): unknown {
  switch (request.action) {
    case 'rows':
      return rowPage(tables, request);
    case 'tasks':
      return taskPage(tables, request, dateMs);
    case 'survey':
      return surveyStep(tables, request);
    default:
      throw unknownRequest();
  }
}

function rowPage(tables: Tables, request: Parameters<Pages['rows']>[0]): RowPage {
  const { summary, store } = findTable(tables, request.table);
  const { kind } = summary;
  const { index } = request;
  const range =
    index === undefined
      ? { tree: store.treeOf(undefined), ...rangeOf(request, kind) }
      : { tree: readableIndex(store, index), ...indexRangeOf(request) };
  if (kind === 'cell') {
    // A cell that was never set has no row, and shows its initial value.
    const cell: Cell<unknown> = Reflect.get(tables.database.tables, store.name);
    return { kind, total: 1, rows: [[[], bytesOf(encodeRow(cell.get()) as Encoded)]], next: null };
  }
  const { entries, total, next } = pageOf(range, request, () => true);
  const keyOf = (key: string): string => (index === undefined ? key : rowKeyIn(key));
  return { kind, total, rows: entries.map(([key, row]) => [partsOf(keyOf(key)), bytesOf(row)]), next };
}

const bytesOf = (row: string): Uint8Array => Buffer.from(itemOf(row as Encoded), 'latin1');

function taskPage(tables: Tables, request: TaskFilter & PageRequest, dateMs: number): TaskPage {
  const queue = findQueue(tables, request.table);
  const { state } = request;
  const { entries, ...page } = pageOf(taskRangeOf(queue.store, request), request, (row) => {
    const task = glanceAtTask(row);
    return matches(task, { ...request, tokenMax: undefined }) && (state ?? stateOf(task)) === stateOf(task);
  });
  let tasks: TaskSummary[] = [];
  if (entries.length > 0) {
    const workers = new Workers(queue, tables.holders.leases, dateMs);
    tasks = entries.map(([, row]) => summarize(row, queue, workers, dateMs));
  }
  return { ...page, dateMs, attemptsMax: queue.settings.attemptsMax, tasks };
}

/** Returns the shortest range that has all matching tasks. Without a state, the dead ones come first, and the waiting ones last. */
function taskRangeOf(store: Store, { state, id, group, error = '' }: TaskFilter): Range {
  if (!STATES.includes(state)) throw new InvalidOptions(['a state is waiting, running or dead']);
  if ([id, group].some((name) => name !== undefined && !isName(name)) || typeof error !== 'string')
    throw new InvalidOptions([`an id or a group is ${A_NAME}, and an error is a string`]);
  const range = (index: string | undefined, prefix: unknown): Range => {
    const from = sortKey(prefix) as string;
    return { tree: store.treeOf(index), from, to: from + (index === undefined ? '\0' : PREFIX_END) };
  };
  if (id !== undefined) return range(undefined, id);
  return state === 'waiting' && group !== undefined ? range('group', group) : range('state', state ?? []);
}

function pageOf(
  { tree, from, to }: Range,
  { after, limit = PAGE.rows }: PageRequest,
  isWanted: (row: string) => boolean,
): { entries: Entry[]; total: number; examined: number; next: string | null } {
  if (!isIntegerIn(limit, 1) || (after !== undefined && typeof after !== 'string'))
    throw new InvalidOptions(['expected a positive limit, and the `next` of the previous page']);
  const resumed = after === undefined ? from : `${Buffer.from(after, 'base64url').toString('latin1')}\0`;
  const [total, entries] = [tree.count(from, to), [] as Entry[]];
  const left = { rows: Math.min(limit, PAGE.rowsMax), bytes: PAGE.bytes, ...SCAN };
  let last: string | undefined;
  for (const entry of tree.entries(resumed > from ? resumed : from, to)) {
    const [key, row] = entry;
    if (Object.values(left).some((amount) => amount <= 0)) {
      const next = Buffer.from(last as string, 'latin1').toString('base64url');
      return { entries, total, examined: tree.count(from, key), next };
    }
    last = key;
    left.rowsMax -= 1;
    left.bytesMax -= row.length;
    if (!isWanted(row)) continue;
    entries.push(entry);
    left.rows -= 1;
    left.bytes -= row.length;
  }
  return { entries, total, examined: total, next: null };
}
