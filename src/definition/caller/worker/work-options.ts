import { types } from 'node:util';
import { InvalidOptions } from '../../../common/errors.ts';
import { anInteger, expecting, type OptionTable, validateOptions } from '../../../raft/option-validation.ts';
import { aDelay, type QueueSettings } from '../../declaration/queue.ts';
import { A_NAME, isName } from '../../declaration/task-row.ts';
import type { QueueAddress } from '../../protocol/queues.ts';
import { aTimeToLive } from '../leases/hold-lease.ts';

/** The options of a queue's `work`. */
export interface WorkOptions {
  /** Closes the worker. It claims no more, waits for its tasks, and aborts their signals after `graceMs`. */
  readonly signal?: AbortSignal | undefined;
  /** The most tasks that run at once. Default: 1. */
  readonly concurrency?: number | undefined;
  /** Limits the worker to the tasks of this group. Default: it takes all tasks. */
  readonly group?: string;
  /** For how long the tasks of a worker that has died stay with it. Default: 10,000. */
  readonly ttlMs?: number | undefined;
  /** Replaces the queue's `timeoutMs` for this worker. */
  readonly timeoutMs?: number | undefined;
  /** For how long a worker that closes lets its tasks run before it aborts their signals. Default: 5,000. */
  readonly graceMs?: number | undefined;
}

export interface WorkSettings extends QueueAddress, Pick<WorkOptions, 'signal' | 'ttlMs'> {
  readonly concurrency: number;
  readonly timeoutMs: number;
  readonly graceMs: number;
}

const workOptions: OptionTable<WorkOptions> = {
  signal: expecting('an AbortSignal', (value) => typeof Object(value).addEventListener === 'function'),
  concurrency: anInteger(1),
  group: expecting(A_NAME, isName),
  ttlMs: aTimeToLive,
  timeoutMs: aDelay,
  graceMs: anInteger(0, 2 ** 31 - 1),
};

/** @throws InvalidOptions */
export function workSettings(
  [queue, declared]: readonly [string, QueueSettings],
  handler: unknown,
  options: WorkOptions,
): WorkSettings {
  const problems = validateOptions(options, workOptions);
  if (typeof handler !== 'function') problems.unshift('expected a function as the first argument');
  // A generator returns before its body has run, so each of its tasks would be deleted undone.
  if (types.isGeneratorFunction(handler)) problems.unshift('expected a function that is no generator');
  // A group that is undefined usually comes from a missing setting, and its worker would take the tasks of all groups.
  if ('group' in Object(options) && options.group === undefined)
    problems.push('group: it is undefined. To work on the whole queue, leave it out');
  if (problems.length > 0) throw new InvalidOptions(problems.map((problem) => `${queue}.work: ${problem}`));
  const { signal, concurrency = 1, group, ttlMs, timeoutMs = declared.timeoutMs, graceMs = 5000 } = options;
  return { queue, group, signal, concurrency, ttlMs, timeoutMs, graceMs };
}
