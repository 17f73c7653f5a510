import { InvalidOptions } from '../../../common/errors.ts';
import { isIntegerIn } from '../../../raft/option-validation.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import { asData } from '../../base/data.ts';
import { A_NAME, claimOf, isName } from '../../declaration/task-row.ts';
import type { EndedLeases, LeaseBatch, Stop, StoppedTask } from '../../protocol/admin.ts';
import type { LeaseRow } from '../leases/lease-table.ts';
import { findQueue, type Tables } from './visible-tables.ts';

/** This fits into the reserve of a task (queues/reserve.ts). */
const STOPPED = 'an operator has stopped it';
const BATCH_LEASES_MAX = 100;
/** An entry needs at most this much for a lease besides its row. */
const LEASE_BYTES = 128;

export const isStop = (request: object): request is Stop => (request as Stop).action === 'stop-task';

export const isLeaseBatch = (request: object): request is LeaseBatch =>
  (request as LeaseBatch).action === 'end-leases';

/** Stores the task as dead, as a handler's `put` would. The caller is within `Database.atomically`. @throws InvalidOptions */
export function stopTask(tables: Tables, { table, id, token }: Stop): StoppedTask {
  const queue = findQueue(tables, table);
  if (!isName(id)) throw new InvalidOptions([`an id is ${A_NAME}`]);
  const task = queue.get(id);
  const isChange = task?.state === 'running' && claimOf(task)?.token === token;
  if (isChange) {
    queue.store.put(asData({ ...task, state: 'dead', error: STOPPED }, table), tables.database.undo);
    queue.settle();
  }
  return { isChange, state: queue.get(id)?.state ?? null };
}

/**
 * Ends the next leases of a caller. Their timers release what they hold, so a `leaseEnded` that fails cannot keep a lease alive. A holder
 * learns of the end only from its next call, and until then only the fence stops it. The caller is within `Database.atomically`.
 *
 * @throws InvalidOptions
 */
export function endLeases({ holders, leader }: Tables, batch: LeaseBatch, meta: CallMeta): EndedLeases {
  const { caller, idMax, after } = batch;
  if (!isName(caller) || !isIntegerIn(idMax, 0) || !isIntegerIn(after ?? 0, 0))
    throw new InvalidOptions(['expected the name of a caller, and the ids of leases']);
  const chosen: LeaseRow[] = [];
  let bytesLeft = leader.entryBytesMax / 4;
  let hasMore = false;
  for (const lease of holders.leases.lasting('caller', caller, after)) {
    if (lease.id > idMax) break;
    hasMore = chosen.length === BATCH_LEASES_MAX || bytesLeft <= 0;
    if (hasMore) break;
    chosen.push(lease);
    bytesLeft -= LEASE_BYTES + Buffer.byteLength(JSON.stringify(lease));
  }
  for (const lease of chosen) holders.leases.endAndReleaseLater(lease, meta);
  return { ended: chosen.length, next: hasMore ? (chosen.at(-1) as LeaseRow).id : null };
}
