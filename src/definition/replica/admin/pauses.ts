import { InvalidOptions } from '../../../common/errors.ts';
import { A_NAME, isName } from '../../declaration/task-row.ts';
import type { ChangedPause, Pause } from '../../protocol/admin.ts';
import { WHOLE_QUEUE } from '../queues/group-limits.ts';
import { findQueue, type Tables } from './visible-tables.ts';

export function isPause(request: object): request is Pause {
  const { action } = request as Pause;
  return action === 'pause-tasks' || action === 'resume-tasks';
}

/** Running tasks go on, and the limits of `setConcurrency` stay. The caller is within `Database.atomically`. @throws InvalidOptions */
export function changePause(tables: Tables, { action, table, group }: Pause): ChangedPause {
  const { limits, store } = findQueue(tables, table);
  if (group !== undefined && !isName(group)) throw new InvalidOptions([`a group is ${A_NAME}`]);
  const isChange = limits.setPaused(group ?? WHOLE_QUEUE, action === 'pause-tasks');
  return {
    queue: store.name,
    isChange,
    isQueuePaused: limits.isQueuePaused,
    pausedGroups: limits.pausedGroups,
  };
}
