import { fileURLToPath } from 'node:url';
import {
  AdminServers,
  type AdminSettings,
  isUnreachable,
  resultOf,
} from '../../client/admin/admin-servers.ts';
import { clusterStatusOf } from '../../client/admin/cluster-status.ts';
import { GroupCaller } from '../../client/admin/group-caller.ts';
import { AdminRefused } from '../../common/admin/errors.ts';
import { BackupFailed, InvalidOptions } from '../../common/errors.ts';
import { assertOptions, requestOptions } from '../../common/option-checks.ts';
import type { CopyStatus } from '../../common/placement.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { GroupId } from '../../raft/identity.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { ServiceBackupHeader } from '../../storage/backup-format.ts';
import type { Dial, DialledReplica } from '../../transport/client-channel.ts';
import { isUrl } from '../options.ts';
import { BACKUP_CHANNEL } from './backup-channel.ts';
import { streamServiceBackup } from './backup-stream.ts';
import { chooseLastCopy, LAST_COPY_SURVEY_MS } from './last-copy.ts';

type Save = (chunks: AsyncIterable<Uint8Array>) => Promise<unknown>;

interface BackupSource {
  /** The groups that this instance uses. The members may have more. */
  readonly groups: readonly GroupId[];
  /** Returns the member that takes the backup of a group. */
  memberFor(group: GroupId, options: RequestOptions): Promise<DialledReplica>;
  /** Returns the settings that reach all members, or null if this instance knows that its own directory is intact. */
  allMembers(): Promise<AdminSettings | null>;
  readonly warn: (message: string) => void;
}

/** Takes the backups that an instance asks for, through its own member or over the network. */
export class InstanceBackups {
  readonly #caller: GroupCaller;
  readonly #source: BackupSource;
  /** True if the previous call went to a last copy. The next one then does not wait for a leader first. */
  #expectsLoss = false;

  constructor(settings: AdminSettings, source: BackupSource) {
    this.#caller = new GroupCaller(backupServers(settings), 'default', null);
    this.#source = source;
  }

  async take(to: string | URL | Save, options: RequestOptions): Promise<void> {
    assertOptions(options, requestOptions);
    const save = saveTo(to, options.signal, this.#source.warn);
    this.#expectsLoss = false;
    const takenAt = this.#caller.servers.settings.clock.wall();
    const groups = await this.#listGroups(options).catch(explain);
    const chunks = streamServiceBackup({ takenAt, groups }, (group) => this.#backupOf(group, options));
    let isComplete = false;
    async function* tracked(): AsyncGenerator<Uint8Array> {
      yield* chunks;
      isComplete = true;
    }
    try {
      await save(tracked());
    } finally {
      // This releases the member's snapshot.
      await chunks.return(undefined);
    }
    if (!isComplete)
      throw new BackupFailed('the function returned before it had read the backup to its end', {
        reason: 'interrupted',
      });
  }

  /** Fails the backups in progress. */
  close(): void {
    this.#caller.close();
  }

  async #listGroups(options: RequestOptions): Promise<ServiceBackupHeader['groups']> {
    const clusters = new Map<GroupId, string | null>(this.#source.groups.map((group) => [group, null]));
    await resultOf(this.#call('hosts.list', 'default', options), (page) => {
      for (const { group, clusterId } of page as CopyStatus[]) clusters.set(group, clusterId);
    });
    return Array.from(clusters, ([group, clusterId]) => {
      if (clusterId !== null) return { group, clusterId };
      throw new BackupFailed(
        `the member has no data of the group ${group} yet; \`kontiki status --service\` shows why`,
        { reason: 'nothing-applied' },
      );
    });
  }

  async *#backupOf(group: GroupId, options: RequestOptions): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#call('backup', group, options) as AsyncGenerator<Uint8Array>;
    } catch (error) {
      explain(error);
    }
  }

  async *#call(operation: string, group: GroupId, options: RequestOptions): AsyncGenerator<unknown> {
    if (this.#expectsLoss && (yield* this.#callLastCopy(operation, group, options))) return;
    let hasBegun = false;
    try {
      const on = (): Promise<DialledReplica> => this.#source.memberFor(group, options);
      const caller = new GroupCaller(this.#caller.servers, group, this.#caller);
      for await (const value of caller.call({ operation, on, changes: false }, options)) {
        hasBegun = true;
        yield value;
      }
    } catch (error) {
      const isFinal = hasBegun || options.signal?.aborted === true || error instanceof AdminRefused;
      if (isFinal || !(yield* this.#callLastCopy(operation, group, options))) throw error;
    }
  }

  /** Returns false if no member has lost its directory. */
  async *#callLastCopy(
    operation: string,
    group: GroupId,
    options: RequestOptions,
  ): AsyncGenerator<unknown, boolean> {
    const settings = await this.#source.allMembers();
    if (settings === null) return false;
    const caller = new GroupCaller(backupServers(settings), group, this.#caller);
    try {
      const scope = caller.open({ ...options, timeoutMs: LAST_COPY_SURVEY_MS });
      const survey = await caller.survey(scope).finally(() => scope.end());
      const copy = chooseLastCopy(clusterStatusOf(survey, null), group);
      this.#expectsLoss = copy !== null;
      if (copy === null) return false;
      if (operation === 'backup') this.#source.warn(copy.warning);
      const given = operation === 'backup' ? { consistency: 'local' } : {};
      yield* caller.call({ operation, on: copy.member, changes: false, arguments: () => given }, options);
      return true;
    } finally {
      caller.servers.close();
    }
  }
}

export function backupServers(settings: AdminSettings): AdminServers {
  const dial: Dial = (to, request, owner) => settings.dial(to, { ...request, group: BACKUP_CHANNEL }, owner);
  return new AdminServers({ ...settings, dial });
}

function saveTo(to: string | URL | Save, signal: AbortSignal | undefined, warn: BackupSource['warn']): Save {
  if (typeof to === 'function') return to;
  const path = isUrl(to) ? fileURLToPath(to.href) : to;
  // Few applications save a backup to a file, so the others do not load that code at their start.
  if (typeof path === 'string' && path !== '')
    return async (chunks) => (await import('./save-file.ts')).saveBackupFile(path, chunks, signal, warn);
  throw new InvalidOptions([`backup: expected the path of a file or a function, found ${formatValue(to)}`]);
}

function explain(cause: unknown): never {
  if (isUnreachable(cause))
    throw new BackupFailed(`the backup is incomplete; start again: ${messageOf(cause)}`, {
      reason: 'interrupted',
      cause,
    });
  throw cause;
}
