// A queue is a table of tasks, so queries, migrations and `kontiki rows` need nothing new.
import { isIntegerIn } from '../../raft/option-validation.ts';

/** A row of a queue. A task that has succeeded is deleted. */
export interface TaskRow<Payload = unknown> {
  id: string;
  /** A dead task has used up its attempts, and stays until it is deleted or added again. */
  state: 'waiting' | 'running' | 'dead';
  payload: Payload;
  group?: string | undefined;
  /** The number of attempts that have begun, without those that were handed back. */
  attempts: number;
  /** The leader's date when the task was added, in milliseconds. */
  addedAt: number;
  /** The date from which the next attempt may begin. It equals `addedAt` for a task without a delay. */
  dueAt: number;
  /** The task's place among the others. It rises with each `add`. */
  order: number;
  /** Why the latest attempt failed. */
  error?: string | undefined;
  /** How many attempts in a row have ended with the loss of their worker. */
  losses?: number | undefined;
  /** The token of the latest such attempt. Its worker may still report that the task was not to blame. */
  lost?: number | undefined;
  /** The fencing token of the latest attempt, and its worker's lease and round. */
  claim?: readonly [token: number, lease: number, round: number] | undefined;
  /** The leader's date when the running attempt began. */
  startedAt?: number | undefined;
  /** Why the task waits, if its other fields would mislead: for a date that a `put` has set, or only for its turn. */
  wait?: 'date' | 'turn' | undefined;
  /** The latest `add` with this id while the task runs. It takes effect when the attempt ends. */
  next?: Addition<Payload> | undefined;
}

/** The fields that an `add` gives a new task. */
export type Addition<Payload = unknown> = Pick<
  TaskRow<Payload>,
  'payload' | 'group' | 'addedAt' | 'dueAt' | 'order'
>;

/** The meaning of `TaskRow.claim`. All claims of one round have the same token. */
export interface Claim {
  readonly token: number;
  readonly lease: number;
  readonly round: number;
}

/** The lease in a claim that a `put` has ended. No report counts for such a claim. */
export const NO_LEASE = 0;

export const claimOf = ({ claim }: TaskRow): Claim | undefined =>
  claim && { token: claim[0], lease: claim[1], round: claim[2] };

export const storedClaim = ({ token, lease, round }: Claim): TaskRow['claim'] => [token, lease, round];

/**
 * Returns the date at which a running task began, if that is known. A leader of 0.13.0 writes no such date, and keeps that of an earlier
 * attempt, which then precedes the date of the retry.
 */
export function startOf({ state, startedAt, dueAt }: TaskRow): number | undefined {
  return state === 'running' && typeof startedAt === 'number' && startedAt >= dueAt ? startedAt : undefined;
}

/** The limit on the length of an id, and of the name of a group. */
export const NAME_LENGTH_MAX = 255;
export const A_NAME = `a string of 1 to ${NAME_LENGTH_MAX} characters`;

export function isName(text: unknown): text is string {
  return typeof text === 'string' && text !== '' && text.length <= NAME_LENGTH_MAX && text.isWellFormed();
}

type Flaw = readonly [field: string, expected: string];

/** Returns the first field that keeps a row from being a task, and what that field must be. It returns null for a task. */
export function flawOf(row: Partial<TaskRow>): Flaw | null {
  const { state, claim, next } = row;
  if (!isName(row.id)) return ['id', A_NAME];
  if (state !== 'waiting' && state !== 'running' && state !== 'dead')
    return ['state', "'waiting', 'running' or 'dead'"];
  if (!isIntegerIn(row.attempts, 0)) return ['attempts', A_COUNT];
  if (!isIntegerIn(row.losses ?? 0, 0)) return ['losses', A_COUNT];
  if (claim !== undefined && !isClaim(claim)) return ['claim', 'a list of three integers'];
  if (next !== undefined && flawOfAddition(Object(next)) !== null) return ['next', 'left as it was'];
  return flawOfAddition(row);
}

function flawOfAddition({ group, addedAt, dueAt, order }: Partial<Addition>): Flaw | null {
  if (group !== undefined && !isName(group)) return ['group', A_NAME];
  if (!Number.isFinite(addedAt)) return ['addedAt', A_DATE];
  if (!Number.isFinite(dueAt)) return ['dueAt', A_DATE];
  return Number.isFinite(order) ? null : ['order', 'a number'];
}

/** The fields that only some tasks have. */
export const OPTIONAL_FIELDS = ['error', 'losses', 'lost', 'claim', 'startedAt', 'wait', 'next'] as const;

/** A field that is set to `undefined` would be stored, and would show in an export. */
export function without(task: TaskRow, ...fields: readonly (typeof OPTIONAL_FIELDS)[number][]): TaskRow {
  let rest = task;
  for (const field of fields) {
    if (!(field in rest)) continue;
    const { [field]: _, ...others } = rest;
    rest = others;
  }
  return rest;
}

const A_COUNT = 'an integer that is not negative';
const A_DATE = 'a date in milliseconds';

const isClaim = (claim: unknown): boolean =>
  Array.isArray(claim) && claim.length === 3 && claim.every(Number.isSafeInteger);
