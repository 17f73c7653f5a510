import { InvalidOptions } from '../../../common/errors.ts';
import { WITHHELD } from '../../../common/status/withheld.ts';
import { A_NAME, isName } from '../../declaration/task-row.ts';
import {
  type BusyGroups,
  type CallerLeases,
  type Descriptions,
  type GroupSummary,
  type RequestOf,
  type TableDescription,
  WORKERS_MAX,
  type WorkerList,
} from '../../protocol/inspection.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Tree } from '../../tables/tree.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { Workers } from '../queues/workers.ts';
import { firstPartOf, partsOf, unknownRequest } from './selection.ts';
import { findQueue, type Tables, visibleTables } from './visible-tables.ts';

export interface Asker {
  readonly dateMs: number;
  /** False for the grant `admin:status`. The name of a group is the application's data. */
  readonly maySeeData: boolean;
}

const GROUPS_MAX = 20;
const PROBES = 2000;

/** Answers `describeState`. @throws InvalidOptions */
export function describe(tables: Tables, request: RequestOf<Descriptions>, asker: Asker): unknown {
  switch (request.action) {
    case 'tables':
      return describeTables(tables);
    case 'workers':
      return listWorkers(tables, request.table, asker);
    case 'groups':
      return busyGroups(findQueue(tables, request.table), asker);
    case 'leases':
      return leasesOf(tables, request.caller);
    default:
      throw unknownRequest();
  }
}

function describeTables(tables: Tables): TableDescription[] {
  return visibleTables(tables).map((summary) => ({
    ...summary,
    isQueue: tables.holders.queues.has(summary.name),
    indexes: tables.database.store(summary.name)?.indexesWhere(() => true) ?? [],
  }));
}

function listWorkers(tables: Tables, queue: string, { dateMs, maySeeData }: Asker): WorkerList {
  const { all } = new Workers(findQueue(tables, queue), tables.holders.leases, dateMs);
  const workers = all
    .toSorted((a, b) => Number(b.isHung) - Number(a.isHung))
    .slice(0, WORKERS_MAX)
    .map((worker) => (maySeeData || worker.group === null ? worker : { ...worker, group: WITHHELD }));
  return { dateMs, count: all.length, workers };
}

function busyGroups({ store, limits, turns }: TaskTable, { maySeeData }: Asker): BusyGroups {
  const index = store.treeOf('group');
  const summaryOf = (group: string): GroupSummary => {
    const [low, limit] = [sortKey(group) as string, limits.limitOf(group)];
    return {
      group: maySeeData ? group : WITHHELD,
      waiting: index.count(low, low + PREFIX_END),
      taken: turns.takenPlaces(group),
      limit: limit === Infinity ? null : limit,
      isPaused: limits.isPaused(group),
    };
  };
  const { sizes, isExact } = probeGroups(index);
  const busiest = sizes.sort(([, a], [, b]) => b - a).slice(0, GROUPS_MAX);
  return {
    busiest: busiest.map(([key]) => summaryOf(partsOf(key)[0] as string)),
    isExact,
    paused: limits.firstPaused(GROUPS_MAX).map(summaryOf),
  };
}

/**
 * The waiting tasks of a group are neighbors in the index, which counts them with two searches. The first `PROBES` groups are visited one
 * by one. As many probes then divide the remaining tasks evenly, and so hit every group that is at least as long as their stride.
 */
function probeGroups(index: Tree): { sizes: [key: string, waiting: number][]; isExact: boolean } {
  const sizes: [string, number][] = [];
  let stride = 1;
  for (let position = 0; position < index.size;) {
    if (sizes.length === PROBES) stride = Math.ceil((index.size - position) / PROBES);
    const key = firstPartOf(index.entryAt(position)[0]);
    const end = index.count('', key + PREFIX_END);
    sizes.push([key, end - index.count('', key)]);
    position = Math.max(end, position + stride);
  }
  return { sizes, isExact: stride === 1 };
}

/** A caller has at most 10,000 leases. */
function leasesOf({ holders }: Tables, caller: string): CallerLeases {
  if (!isName(caller)) throw new InvalidOptions([`the name of a caller is ${A_NAME}`]);
  const totals = { leases: 0, workers: 0, running: 0, idMax: 0 };
  for (const { id, queue } of holders.leases.lasting('caller', caller)) {
    totals.leases += 1;
    totals.idMax = id;
    if (queue === undefined) continue;
    const low = sortKey(['running', id]) as string;
    totals.workers += 1;
    totals.running +=
      holders.queues
        .get(queue)
        ?.store.treeOf('state')
        .count(low, low + PREFIX_END) ?? 0;
  }
  return totals;
}
