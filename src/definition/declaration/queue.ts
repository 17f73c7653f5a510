import { InvalidOptions } from '../../common/errors.ts';
import { aBoolean, anInteger, type OptionTable, validateOptions } from '../../raft/option-validation.ts';
import { indexesOf } from './lanes.ts';
import type { DeclaredKeys, Table, TableDeclaration } from './tables.ts';
import type { TaskRow } from './task-row.ts';

/** The options of `queue`. They may change in any deploy. */
export interface QueueOptions {
  /** A task is dead once this many attempts have failed. Default: 20, which take about 30 to 60 minutes. */
  readonly attemptsMax?: number | undefined;
  /** The delay after the first failure. It doubles up to five minutes, and up to half of it is left out at random. Default: 1,000. */
  readonly retryMs?: number | undefined;
  /** An attempt that takes longer is aborted, and has failed. Default: 15 minutes. */
  readonly timeoutMs?: number | undefined;
  /** The most tasks of one group that are claimed at once, in all workers together. Default: no limit. */
  readonly groupConcurrency?: number | undefined;
  /** The tasks of a group run one at a time, in the order of their `add`. Default: false. */
  readonly ordered?: boolean | undefined;
}

export type QueueSettings = { readonly [Name in keyof QueueOptions]-?: NonNullable<QueueOptions[Name]> };

/** The options of a queue's `add`. */
export interface AddOptions {
  /** A waiting task with this id takes the payload, and a running one runs once more with it. Default: a random UUID. */
  readonly id?: string | undefined;
  /** A delay in milliseconds, or a date. Both are measured on the leader's wall clock. Default: at once. */
  readonly when?: number | Date | undefined;
  /** The groups take turns, and each can have a limit or an order. A worker that names a group gets only its tasks. */
  readonly group?: string | undefined;
}

/** `{ index: 'state', prefix: ['dead'] }` selects the tasks in one state, and the index `group` the waiting tasks of one group. */
interface QueueIndexes {
  readonly state: readonly [state: TaskRow['state']];
  readonly group: readonly [group: string];
}

/** A queue as a command, timer or migration sees it. */
export interface Queue<Payload = unknown> extends Table<TaskRow<Payload>, string, QueueIndexes> {
  /**
   * Adds a task, and returns its id. An attempt will begin with that id and that payload, unless a later `add` replaces it.
   *
   * @throws CommandRefused if the payload is not data, if the task exceeds 256 KiB, or if an option is invalid.
   */
  add(payload: Payload, options?: AddOptions): string;
  /**
   * Returns the task through which this command was called, as in `bind(task)`. Deleting it completes the task.
   *
   * @throws CommandRefused for any other call.
   */
  current(): TaskRow<Payload>;
  /** Replaces `groupConcurrency` for one group. 0 pauses the group, and `undefined` returns to the option. */
  setConcurrency(group: string, limit: number | undefined): void;
}

/** The result of `queue`. */
export interface QueueDeclaration<Payload> extends TableDeclaration<TaskRow<Payload>, string, QueueIndexes> {
  readonly queue: QueueSettings;
}

/** A timer of Node.js takes no longer delay. */
export const aDelay = anInteger(1, 2 ** 31 - 1);

const queueOptions: OptionTable<QueueOptions> = {
  attemptsMax: anInteger(1),
  retryMs: aDelay,
  timeoutMs: aDelay,
  groupConcurrency: anInteger(1),
  ordered: aBoolean,
};

/**
 * Declares a table of tasks, as in `tables: { mail: queue<Mail>() }`. It needs `replicate: 'writes'`. See docs/guide/queues.md.
 *
 * @throws InvalidOptions
 */
export function queue<Payload>(options: QueueOptions = {}): QueueDeclaration<Payload> {
  const problems = validateOptions(options, queueOptions);
  if (problems.length === 0 && options.ordered === true && options.groupConcurrency !== undefined)
    problems.push('groupConcurrency: an ordered group runs one task at a time, so leave it out');
  if (problems.length > 0) throw new InvalidOptions(problems.map((problem) => `queue: ${problem}`));
  const { attemptsMax = 20, retryMs = 1000, timeoutMs = 900_000 } = options;
  const { groupConcurrency = Infinity, ordered = false } = options;
  return {
    kind: 'table',
    key: (task) => task.id,
    indexes: indexesOf({ attemptsMax, ordered }) as QueueDeclaration<Payload>['indexes'],
    ...({ unread: 'payload' } satisfies Partial<DeclaredKeys>),
    queue: { attemptsMax, retryMs, timeoutMs, groupConcurrency, ordered },
  };
}
