import type { CommandDefinition } from '../../command.ts';
import { connectionHelp, connectionParameters, standaloneHelp } from '../cluster/connection.ts';

export const tasks = {
  name: 'tasks',
  description: "Retry or delete a queue's dead tasks, or pause or resume it.",
  usage: `retry <queue> [options]
       kontiki tasks delete <queue> [options]
       kontiki tasks pause <queue> [--task-group <name>]
       kontiki tasks resume <queue> [--task-group <name>]`,
  parameters: {
    '<action>': 'retry, delete, pause or resume',
    '<queue>': 'the name of the queue; `kontiki status` names those with dead tasks',
    '--task-group <name>': 'only the tasks that were added with this group',
    '--id <id>': 'only the task with this id',
    '--error <text>': 'only the tasks whose last error contains this text, in the same case',
    '--confirm <phrase>': 'make the change for which this phrase was printed',
    ...connectionParameters,
  },
  help: `
It needs the admin right. Without --confirm, retry and delete change nothing, and
print how many dead tasks match, their most frequent errors, and a phrase. That
phrase covers no task whose last attempt begins later.

A retried task keeps its id, payload and group, is due at once, and has all its
attempts again. Waiting and running tasks are never changed. The work is done in
small batches, so after an interruption, run the same command again.

After a pause, no task of the queue or group begins, and running ones go on. The
limits that the application has set stay as they are.

  kontiki tasks retry mail
  kontiki tasks retry mail --error ECONNREFUSED --task-group acme
  kontiki rows mail --index state dead > dead.jsonl
  kontiki tasks delete mail --error 'no such mailbox'
  kontiki tasks pause mail --task-group acme
${connectionHelp}${standaloneHelp}

Exit codes:
  0    done, or no dead task matches
  1    not confirmed, refused, no dead task has that --id, or rows were skipped
  2    invalid input, or the leader has no such queue
  3    the cluster was not reached, did not accept the caller, or timed out
  4    a batch may or may not have taken effect
  130  interrupted`,
} as const satisfies CommandDefinition;
