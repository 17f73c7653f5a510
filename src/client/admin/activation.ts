import type {
  MigrationProgress,
  MigrationWatch,
  TrialReport,
} from '../../common/admin/migration-progress.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { NodeId } from '../../raft/identity.ts';
import { resultOf } from './admin-servers.ts';
import type { CallPlan, GroupCaller } from './group-caller.ts';

export interface AdminActivationOptions extends RequestOptions {
  /** Polls the members and tries the migration, but activates nothing. Default: false. */
  readonly dryRun?: boolean | undefined;
  /** Also activates stamps, for which the version may be the active one. Default: false. */
  readonly stamps?: boolean | undefined;
  /** Starts the journal of a `sqlDatabase` that has none. The version must then be the active one. Default: false. */
  readonly journal?: boolean | undefined;
  /** Also activates this command format of `sqlDatabase`. Default: the active one. */
  readonly commandFormat?: number | undefined;
}

export interface MigrationWatcher extends MigrationWatch {
  onProgress(progress: MigrationProgress): void;
}

/** A synchronous migration can report nothing. By default, the followers wait this long for its leader, and so does a watcher. */
const SILENT_MIGRATION_MS = 60_000;

/** Activates a version. Returns a report only to the watcher of a dry run, and only if the leader has made one. */
export async function activateVersion(
  caller: GroupCaller,
  version: number,
  options: AdminActivationOptions,
  watcher?: MigrationWatcher,
): Promise<TrialReport | undefined> {
  const { dryRun, stamps, journal, commandFormat } = options;
  const given = {
    dryRun,
    stamps,
    journal,
    commandFormat,
    ...(watcher && { watch: { waits: watcher.waits } }),
  };
  let latest: NodeId = '';
  const trials = new Map<NodeId, { readonly retryOf: unknown }>();
  const plan: CallPlan = {
    operation: 'activateVersion',
    changes: options.dryRun !== true,
    doublesTimeout: true,
    afterProgressMs: watcher?.waits ? SILENT_MIGRATION_MS : undefined,
    arguments: (_before, on) => {
      latest = on;
      return { version, ...given, ...trials.get(on) };
    },
  };
  return resultOf(caller.call(plan, options), (value) => {
    if (typeof value === 'string') trials.set(latest, { retryOf: value });
    else watcher?.onProgress(value as MigrationProgress);
  });
}
