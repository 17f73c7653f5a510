import type { ChangedPause } from '../../../src/definition/protocol/admin.ts';
import { formatValue } from '../../../src/raft/option-validation.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { Output } from '../cluster/output.ts';
import type { ClusterRows } from '../rows/cluster-rows.ts';

interface Requested {
  readonly action: 'pause' | 'resume';
  readonly queue: string;
  readonly group: string | undefined;
}

/** Pauses or resumes a queue, or one of its groups. Each undoes the other, so neither needs a confirmation. */
export async function pause(rows: ClusterRows, requested: Requested, output: Output): Promise<ExitCode> {
  const { action, queue, group } = requested;
  const { isRepeated, ...answer } = await rows.changePause({
    action: `${action}-tasks`,
    table: queue,
    group,
  });
  // An attempt whose answer was lost may have made the change.
  const isChange = answer.isChange || isRepeated;
  const subject = `${group === undefined ? '' : `group ${formatValue(group)} of the `}queue ${queue}`;
  const lines =
    action === 'pause'
      ? [
          isChange
            ? `Paused the ${subject}. Tasks that are running go on.`
            : `The ${subject} is already paused.`,
        ]
      : [
          isChange ? `Resumed the ${subject}.` : `The ${subject} was not paused.`,
          ...stillPaused(answer, group),
        ];
  output.result({ ...answer, action, group: group ?? null, isChange }, lines);
  return exitCode.ok;
}

function stillPaused(
  { queue, isQueuePaused, pausedGroups }: ChangedPause,
  group: string | undefined,
): string[] {
  if (isQueuePaused)
    return [`The whole queue is still paused. To end that, run \`kontiki tasks resume ${queue}\`.`];
  if (group !== undefined || pausedGroups === 0) return [];
  return [`It still has ${formatCounted(pausedGroups, 'paused group')}. Name each with --task-group.`];
}
