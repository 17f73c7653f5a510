import type { ChangedPause } from '../../../src/definition/protocol/admin.ts';
import { formatValue } from '../../../src/raft/option-validation.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { withGroup } from '../cluster/diagnosis/diagnosis.ts';
import type { Inspector } from '../inspection/inspector.ts';
import { needsUpgrade } from '../inspection/needs-upgrade.ts';

interface Requested {
  readonly action: 'pause' | 'resume';
  readonly queue: string;
  readonly group: string | undefined;
}

export interface PauseOutcome extends ChangedPause {
  readonly action: Requested['action'];
  readonly group: string | null;
  /** Sentences that say what has happened. */
  readonly lines: readonly string[];
}

/** Pauses or resumes a queue, or one of its groups. Each undoes the other, so neither needs a confirmation. */
export async function pause(
  { cluster }: Inspector,
  requested: Requested,
  advisedGroup: string | undefined,
): Promise<PauseOutcome> {
  const { action, queue, group } = requested;
  const { isRepeated, ...answer } = await cluster
    .changePause({ action: `${action}-tasks`, table: queue, group })
    .catch((error: unknown) => {
      throw /does not know the request/.test(Object(error).message)
        ? needsUpgrade(error, 'the leader')
        : error;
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
          ...stillPaused(answer, group).map((line) => withGroup(line, advisedGroup)),
        ];
  return { ...answer, action, group: group ?? null, isChange, lines };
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
