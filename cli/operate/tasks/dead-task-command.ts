import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { withGroup } from '../cluster/diagnosis/diagnosis.ts';
import type { Output } from '../cluster/output.ts';
import type { Inspector } from '../inspection/inspector.ts';
import {
  changeDeadTasks,
  type DeadTaskPreview,
  type DeadTaskRequest,
  DONE,
  describeDone,
  describePreview,
  NO_CHANGE,
  previewDeadTasks,
} from './dead-tasks.ts';

/** `kontiki tasks retry` and `kontiki tasks delete`. */
export async function retryOrDelete(
  inspector: Inspector,
  request: DeadTaskRequest,
  output: Output,
  advisedGroup: string | undefined,
): Promise<ExitCode> {
  const preview = await previewDeadTasks(inspector, request, ({ examined, dead }) =>
    output.progress(() => `examined ${formatCount(examined)} of ${formatCounted(dead, 'dead task')}`),
  );
  const { action, dead, matching, errors, phrase } = preview;
  let totals = NO_CHANGE;
  const end = (lines: readonly string[], code: ExitCode): ExitCode => {
    output.result(
      { queue: preview.selection.table, action, dead, matching, errors, phrase, ...totals },
      lines,
    );
    return code;
  };
  if (matching === 0) return end([describePreview(preview)], exitCode.ok);
  if (!preview.isConfirmed)
    return end(
      [
        ...formatPreview(preview),
        ...warningsOf(preview, advisedGroup),
        ...askToConfirm(phrase, request.confirm, 'action, queue and filters'),
      ],
      exitCode.refused,
    );
  try {
    await changeDeadTasks(inspector, preview, (latest) => {
      totals = latest;
      output.progress(
        () =>
          `${DONE[action].toLowerCase()} ${formatCount(totals.changed)} of ${formatCounted(matching, 'task')}`,
      );
    });
  } catch (error) {
    output.note(...describeDone(preview, totals), 'To continue, run the same command again.');
    throw error;
  }
  return end(describeDone(preview, totals), totals.skipped === 0 ? exitCode.ok : exitCode.refused);
}

function formatPreview(preview: DeadTaskPreview): string[] {
  const { matching, errors } = preview;
  const lines = errors.map(({ count, id, error }) => [
    '',
    formatCount(count),
    JSON.stringify(id),
    JSON.stringify(error),
  ]);
  const others = errors.reduce((left, { count }) => left - count, matching);
  return [
    describePreview(preview),
    ...table([['', 'TASKS', 'SUCH AS', 'LAST ERROR'], ...lines]),
    ...(others > 0 ? [`  and ${formatCounted(others, 'task')} with other errors`] : []),
  ];
}

export function warningsOf(
  { action, selection }: DeadTaskPreview,
  advisedGroup: string | undefined,
): string[] {
  const warning = `Deleting cannot be undone. \`kontiki rows ${selection.table} --index state dead\` exports the dead tasks.`;
  return action === 'delete' ? [withGroup(warning, advisedGroup)] : [];
}

export function askToConfirm(phrase: string | null, given: string | undefined, subject: string): string[] {
  return [
    '',
    ...(given === undefined ? [] : [`--confirm ${given} does not match this ${subject}.`]),
    'Nothing was changed. To accept this and continue, run the same command again with',
    `  --confirm ${phrase}`,
  ];
}
