// The calls that keep a definition's leases. They travel as the input of a command with a name that no user's command can have.
import { CommandRefused } from '../../common/errors.ts';
import { isIntegerIn } from '../../raft/option-validation.ts';
import { isName } from '../declaration/task-row.ts';

/** The name of that command, and of the timers that end leases. */
export const LEASE_CALL = '#lease';

/** A worker's description of itself, for operators. `process` is `HOST:PID`, and empty in a simulation. A leader of 0.13.0 ignores it. */
export type WorkerLabel = readonly [process: string, concurrency: number, group: string | null];

export type LeaseCall =
  | readonly [action: 'grant', ttlMs: number, queue: string | null, worker?: WorkerLabel]
  | readonly [action: 'renew' | 'revoke', ids: readonly number[]];

/** `ids` has the new lease, or the given ones that had already ended. `dateMs` is the leader's date. */
export type LeaseAnswer = readonly [dateMs: number, ids: readonly number[]];

export function isWorkerLabel(label: unknown): label is WorkerLabel {
  const [process, concurrency, group, ...others] = Array.isArray(label) ? label : [];
  const isProcess = process === '' || isName(process);
  return isProcess && isIntegerIn(concurrency, 1) && (group === null || isName(group)) && others.length === 0;
}

/** The refusal of a call whose lease or attempt is over. The next holder may use the same idempotency key, so it leaves no record. */
export function fenced(kind: 'lease' | 'task', cause?: unknown): CommandRefused {
  const message = kind === 'lease' ? 'the lease has ended' : 'this attempt at the task is over';
  const refusal = new CommandRefused(`${message}, so the call was refused`, { reason: `${kind}-lost` });
  return cause === undefined ? refusal : Object.assign(refusal, { cause });
}
