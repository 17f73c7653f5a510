import type { DeadTasks, KeyParts, TaskSurvey } from '../../../src/definition/protocol/admin.ts';
import { sha256Of } from '../../../src/platform/bytes/digest.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { type ClusterContext, clusterCommand } from '../cluster/cluster-command.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { Output } from '../cluster/output.ts';
import { ClusterRows } from '../rows/cluster-rows.ts';
import type { tasks } from './commands.ts';
import { pause } from './pause.ts';

type Arguments = ArgumentsOf<typeof tasks>;
type Action = keyof typeof DONE;

interface Totals {
  changed: number;
  skipped: number;
  /** False if the answer to a batch was lost, so that `changed` may lack its tasks. */
  isExact: boolean;
}

const DONE = { retry: 'Retried', delete: 'Deleted' } as const;

/** `kontiki tasks`: retries or deletes the dead tasks that match, or pauses or resumes a queue. */
export function tasksCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const { action, queue, taskGroup: group, id, error, confirm } = args;
  const isPause = action === 'pause' || action === 'resume';
  const problems =
    isPause || Object.hasOwn(DONE, action)
      ? []
      : [`expected retry, delete, pause or resume, but found ${action}`];
  for (const [flag, value] of Object.entries({ id, error, confirm }))
    if (isPause && value !== undefined)
      problems.push(`--${flag}: ${action} takes a whole queue, or one --task-group`);
  const selection = { table: queue, group, id, error };
  const work = (context: ClusterContext): Promise<ExitCode> => {
    const rows = new ClusterRows(context);
    const done = isPause
      ? pause(rows, { action, queue, group }, context.output)
      : run(rows, { action: action as Action, selection, confirm }, context.output);
    return done.finally(() => rows.close());
  };
  return clusterCommand('tasks', args, env, work, { api: 'admin', problems });
}

async function run(
  rows: ClusterRows,
  requested: { readonly action: Action; readonly selection: DeadTasks; readonly confirm: string | undefined },
  output: Output,
): Promise<ExitCode> {
  const { action, selection, confirm } = requested;
  const tokenMax = Number.parseInt(confirm?.split('-')[1] ?? '', 36);
  const isConfirmed = confirm === phraseFor(action, selection, tokenMax);
  const selected = isConfirmed ? { ...selection, tokenMax } : selection;
  const survey = await rows.surveyTasks(selected, ({ examined, dead }) =>
    output.progress(() => `examined ${formatCount(examined)} of ${formatCounted(dead, 'dead task')}`),
  );
  const { dead, matching, errors } = survey;
  const queue = selection.table;
  const end = (phrase: string | null, totals: Totals, lines: readonly string[]): void =>
    output.result({ queue, action, dead, matching, errors, phrase, ...totals }, lines);
  const totals = { changed: 0, skipped: 0, isExact: true };

  if (matching === 0) {
    if (selection.id !== undefined && !isConfirmed) throw noSuchTask(selection);
    end(null, totals, [describeNone(queue, survey)]);
    return exitCode.ok;
  }
  if (!isConfirmed) {
    const phrase = phraseFor(action, selection, survey.tokenMax);
    end(phrase, totals, [...describePreview(action, queue, survey), ...askToConfirm(phrase, confirm)]);
    return exitCode.refused;
  }
  try {
    await change(rows, action, selected, totals, () =>
      output.progress(
        () =>
          `${DONE[action].toLowerCase()} ${formatCount(totals.changed)} of ${formatCounted(matching, 'task')}`,
      ),
    );
  } catch (error) {
    output.note(...describeDone(action, queue, totals), 'To continue, run the same command again.');
    throw error;
  }
  end(confirm, totals, describeDone(action, queue, totals));
  return totals.skipped === 0 ? exitCode.ok : exitCode.refused;
}

/** Sends one batch at a time, so the application's commands run in between. */
async function change(
  rows: ClusterRows,
  action: Action,
  selection: DeadTasks,
  totals: Totals,
  onBatch: () => void,
): Promise<void> {
  let after: KeyParts | undefined;
  for (let offset = 0; offset === 0 || after !== undefined; offset += 1) {
    const batch = await rows.changeTasks({ ...selection, action: `${action}-tasks`, after, offset });
    totals.changed += batch.changed;
    totals.skipped += batch.skipped;
    totals.isExact &&= !batch.isRepeated;
    after = batch.next ?? undefined;
    onBatch();
  }
}

/**
 * A phrase holds the greatest fencing token that the preview has shown, and no count. So it stays valid while further tasks die and
 * after an interruption, but covers no attempt that begins later.
 */
function phraseFor(action: Action, { table, group, id, error }: DeadTasks, tokenMax: number): string | null {
  if (!Number.isSafeInteger(tokenMax)) return null;
  const hash = sha256Of(JSON.stringify([action, table, group, id, error, tokenMax]));
  return `${action}-${tokenMax.toString(36)}-${hash.slice(0, 6)}`;
}

function noSuchTask({ table, id }: DeadTasks): CommandFailed {
  const message = `the queue ${table} has no matching dead task with the id ${JSON.stringify(id)}`;
  return new CommandFailed('KONTIKI_COMMAND_FAILED', message, { reason: 'not-found' });
}

function describeNone(queue: string, { dead }: TaskSurvey): string {
  const why = dead === 0 ? 'no dead task' : `${formatCounted(dead, 'dead task')}, but none that matches`;
  return `Nothing was changed, because the queue ${queue} has ${why}.`;
}

function describePreview(action: Action, queue: string, { dead, matching, errors }: TaskSurvey): string[] {
  const share = matching === dead ? '' : `${formatCount(matching)} of the `;
  const lines = errors.map(({ count, id, error }) => [
    '',
    formatCount(count),
    JSON.stringify(id),
    JSON.stringify(error),
  ]);
  const others = errors.reduce((left, { count }) => left - count, matching);
  return [
    `This will ${action} ${share}${formatCounted(dead, 'dead task')} of the queue ${queue}.`,
    ...table([['', 'TASKS', 'SUCH AS', 'LAST ERROR'], ...lines]),
    ...(others > 0 ? [`  and ${formatCounted(others, 'task')} with other errors`] : []),
    ...(action === 'delete'
      ? [`Deleting cannot be undone. \`kontiki rows ${queue} --index state dead\` exports the dead tasks.`]
      : []),
  ];
}

function askToConfirm(phrase: string | null, given: string | undefined): string[] {
  return [
    '',
    ...(given === undefined ? [] : [`--confirm ${given} does not match this action, queue and filters.`]),
    'Nothing was changed. To accept this and continue, run the same command again with',
    `  --confirm ${phrase}`,
  ];
}

function describeDone(action: Action, queue: string, { changed, skipped, isExact }: Totals): string[] {
  const done = `${DONE[action]} ${isExact ? '' : 'at least '}${formatCounted(changed, 'dead task')} of the queue ${queue}.`;
  const advice = 'Correct such a row with `kontiki rows put`, or delete it.';
  return skipped === 0
    ? [done]
    : [
        done,
        `Skipped ${formatCounted(skipped, 'row')}, which the queue refuses as too large or as no task. ${advice}`,
      ];
}
