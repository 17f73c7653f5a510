// The answers to the reads of the views Queues and Data. Each takes a bounded number of steps on a member.
import type { TaskFilter } from '../../../src/definition/protocol/inspection.ts';
import { formatAge, formatDate } from '../cluster/ages.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { scheduleOf, stateOf } from '../coordination/jobs.ts';
import { jsonOf, typedTextOf } from '../coordination/kv.ts';
import type { Inspector } from '../inspection/inspector.ts';
import { formatKey, formatValue, hasFields, parseKey, tagged } from '../rows/row-text.ts';
import { shortened } from '../rows/shortened.ts';
import { explainTask } from '../tasks/task-report.ts';
import { needsScan, type Page, type Reads, type TaskLine, type TaskQuery, type Value } from './protocol.ts';
import type { Watch } from './watch.ts';

const limit = 25;

type Handlers = {
  readonly [Name in Exclude<keyof Reads, 'snapshot'>]: (
    watch: Watch,
    request: Parameters<Reads[Name]>[0],
  ) => Promise<ReturnType<Reads[Name]>>;
};

export const reads: Handlers = {
  async queue({ machine, source }, { queue: table }) {
    const [workerList, groups] = await Promise.all([
      machine.describe('workers', { table }, source),
      machine.describe('groups', { table }, source),
    ]);
    return { workerList, groups };
  },

  async tasks({ machine, advisedGroup }, query) {
    if (needsScan(query)) throw new InvalidInput('this filter needs a search');
    return readTasks(machine, query, advisedGroup);
  },

  tables: ({ machine, source }) => machine.describe('tables', {}, source),

  async rows({ machine }, { table, key, prefix, index, after }) {
    const partsOf = (text: string | undefined, name: string) =>
      text === undefined ? text : parseKey(text, name);
    const selection = { table, index, key: partsOf(key, 'the key'), prefix: partsOf(prefix, 'the prefix') };
    const { kind, rows, total, next } = await machine.rows({ ...selection, after, limit });
    const lines = rows.map(({ key, row }) => ({
      key: kind === 'cell' ? '' : formatKey(key),
      fields: Object.entries(hasFields(row) ? row : { value: row }).map(
        ([name, field]) => [name, cellOf(field)] as const,
      ),
      value: shown(row),
    }));
    return { lines, total, next };
  },

  async keys({ store }, { prefix, after }) {
    const { keys, left, next } = await store.keys({ prefix, after, limit });
    const lines = keys.map(({ key, value, version, lease }) => ({
      key,
      version,
      lease,
      value: { short: shortened(typedTextOf(value)), json: linesOf(jsonOf(value)) },
    }));
    return { lines, next, total: after === undefined ? left : null };
  },

  async locks({ store }, { prefix, after }) {
    const { locks, left, next } = await store.locks({ prefix, after, limit });
    const lines = locks.map(({ name, held, pending }) => ({
      name,
      holders: held.map(
        ({ owner, lease, mode, token, since }) =>
          `${owner || `lease ${lease}`}, ${mode}, token ${token}${since ? `, since ${formatDate(Number(since))}` : ''}`,
      ),
      waiting: pending.length,
    }));
    return { lines, next, total: after === undefined ? left : null };
  },

  jobs: async ({ store }) =>
    (await store.jobs()).map((job) => {
      const { name, instances, last, nextRun } = job;
      return {
        ...{ name, instances, schedule: scheduleOf(job), state: stateOf(job) },
        last: last && { result: last.result, error: last.error, date: formatDate(last.endedAt.getTime()) },
        next: instances === 0 || nextRun === null ? null : formatDate(nextRun.getTime()),
      };
    }),

  store: ({ store }) => store.sizes(),
};

export async function readTasks(
  inspector: Inspector,
  { queue, state, taskGroup: group, id, error, after }: TaskQuery,
  advisedGroup: string | undefined,
  onStep?: Parameters<Inspector['tasks']>[1],
): Promise<Page<TaskLine>> {
  const filter = { table: queue, state: state as TaskFilter['state'], group, id, error };
  const { tasks, next, total, dateMs, attemptsMax } = await inspector.tasks(
    { ...filter, after, limit },
    onStep,
  );
  const lines = tasks.map((task) => ({
    ...{ id: task.id, state: task.state, group: task.group, error: task.error, token: task.token },
    ...explainTask(queue, task, dateMs, advisedGroup),
    attempts: `${task.attempts} of ${attemptsMax}`,
    age: task.addedAt === null ? null : formatAge(dateMs - task.addedAt),
    payload: shown(task.payload),
  }));
  return { lines, next, total: (group ?? id ?? error) === undefined ? total : null };
}

function shown(value: unknown): Value {
  return { short: shortened(formatValue(value)), json: linesOf(tagged(value)) };
}

const linesOf = (json: unknown): string[] => JSON.stringify(json, null, 2).split('\n');

function cellOf(field: unknown): string {
  if (field instanceof Date) return field.toISOString();
  return shortened(typeof field === 'string' ? field : formatValue(field));
}
