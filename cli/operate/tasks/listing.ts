import type { Admin } from '../../../src/client/index.ts';
import { RELEASE } from '../../../src/platform/release.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { shortened, table } from '../../../src/tooling/table.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { formatAge, formatDate } from '../cluster/ages.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { clusterViewOf } from '../cluster/cluster-view.ts';
import { diagnose, withGroup } from '../cluster/diagnosis/diagnosis.ts';
import type { Output } from '../cluster/output.ts';
import { STATUS_TIMEOUT_MS } from '../cluster/status-report.ts';
import { formatFindings, formatQueues, paragraphs } from '../cluster/status-text.ts';
import type { Inspector, Task } from '../inspection/inspector.ts';
import { formatValue, tagged } from '../rows/row-text.ts';
import { explainTask, type QueueReport, readQueues, readTask } from './task-report.ts';

/** The overview shows this many of each queue, and `--json` has more. */
const SHOWN = { workers: 10, groups: 5 };
const ERROR_WIDTH_MAX = 60;

/** The advised commands need `--group` only if the user has needed it. */
export const ownGroup = ({ connection, service }: ClusterContext): string | undefined =>
  service === null ? connection.group : undefined;

/** `kontiki tasks`. */
export async function showQueues(
  admin: Admin,
  inspector: Inspector,
  context: ClusterContext,
): Promise<ExitCode> {
  const { connection, output, signal, clock } = context;
  const view = clusterViewOf(
    await admin.status({ signal, timeoutMs: connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS }),
  );
  const queues = await readQueues(inspector, view.members);
  const { health, problems } = diagnose(view, clock.wall(), ownGroup(context));
  const outage = health === 'unavailable' ? problems.slice(0, 1) : [];
  const notes = queues
    .flatMap((queue) => queue.notes)
    .map((note) => ({ ...note, advice: withGroup(note.advice, ownGroup(context)) }));
  if (queues.length === 0 && outage.length === 0)
    output.note('The state machine has no queue. See docs/guide/queues.md.');
  if (queues.some(({ workerList }) => workerList === null))
    output.note(`To see the workers, upgrade the members to Kontiki ${RELEASE}.`);
  output.result(
    { queues, problems: outage },
    paragraphs(
      formatFindings('The cluster is unavailable, so no task begins or ends:', outage),
      formatQueues(queues),
      formatWorkers(queues),
      formatGroups(queues),
      formatFindings('Notes:', notes),
    ),
  );
  return outage.length === 0 ? exitCode.ok : exitCode.unavailable;
}

function formatWorkers(queues: readonly QueueReport[]): string[] {
  const rows = queues.flatMap(({ name, workerList }) => {
    const { workers = [], dateMs = 0 } = workerList ?? {};
    return workers
      .slice(0, SHOWN.workers)
      .map(({ process, lease, caller, group, running, stopping, concurrency, busySince, isHung }) => [
        name,
        process ?? `lease ${lease}`,
        caller ?? '-',
        group ?? '-',
        `${running + stopping} of ${concurrency ?? '?'}${stopping > 0 ? ` (${stopping} stopped)` : ''}`,
        busySince === null ? '-' : formatAge(dateMs - busySince),
        isHung ? 'hung' : '',
      ]);
  });
  const others = queues.reduce((sum, { workerList }) => sum + (workerList?.count ?? 0), -rows.length);
  const lines = table([['QUEUE', 'WORKER', 'CALLER', 'GROUP', 'RUNNING', 'LONGEST'], ...rows]);
  return rows.length === 0
    ? []
    : [...lines, ...(others > 0 ? [`and ${formatCounted(others, 'more worker')}, which --json lists`] : [])];
}

function formatGroups(queues: readonly QueueReport[]): string[] {
  const rows = queues.flatMap(({ name, groups }) => {
    const busiest = groups?.busiest.filter(({ isPaused }) => !isPaused).slice(0, SHOWN.groups) ?? [];
    return [...busiest, ...(groups?.paused ?? [])].map(({ group, waiting, taken, limit, isPaused }) => [
      name,
      group,
      formatCount(waiting),
      isPaused ? 'paused' : `${formatCount(taken)}${limit === null ? '' : ` of ${formatCount(limit)}`}`,
    ]);
  });
  return rows.length === 0 ? [] : table([['QUEUE', 'BUSIEST GROUPS', 'WAITING', 'PLACES TAKEN'], ...rows]);
}

const jsonOf = (task: Task): object => ({ ...task, payload: tagged(task.payload) });

/** `kontiki tasks list`. */
export async function listTasks(
  inspector: Inspector,
  request: Parameters<Inspector['tasks']>[0],
  output: Output,
): Promise<ExitCode> {
  const queue = request.table;
  const { tasks, next, dateMs, attemptsMax } = await inspector.tasks(request, ({ examined, total }) =>
    output.progress(() => `examined ${formatCount(examined)} of ${formatCounted(total, 'task')}`),
  );
  const rows = tasks.map((task) => [
    task.id,
    task.group ?? '-',
    task.addedAt === null ? '-' : formatAge(dateMs - task.addedAt),
    task.attempts,
    explainTask(queue, task, dateMs).summary,
    task.error === null ? '-' : shortened(JSON.stringify(task.error), ERROR_WIDTH_MAX, '…'),
  ]);
  const lines = table([['ID', 'GROUP', 'AGE', 'ATTEMPTS', 'STATE', 'LAST ERROR'], ...rows]);
  output.result(
    { queue, dateMs, attemptsMax, tasks: tasks.map(jsonOf), next },
    rows.length === 0 ? [] : lines,
  );
  if (rows.length === 0) output.note(`The queue ${queue} has no matching task.`);
  if (next !== null) output.note(`More may follow. To see them, raise --limit, or add --after ${next}`);
  return exitCode.ok;
}

/** `kontiki tasks show`. */
export async function showTask(
  inspector: Inspector,
  queue: string,
  id: string,
  context: ClusterContext,
): Promise<ExitCode> {
  const { task, dateMs, attemptsMax } = await readTask(inspector, queue, id);
  const { summary, advice } = explainTask(queue, task, dateMs, ownGroup(context));
  const ago = (atMs: number | null): string | null =>
    atMs === null ? null : `${formatDate(atMs)} (${formatAge(dateMs - atMs)} ago)`;
  const fields = Object.entries({
    Group: task.group,
    Added: ago(task.addedAt),
    Started: ago(task.startedAt),
    Attempts: `${task.attempts} of ${attemptsMax}`,
    'Last error': task.error && JSON.stringify(task.error),
    Afterwards: task.isAddedAgain ? 'it runs once more, because it was added again' : null,
    Payload: formatValue(task.payload),
  }).flatMap(([name, text]) => (text === null ? [] : [[`${name}:`, text]]));
  const heading = `Task ${JSON.stringify(id)} of the queue ${queue}: ${summary}.`;
  context.output.result(
    { queue, dateMs, attemptsMax, ...jsonOf(task) },
    paragraphs([heading], table(fields), advice === null ? [] : [advice]),
  );
  return exitCode.ok;
}
