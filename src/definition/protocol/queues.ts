// The calls of a worker. Both have the name `QUEUE/GROUP`, in which the group is empty for the whole queue. No user's command can have
// such a name, and a member can check a caller's grants for it without knowing the queue.
import { isIntegerIn } from '../../raft/option-validation.ts';
import { NAME_PATTERN } from '../base/envelope.ts';
import { isName } from '../declaration/task-row.ts';

export interface QueueAddress {
  readonly queue: string;
  readonly group: string | undefined;
}

/** The input of a worker's only command, which reports on attempts and then claims up to `free` tasks. */
export type Round = readonly [lease: number, round: number, free: number, reports: readonly Report[]];
/** The outcome is true for a success, the message of a failure, or false for a task that is handed back without blame. */
export type Report = readonly [
  id: string,
  token: number,
  outcome: boolean | string,
  unansweredRound?: number,
];
/** `tasks` has the stored rows, so that the leader need not weigh their payloads. */
export type RoundAnswer = readonly [dateMs: number, reportsTaken: number, tasks: readonly Uint8Array[]];
/**
 * The answer to a worker's only query. A task that the worker may claim is due from the first date on, and also before the second.
 * Null means no such task. A worker of 0.13.0 reads only the dates.
 */
export type NextDue = readonly [fromMs: number, beforeMs: number, stopped?: readonly Stopped[]] | null;
/** A claim whose task was deleted or stopped. One token covers all claims of a round, so it needs the id. */
export type Stopped = readonly [id: string, token: number, lease: number];

export const TASKS_PER_ROUND = 256;
const ERROR_LENGTH_MAX = 200;

export const callNameOf = ({ queue, group = '' }: QueueAddress): string => `${queue}/${group}`;

/** Returns null unless this is the name of a worker's call. */
export function addressIn(name: string): QueueAddress | null {
  const slash = name.indexOf('/');
  if (slash < 0) return null;
  const [queue, group] = [name.slice(0, slash), name.slice(slash + 1)];
  if (!NAME_PATTERN.test(queue) || (group !== '' && !isName(group))) return null;
  return { queue, group: group === '' ? undefined : group };
}

/**
 * Hands back whatever a round has claimed whose answer never arrived. The lease stands in place of a token, which no claim has, so a leader
 * of 0.13.0 ignores this report.
 */
export const unansweredReport = (lease: number, round: number): Report => ['-', lease, false, round];

export const storedError = (message: string): string => message.slice(0, ERROR_LENGTH_MAX).toWellFormed();

export function isRound(input: unknown): input is Round {
  const [lease, round, free, reports] = Array.isArray(input) ? input : [];
  return (
    Number.isSafeInteger(lease) &&
    isIntegerIn(round, 1) &&
    isIntegerIn(free, 0, TASKS_PER_ROUND) &&
    Array.isArray(reports) &&
    reports.length <= TASKS_PER_ROUND &&
    reports.every(isReport)
  );
}

function isReport(report: unknown): boolean {
  const [id, token, outcome, round = 1] = Array.isArray(report) ? report : [];
  return (
    isName(id) &&
    Number.isSafeInteger(token) &&
    isIntegerIn(round, 1) &&
    (typeof outcome === 'boolean' || typeof outcome === 'string')
  );
}
