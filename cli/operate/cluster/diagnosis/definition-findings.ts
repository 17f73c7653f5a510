import type { QueueStatus } from '../../../../src/common/status/node-status.ts';
import { TASK_WAIT_MAX_MS } from '../../../../src/common/status/task-wait.ts';
import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import type { MemberView } from '../cluster-view.ts';

interface Note {
  readonly kind: string;
  readonly message: string;
  readonly advice: string;
}

/** These are notes and not problems, so that they do not hold up the deploy that corrects them. */
export function definitionNotesOf(members: readonly MemberView[]): Note[] {
  const all = members.flatMap(({ id, status }) => (status?.definition ? [{ id, ...status.definition }] : []));
  const idsOf = (some: typeof all): string => some.map(({ id }) => id).join(', ');
  const notes = [...new Set(all.flatMap(({ warnings }) => warnings))].map((warning) => ({
    kind: 'definition-warning',
    message: `On ${idsOf(all.filter(({ warnings }) => warnings.includes(warning)))}, ${warning}.`,
    advice: 'See docs/reference/definitions.md.',
  }));
  const replaying = all.filter(
    ({ replicate, handlersMayChange }) => replicate === 'writes' && !handlersMayChange,
  );
  if (replaying.length > 0)
    notes.push({
      kind: 'commands-replayed',
      message: `A restart of ${idsOf(replaying)} would still run the commands from before \`replicate: 'writes'\`.`,
      advice: 'Change no handler until each member has finished its snapshot, and this note is gone.',
    });
  const failing = all.find(({ failingTimers }) => failingTimers)?.failingTimers;
  if (failing !== undefined) {
    const { name, attempts, message } = failing.example;
    const count = failing.count === 1 ? 'One timer fails' : `${failing.count} timers fail`;
    notes.push({
      kind: 'timers-failing',
      message: `${count}. Attempt ${attempts} of ${JSON.stringify(name)} ended with ${JSON.stringify(message)}.`,
      advice: "The leader's log has the stack. Deploy a fix, and the timers are retried within five minutes.",
    });
  }
  return [...notes, ...queueNotesOf(members)];
}

/** Uses the latest state, because a member that lags still has the tasks that are long done. */
function queueNotesOf(members: readonly MemberView[]): Note[] {
  const [latest] = members
    .flatMap(({ status }) => (status?.definition?.replicate === 'writes' ? status : []))
    .toSorted((a, b) => b.appliedIndex - a.appliedIndex);
  return (latest?.definition?.queues ?? []).flatMap((queue) => [
    ...deadNote(queue),
    ...waitingNote(queue),
    ...pausedNote(queue),
  ]);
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
