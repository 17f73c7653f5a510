// The queues and their tasks, as plain data and sentences.
import type { QueueStatus } from '../../../src/common/status/node-status.ts';
import type { BusyGroups, WorkerList, WorkerSummary } from '../../../src/definition/protocol/inspection.ts';
import { printable } from '../../../src/platform/printable.ts';
import { formatAge, formatDate } from '../cluster/ages.ts';
import type { MemberView } from '../cluster/cluster-view.ts';
import { withGroup } from '../cluster/diagnosis/diagnosis.ts';
import { type Note, queueNotes, queueSourceOf } from '../cluster/diagnosis/queue-findings.ts';
import { CommandFailed } from '../cluster/failures.ts';
import { shellWord } from '../cluster/output.ts';
import type { Inspector, Task, Tasks } from '../inspection/inspector.ts';

export interface QueueReport extends QueueStatus {
  readonly notes: readonly Note[];
  /** Both are null if the members run 0.13.0. */
  readonly workerList: WorkerList | null;
  readonly groups: BusyGroups | null;
}

export interface TaskReport extends Pick<Tasks, 'dateMs' | 'attemptsMax'> {
  readonly task: Task;
}

/** Asks the member with the latest state, and so needs no quorum. */
export function readQueues(inspector: Inspector, members: readonly MemberView[]): Promise<QueueReport[]> {
  const source = queueSourceOf(members);
  const read = async (queue: QueueStatus): Promise<QueueReport> => {
    const request = { table: queue.name };
    const [workerList = null, groups = null] =
      queue.workers === undefined
        ? []
        : await Promise.all([
            inspector.describe('workers', request, source?.id),
            inspector.describe('groups', request, source?.id),
          ]);
    return { ...queue, notes: queueNotes(queue), workerList, groups };
  };
  return Promise.all(source?.definition?.queues?.map(read) ?? []);
}

/** @throws CommandFailed if the queue has no such task. */
export async function readTask(inspector: Inspector, queue: string, id: string): Promise<TaskReport> {
  const { tasks, dateMs, attemptsMax } = await inspector.tasks({ table: queue, id });
  if (tasks[0] !== undefined) return { task: tasks[0], dateMs, attemptsMax };
  const message = `the queue ${queue} has no task with the id ${JSON.stringify(id)}. A task that has succeeded is deleted`;
  throw new CommandFailed('KONTIKI_COMMAND_FAILED', message, { reason: 'not-found' });
}

/** Names a worker by its process and its caller, as far as they are known. */
export function describeWorker(worker: WorkerSummary | null): string {
  if (worker === null) return 'its worker';
  const { process, caller, lease } = worker;
  return `${process ?? `the worker with the lease ${lease}`}${caller === null ? '' : ` (caller ${caller})`}`;
}

/** Quotes a user's text for an advised command. A backtick would end that command, and an escaped character would name something else. */
export function advisedWord(text: string, placeholder: string): string {
  return text.includes('`') || printable(text) !== text ? placeholder : shellWord(text);
}

/** Returns a few words on what a task does or waits for, and the next step if there is one. */
export function explainTask(
  queue: string,
  task: Task,
  dateMs: number,
  advisedGroup?: string,
): { summary: string; advice: string | null } {
  const { id, state, group, dueAt, startedAt, worker, waitsFor } = task;
  const explained = (summary: string, advice: string | null = null) => ({
    summary,
    advice: advice && withGroup(advice, advisedGroup),
  });
  const [quotedId, inGroup] = [
    advisedWord(id, 'ID'),
    `${queue} --task-group ${advisedWord(group ?? '', 'NAME')}`,
  ];
  if (state === 'running') {
    const since = startedAt === null ? '' : ` for ${formatAge(dateMs - startedAt)}`;
    return explained(
      `running${since} on ${describeWorker(worker)}`,
      `To abort it, run \`kontiki tasks stop ${queue} ${id.startsWith('-') ? '--id ' : ''}${quotedId}\`.`,
    );
  }
  const due = `in ${formatAge((dueAt ?? 0) - dateMs)}, at ${formatDate(dueAt ?? 0)}`;
  const restart = `To free its place before \`timeoutMs\`, restart ${describeWorker(worker)}.`;
  switch (waitsFor) {
    case null:
      return worker === null
        ? explained('dead', `Remove the cause, and run \`kontiki tasks retry ${queue} --id ${quotedId}\`.`)
        : explained('dead, but its function has not returned', restart);
    case 'queue-paused':
      return explained('waiting, because the queue is paused', `Run \`kontiki tasks resume ${queue}\`.`);
    case 'group-paused':
      return explained('waiting, because its group is paused', `Run \`kontiki tasks resume ${inGroup}\`.`);
    case 'date':
      return explained(`waiting for its date ${due}`);
    case 'retry':
      return explained(`waiting for its retry ${due}`);
    case 'stopped-attempt':
      return explained('waiting for a stopped attempt to return', restart);
    case 'order':
      return explained(
        'waiting for an earlier task of its ordered group',
        `See \`kontiki tasks list ${inGroup}\`.`,
      );
    case 'group-limit':
      return explained(
        'waiting, because its group is at its limit',
        `See \`kontiki tasks list ${inGroup}\`.`,
      );
    case 'no-worker':
      return explained(
        'waiting, because no worker can take it',
        `Start a process that calls ${queue}.work().`,
      );
    case 'hung-workers':
      return explained(
        'waiting, because its workers seem to hang',
        `See \`kontiki tasks list ${queue} --state running\`.`,
      );
    default:
      return explained('waiting for a free worker');
  }
}
