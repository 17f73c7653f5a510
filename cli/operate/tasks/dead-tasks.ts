// The preview and the confirmed change of dead tasks, as plain data.
import type { DeadTasks, KeyParts, TaskSurvey } from '../../../src/definition/protocol/admin.ts';
import { sha256Of } from '../../../src/platform/bytes/digest.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { Inspector } from '../inspection/inspector.ts';

export interface DeadTaskRequest {
  readonly action: 'retry' | 'delete';
  readonly selection: DeadTasks;
  /** The phrase of an earlier preview. */
  readonly confirm?: string | undefined;
}

export interface DeadTaskPreview extends TaskSurvey {
  readonly action: DeadTaskRequest['action'];
  /** Once the request is confirmed, this covers only the tasks of its first preview. */
  readonly selection: DeadTasks;
  readonly isConfirmed: boolean;
  /** The phrase that confirms the change, or null if no task matches. */
  readonly phrase: string | null;
}

export interface Totals {
  readonly changed: number;
  readonly skipped: number;
  /** False if the answer to a batch was lost, so that `changed` may lack its tasks. */
  readonly isExact: boolean;
}

export const NO_CHANGE: Totals = { changed: 0, skipped: 0, isExact: true };
export const DONE = { retry: 'Retried', delete: 'Deleted' } as const;

/** Changes nothing. @throws CommandFailed if the request names an id that no matching dead task has. */
export async function previewDeadTasks(
  inspector: Inspector,
  { action, selection: given, confirm }: DeadTaskRequest,
  onStep?: (survey: TaskSurvey) => void,
): Promise<DeadTaskPreview> {
  const tokenMax = Number.parseInt(confirm?.split('-')[1] ?? '', 36);
  const isConfirmed = confirm === phraseFor(action, given, tokenMax);
  const selection = isConfirmed ? { ...given, tokenMax } : given;
  const survey = await inspector.survey(selection, onStep);
  if (survey.matching === 0 && given.id !== undefined && !isConfirmed) throw noSuchTask(given);
  const phrase = phraseFor(action, given, isConfirmed ? tokenMax : survey.tokenMax);
  return { ...survey, action, selection, isConfirmed, phrase: survey.matching === 0 ? null : phrase };
}

/** Makes the change of a confirmed preview. It sends one batch at a time, so the application's commands run in between. */
export async function changeDeadTasks(
  { cluster }: Inspector,
  { action, selection, isConfirmed }: DeadTaskPreview,
  onBatch?: (totals: Totals) => void,
): Promise<Totals> {
  let totals = NO_CHANGE;
  let after: KeyParts | undefined;
  for (let offset = 0; isConfirmed && (offset === 0 || after !== undefined); offset += 1) {
    const batch = await cluster.changeTasks({ ...selection, action: `${action}-tasks`, after, offset });
    totals = {
      changed: totals.changed + batch.changed,
      skipped: totals.skipped + batch.skipped,
      isExact: totals.isExact && !batch.isRepeated,
    };
    after = batch.next ?? undefined;
    onBatch?.(totals);
  }
  return totals;
}

/** Returns a sentence on what a confirmation will do, or on why there is nothing to do. */
export function describePreview({
  action,
  selection: { table: queue },
  dead,
  matching,
}: DeadTaskPreview): string {
  const share = matching === dead ? '' : `${formatCount(matching)} of the `;
  if (matching > 0)
    return `This will ${action} ${share}${formatCounted(dead, 'dead task')} of the queue ${queue}.`;
  const why = dead === 0 ? 'no dead task' : `${formatCounted(dead, 'dead task')}, but none that matches`;
  return `Nothing was changed, because the queue ${queue} has ${why}.`;
}

export function describeDone(
  { action, selection: { table: queue } }: DeadTaskPreview,
  { changed, skipped, isExact }: Totals,
): string[] {
  const done = `${DONE[action]} ${isExact ? '' : 'at least '}${formatCounted(changed, 'dead task')} of the queue ${queue}.`;
  const advice = 'Correct such a row with `kontiki rows put`, or delete it.';
  return skipped === 0
    ? [done]
    : [
        done,
        `Skipped ${formatCounted(skipped, 'row')}, which the queue refuses as too large or as no task. ${advice}`,
      ];
}

/**
 * A phrase holds the greatest fencing token that the preview has shown, and no count. So it stays valid while further tasks die and
 * after an interruption, but covers no attempt that begins later.
 */
function phraseFor(action: string, { table, group, id, error }: DeadTasks, tokenMax: number): string | null {
  if (!Number.isSafeInteger(tokenMax)) return null;
  const hash = sha256Of(JSON.stringify([action, table, group, id, error, tokenMax]));
  return `${action}-${tokenMax.toString(36)}-${hash.slice(0, 6)}`;
}

function noSuchTask({ table, id }: DeadTasks): CommandFailed {
  const message = `the queue ${table} has no matching dead task with the id ${JSON.stringify(id)}`;
  return new CommandFailed('KONTIKI_COMMAND_FAILED', message, { reason: 'not-found' });
}
