import { Retired, StateDamaged, StateMachineFailed } from '../../common/errors.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import type { HostControl } from '../../host/host-owner.ts';
import { isFailedCommit } from '../../node/persistence/persistent-state.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import { Timer } from '../../platform/timer.ts';
import { classifyError } from '../../sqlite/base/driver.ts';
import { StorageFailed, StorageRefused } from '../../storage/errors.ts';
import type { FromMember } from '../messages.ts';
import type { ServiceGroup } from '../options.ts';
import { FailedMembers } from './failed-members.ts';

const REOPEN_DELAYS = { fromMs: 500, toMs: 30_000 };
/** The backoff starts over for a group that has not failed for this long. */
const STABLE_MS = 4 * REOPEN_DELAYS.toMs;
const HELD_CHECK_MS = 1000;

interface Policy {
  readonly id: string;
  /** Returns the status of the group's local replica, or undefined if none is running. */
  statusOf(group: string): NodeStatus | undefined;
  readonly isolates: boolean;
  /**
   * The groups that have run a state machine in the user's memory. It may keep its state in variables of its module,
   * onto which a reopened replica would replay the log.
   */
  readonly needsRestart: ReadonlySet<string>;
}

interface Failure {
  readonly at: number;
  readonly count: number;
}

/** Decides what a member does when the replica of one of its groups stops: fail, go on without it, or reopen it. */
export class StoppedGroups {
  readonly #host: HostControl;
  readonly #policy: Policy;
  readonly #post: (message: FromMember) => void;
  readonly #isolated = new Set<string>();
  /** The groups that are being reopened after a failed commit, which a command may have caused. */
  readonly #suspect = new Set<string>();
  readonly #members: FailedMembers;
  readonly #failures = new Map<string, Failure>();
  readonly #timers = new Map<string, Timer>();
  #isClosed = false;

  constructor(host: HostControl, policy: Policy, post: (message: FromMember) => void) {
    this.#host = host;
    this.#policy = policy;
    this.#post = post;
    this.#members = new FailedMembers(host, {
      id: policy.id,
      configuration: () => policy.statusOf('default')?.configuration,
      failedGroups: () => this.#failedGroups(),
    });
  }

  /** Whether a command has probably stopped the group on all members, so that no other member serves it either. */
  isStoppedByCommand(group: string): boolean {
    return this.#isolated.has(group) || (this.#policy.isolates && this.#members.haveStopped(group));
  }

  /** Whether the member has ever had to reopen the group. */
  isReopened(group: string): boolean {
    return this.#failures.has(group);
  }

  /** The end of the process would take the other groups' last copies with it, so the decision waits for those. */
  async onStopped(group: string, error: unknown): Promise<void> {
    if (await this.#host.storage.holdsLastCopy())
      this.#after(HELD_CHECK_MS, group, () => this.onStopped(group, error));
    else if (!this.contain(group, error)) this.#post({ kind: 'failed', error, group });
  }

  /** Returns false if the whole member must fail. `default` runs none of the user's code, so a restart is its remedy. */
  contain(group: string, error: unknown): boolean {
    const { isolates, needsRestart } = this.#policy;
    if (!isolates || group === 'default') return false;
    // A state machine in memory has no files, so an I/O error that it throws may come from a command.
    const isOfCommand = needsRestart.has(group) && Object(error).reason === 'apply-failed';
    if (!isOfCommand && isStorageFailure(error)) {
      if (needsRestart.has(group)) return false;
      if (isFailedCommit(error) && !isOfFiles(error.cause)) this.#suspect.add(group);
      else this.#suspect.delete(group);
      this.#reopenLater(group, error);
    } else if (!this.#isolated.has(group)) {
      this.#isolated.add(group);
      this.#post({ kind: 'isolated', group: group as ServiceGroup, error });
    }
    if (!this.#isClosed) this.#members.announce();
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.#members.close();
    for (const timer of this.#timers.values()) timer.stop();
  }

  #failedGroups(): string[] {
    // A replica that is ready has applied the entry at which it failed.
    for (const group of this.#suspect)
      if (this.#policy.statusOf(group)?.notReady === null) this.#suspect.delete(group);
    return [...this.#isolated, ...this.#suspect];
  }

  #reopenLater(group: string, error: unknown): void {
    const at = this.#host.clock.now();
    const last = this.#failures.get(group);
    const count = last !== undefined && at - last.at < STABLE_MS ? last.count + 1 : 0;
    const delayMs = backoffMs(REOPEN_DELAYS, count);
    this.#failures.set(group, { at, count });
    const text = `the storage of group ${group} has failed, and its replica is reopened in ${delayMs} ms: ${messageOf(error)}`;
    this.#post({ kind: 'log', level: 'error', fields: { group }, text });
    this.#after(delayMs, group, () => this.#host.groups.reopen(group));
  }

  #after(delayMs: number, group: string, action: () => unknown): void {
    if (this.#isClosed) return;
    const timer = this.#timers.getOrInsertComputed(group, () => new Timer(this.#host.clock));
    timer.start(delayMs, action);
  }
}

const STORAGE_REASONS = ['persistence-failed', 'snapshot-lost', 'state-mismatch', 'quarantine-full'];
const STORAGE_CODES = /^(EIO|ENOSPC|EDQUOT|EROFS|LEVEL_IO_ERROR|LEVEL_CORRUPTION)$/;
const CAUSES_MAX = 8;
const BUGS = [TypeError, RangeError, ReferenceError];

/** Whether an error may come from this member's own files, so that reopening can help. Any other comes from a command. */
export function isStorageFailure(error: unknown, depth = 0): boolean {
  if ([StorageRefused, StorageFailed, StateDamaged, Retired].some((type) => error instanceof type))
    return true;
  // A programming error in `commit` is usually about a value that it cannot encode.
  if (isFailedCommit(error) && BUGS.some((type) => error.cause instanceof type)) return false;
  if (error instanceof StateMachineFailed && STORAGE_REASONS.includes(error.reason)) return true;
  const code = codeOf(error) ?? '';
  if (STORAGE_CODES.test(code) || (code.includes('SQLITE_') && classifyError(error) !== 'statement'))
    return true;
  return depth < CAUSES_MAX && error instanceof Error && isStorageFailure(error.cause, depth + 1);
}

/** Whether the cause of a failed commit is known to be the member's files or its connection to a database. */
function isOfFiles(cause: unknown): boolean {
  return isStorageFailure(cause) || typeof Object(cause).syscall === 'string';
}
