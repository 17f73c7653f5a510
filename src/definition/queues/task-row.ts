// A queue is a table of tasks. Its rows are all of its state, so queries, migrations and `kontiki rows` need nothing new.
import { isIntegerIn } from '../../raft/option-validation.ts';

/** A row of a queue. A task that has succeeded is deleted. */
export interface TaskRow<Payload = unknown> {
  id: string;
  /** A dead task has used up its attempts, and stays until it is deleted or added again. */
  state: 'waiting' | 'running' | 'dead';
  payload: Payload;
  group?: string | undefined;
  /** The number of attempts that have begun. */
  attempts: number;
  /** The leader's date when the task was added, in milliseconds. */
  addedAt: number;
  /** The date from which the next attempt may begin. It equals `addedAt` for a task without a delay. */
  dueAt: number;
  /** Orders the tasks that have the same `dueAt`. */
  order: number;
  /** Why the latest attempt failed. */
  error?: string | undefined;
  /** How many attempts in a row have ended with the loss of their worker. */
  losses?: number | undefined;
  /** The fencing token of the latest attempt, and its worker's lease and round. */
  claim?: readonly [token: number, lease: number, round: number] | undefined;
}

/** The lease in a claim that a `put` has ended. No report counts for such a claim. */
export const NO_LEASE = 0;

/** The limit on the length of an id, and of the name of a group. */
export const NAME_LENGTH_MAX = 255;
export const A_NAME = `a string of 1 to ${NAME_LENGTH_MAX} characters`;

export function isName(text: unknown): text is string {
  return typeof text === 'string' && text !== '' && text.length <= NAME_LENGTH_MAX && text.isWellFormed();
}

/** Returns the first field that keeps a row from being a task, and what that field must be. It returns null for a task. */
export function flawOf(row: Partial<TaskRow>): readonly [field: string, expected: string] | null {
  const { state, claim } = row;
  if (!isName(row.id)) return ['id', A_NAME];
  if (state !== 'waiting' && state !== 'running' && state !== 'dead')
    return ['state', "'waiting', 'running' or 'dead'"];
  if (row.group !== undefined && !isName(row.group)) return ['group', A_NAME];
  if (!isIntegerIn(row.attempts, 0)) return ['attempts', A_COUNT];
  if (!isIntegerIn(row.losses ?? 0, 0)) return ['losses', A_COUNT];
  if (!Number.isFinite(row.addedAt)) return ['addedAt', A_DATE];
  if (!Number.isFinite(row.dueAt)) return ['dueAt', A_DATE];
  if (!Number.isFinite(row.order)) return ['order', 'a number'];
  return claim === undefined || isClaim(claim) ? null : ['claim', 'a list of three integers'];
}

/** A field that is set to `undefined` would be stored, and would show in an export. */
export function without(field: 'losses' | 'claim', { [field]: _, ...rest }: TaskRow): TaskRow {
  return rest;
}

const A_COUNT = 'an integer that is not negative';
const A_DATE = 'a date in milliseconds';

const isClaim = (claim: unknown): boolean =>
  Array.isArray(claim) && claim.length === 3 && claim.every(Number.isSafeInteger);
