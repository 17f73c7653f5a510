import type { NodeStatus, QueueStatus } from '../../../../src/common/status/node-status.ts';
import { TASK_WAIT_MAX_MS, WORKER_HUNG_MS } from '../../../../src/common/status/task-wait.ts';
import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import type { MemberView } from '../cluster-view.ts';

export interface Note {
  readonly kind: string;
  readonly message: string;
  readonly advice: string;
}

export const isAboutTasks = ({ kind }: Pick<Note, 'kind'>): boolean => kind.startsWith('tasks-');

/** An operator has chosen a pause, so it does not change the verdict. */
export const needsAttention = (note: Pick<Note, 'kind'>): boolean =>
  isAboutTasks(note) && note.kind !== 'tasks-paused';

/**
 * Returns the member whose queues to show. It has the latest state, because one that lags still has the tasks that are long done. A member
 * of 0.13.0 reports no workers, so a ready one of this release comes first.
 */
export function queueSourceOf(members: readonly MemberView[]): NodeStatus | undefined {
  const rankOf = ({ definition, notReady }: NodeStatus): number =>
    Number(notReady === null && definition?.queues?.[0]?.workers !== undefined);
  return members
    .flatMap(({ status }) => (status?.definition?.replicate === 'writes' ? status : []))
    .sort((a, b) => rankOf(b) - rankOf(a) || b.appliedIndex - a.appliedIndex)[0];
}

export function queuesOf(members: readonly MemberView[]): readonly QueueStatus[] {
  return queueSourceOf(members)?.definition?.queues ?? [];
}

export function queueNotes(queue: QueueStatus): Note[] {
  return [deadNote, unservedNote, hungNote, waitingNote, pausedNote].flatMap((noteOf) => noteOf(queue));
}

function unservedNote({ name, workers, hungWorkers, lacksWorker }: QueueStatus): Note[] {
  if (!lacksWorker) return [];
  const [cause, advice] = workers
    ? [
        `each of its workers ${hungWorkers ? 'seems to hang or ' : ''}is limited to another group`,
        `Start a worker for them. \`kontiki tasks list ${name} --state waiting\` shows their groups.`,
      ]
    : [
        'it has no worker',
        `Start a process that calls ${name}.work(), or check the log of the one that should.`,
      ];
  return [{ kind: 'tasks-unserved', message: `Tasks of the queue ${name} are due, but ${cause}.`, advice }];
}

function hungNote({ name, workers, hungWorkers }: QueueStatus): Note[] {
  if (hungWorkers === undefined || hungWorkers !== workers) return [];
  const subject = workers === 1 ? 'The only worker' : `Each of the ${formatCount(workers)} workers`;
  return [
    {
      kind: 'tasks-hung',
      message: `${subject} of the queue ${name} seems to hang: it has no free place, and has begun no task for at least ${WORKER_HUNG_MS / 1000} seconds.`,
      advice: `See \`kontiki tasks list ${name} --state running\`. Then run \`kontiki tasks stop ${name} ID\` or restart the worker. If the tasks are only slow, add workers.`,
    },
  ];
}

function deadNote({ name, dead, deadExample }: QueueStatus): Note[] {
  if (deadExample === undefined) return [];
  const { id, error } = deadExample;
  return [
    {
      kind: 'tasks-dead',
      message: `The queue ${name} has ${formatCounted(dead, 'dead task')}. The task ${JSON.stringify(id)} ended with ${JSON.stringify(error)}.`,
      advice: `Remove the cause, and run \`kontiki tasks retry ${name}\`. To give up on them, run \`kontiki tasks delete ${name}\`.`,
    },
  ];
}

/** Paused tasks raise no other note, so a pause could be forgotten. */
function pausedNote({ name, isPaused, pausedGroups }: QueueStatus): Note[] {
  if (!isPaused && pausedGroups === undefined) return [];
  const what = isPaused ? 'is paused' : `has ${formatCounted(pausedGroups ?? 0, 'paused group')}`;
  return [
    {
      kind: 'tasks-paused',
      message: `The queue ${name} ${what}.`,
      advice: `To end that, run \`kontiki tasks resume ${name}${isPaused ? '' : ' --task-group NAME'}\`.`,
    },
  ];
}

function waitingNote({ name, waiting, running, oldestDueMs }: QueueStatus): Note[] {
  if (oldestDueMs <= TASK_WAIT_MAX_MS) return [];
  return [
    {
      kind: 'tasks-waiting',
      message: `A task of the queue ${name} has been due for ${Math.floor(oldestDueMs / 60_000)} minutes. The queue has ${formatCount(waiting)} waiting and ${formatCount(running)} running.`,
      advice:
        'Start workers for the queue and each of its groups, or raise their concurrency or the limits of the groups.',
    },
  ];
}
