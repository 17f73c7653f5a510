import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters, standaloneHelp } from '../cluster/connection.ts';

export const tasks = {
  name: 'tasks',
  description: 'Show the queues and their tasks, and stop, retry, delete or pause them.',
  usage: `[options]
       kontiki tasks list <queue> [--state <state>] [filters]
       kontiki tasks show|stop <queue> <task>
       kontiki tasks retry|delete <queue> [filters]
       kontiki tasks pause|resume <queue> [--task-group <name>]
       kontiki tasks end-leases <caller>`,
  parameters: {
    '[action]': 'without one, it shows each queue with its workers and busiest groups',
    '[queue]': 'the name of the queue, or for end-leases that of the caller',
    '[task]': 'the id of a task',
    '--state <state>': 'list only the waiting, running or dead tasks',
    '--task-group <name>': 'only the tasks that were added with this group',
    '--id <id>': 'only the task with this id',
    '--error <text>': 'only the tasks whose last error contains this text, in the same case',
    '--limit <n>': 'list at most this many tasks (default: 50)',
    '--after <cursor>': 'continue the list that has printed this cursor',
    '--confirm <phrase>': 'make the change for which this phrase was printed',
    ...connectionParameters,
  },
  help: `
The overview needs the grant admin:status, list and show need admin:read, and
the other actions need the admin right. show says who runs a task, or why it
waits. stop aborts the signal of a running task, and leaves the task dead.

Without --confirm, retry and delete change nothing, and print how many dead tasks
match, their most frequent errors, and a phrase. That phrase covers no task whose
last attempt begins later.

A retried task keeps its id, payload and group, is due at once, and has all its
attempts again. Waiting and running tasks are never changed. The work is done in
small batches, so after an interruption, run the same command again.

After a pause, no task of the queue or group begins, and running ones go on. The
limits that the application has set stay as they are.

end-leases ends all leases of a credential's holder, which outlast its
revocation: those of workers, of the state machine, and of keys and locks. It
needs --confirm too.

  kontiki tasks list mail --state running
  kontiki tasks stop mail welcome-17
  kontiki tasks retry mail --error ECONNREFUSED --task-group acme
  kontiki tasks delete mail --error 'no such mailbox'
  kontiki tasks pause mail --task-group acme
${connectionHelp}${standaloneHelp}

Exit codes:
  0    done, or no dead task matches
  1    not confirmed, refused, no such task, or rows were skipped
  2    invalid input, or the leader has no such queue
  3    the cluster was not reached, did not accept the caller, or timed out
  4    a batch may or may not have taken effect
  130  interrupted`,
} as const satisfies CommandDefinition;
