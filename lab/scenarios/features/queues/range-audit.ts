import { isDeepStrictEqual } from 'node:util';
import type { Queue } from '../../../../src/definition/declaration/queue.ts';
import type { TaskRow } from '../../../../src/definition/declaration/task-row.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';

/** A range of ids, either end of which may be open, or a prefix of one of the queue's indexes. */
export type AuditedRange =
  | { readonly from?: string; readonly to?: string; readonly reverse?: boolean; readonly limit?: number }
  | { readonly index: 'state' | 'group'; readonly prefix: readonly [string]; readonly reverse?: boolean };

/** The default ids are UUIDs, and the others begin with a letter. */
const ID_BOUNDS = ['4', '9', 'c', 'k1', 'k2', 'k3', 't'];
const PAGE_ROWS = 3;

export function drawAuditedRange(random: SimulatedRandom, groups: readonly string[]): AuditedRange {
  const direction = random.chance(400) ? { reverse: true } : {};
  if (random.chance(200)) return { index: 'group', prefix: [pick(random, groups)], ...direction };
  if (random.chance(400))
    return { index: 'state', prefix: [pick(random, ['waiting', 'running', 'dead'])], ...direction };
  return {
    ...(random.chance(500) && { from: pick(random, ID_BOUNDS) }),
    ...(random.chance(500) && { to: pick(random, ID_BOUNDS) }),
    ...(random.chance(300) && { limit: random.integer(1, 5) }),
    ...direction,
  };
}

/** Reads a range in each way that a queue offers, and returns how one differs from a filter of all tasks, or null. */
export function auditRange(tasks: Queue<unknown>, range: AuditedRange): string | null {
  const all = tasks.list();
  const matching = all.filter((task) => isIn(task, range)).map(({ id }) => id);
  const limit = 'limit' in range ? range.limit : undefined;
  const expected = (range.reverse ? matching.toReversed() : matching).slice(0, limit);
  // The order within an index is the queue's own.
  const idsOf = (rows: Iterable<TaskRow>): string[] => inOrder(Array.from(rows, ({ id }) => id));
  const inOrder = (ids: string[]): string[] => ('index' in range ? ids.toSorted() : ids);
  const { reverse: _, limit: __, ...bounds } = { limit, ...range };
  const results = {
    size: [tasks.size, all.length],
    count: [tasks.count(bounds as object), matching.length],
    list: [idsOf(tasks.list(range as object)), inOrder(expected)],
    scan: [idsOf(tasks.scan(range as object)), inOrder(expected)],
    page: [idsOf(pagesOf(tasks, range).slice(0, limit)), inOrder(expected)],
  };
  const wrong = Object.entries(results).find(([, [found, right]]) => !isDeepStrictEqual(found, right));
  return wrong === undefined
    ? null
    : `\`${wrong[0]}\` of ${JSON.stringify(range)} differs from the queue's rows`;
}

function isIn({ id, state, group }: TaskRow, range: AuditedRange): boolean {
  if (!('index' in range)) return id >= (range.from ?? '') && (range.to === undefined || id < range.to);
  return range.index === 'state'
    ? state === range.prefix[0]
    : state === 'waiting' && group === range.prefix[0];
}

function pagesOf(tasks: Queue<unknown>, range: object): TaskRow[] {
  const rows: TaskRow[] = [];
  let cursor: string | null = null;
  // A cursor that does not advance must not hang the run.
  do {
    const page: { rows: TaskRow[]; cursor: string | null } = tasks.page({
      ...range,
      limit: PAGE_ROWS,
      cursor,
    });
    rows.push(...page.rows);
    cursor = page.cursor;
  } while (cursor !== null && rows.length <= tasks.size);
  return rows;
}
