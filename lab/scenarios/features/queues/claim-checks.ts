import { describe, type ModelTask, type TaskModel } from './task-model.ts';
import type { Verdicts } from './verdicts.ts';

export interface ClaimSetting {
  readonly dateMs: number;
  /** The group that the worker has named. */
  readonly group: string | undefined;
  /** False if a date may step, so that dates say nothing about the order of two entries. */
  readonly areDatesSteady: boolean;
}

/** Judges whether a waiting task may be claimed. */
export function checkClaim(
  verdicts: Verdicts,
  model: TaskModel,
  task: ModelTask,
  setting: ClaimSetting,
): void {
  const { stopped } = model.state;
  const { id, group, notBeforeMs } = task;
  const others = model.tasksOf(group).filter((other) => other !== task);
  const claimed = (detail: string): string => `${describe(task)} was claimed ${detail}`;
  verdicts.require('claims-last', !stopped.has(id), () => claimed('while its stopped claim lasts'));

  const earlyMs = (notBeforeMs ?? 0) - setting.dateMs;
  verdicts.require('dates-obeyed', earlyMs <= 0, () => claimed(`${earlyMs} ms before its date`));

  const claims =
    others.filter(({ state }) => state === 'running').length +
    [...stopped.values()].filter((claim) => claim.group === group).length;
  const limit = model.limitOf(group);
  verdicts.require('limits-hold', claims < limit, () =>
    claimed(`beside ${claims} claims, with a limit of ${limit}`),
  );
  verdicts.require('limits-hold', !model.isPaused(group), () => claimed('during a pause'));
  verdicts.require('limits-hold', (setting.group ?? group) === group, () =>
    claimed(`by a worker of the group ${setting.group}`),
  );

  const isOrdered = model.settings.ordered && group !== undefined;
  const passed = others.find((other) =>
    isOrdered
      ? holdsUp(other, task, setting.areDatesSteady)
      : other.stage === 'new' &&
        task.stage === 'new' &&
        wasAddedBefore(other, task) &&
        !stopped.has(other.id),
  );
  verdicts.require(isOrdered ? 'order-kept' : 'dates-obeyed', passed === undefined, () =>
    claimed(`before ${describe(passed)}`),
  );
}

const wasAddedBefore = (one: ModelTask, other: ModelTask): boolean =>
  one.place !== null && other.place !== null && one.place < other.place;

/** In an ordered group, a delayed task stands where a task would that was added at its date. */
function holdsUp(other: ModelTask, task: ModelTask, areDatesSteady: boolean): boolean {
  if (other.state === 'dead') return true;
  const joinMsOf = ({ stage, notBeforeMs, addedMs }: ModelTask): number =>
    stage === 'delayed' ? (notBeforeMs as number) : addedMs;
  const isEarlier = areDatesSteady && task.place !== null && joinMsOf(other) < joinMsOf(task);
  if (other.stage === 'delayed') return task.stage !== 'used' && isEarlier;
  return wasAddedBefore(other, task) || (task.stage === 'delayed' && other.place !== null && isEarlier);
}
