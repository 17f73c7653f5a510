import type {
  MigrationProgress,
  MigrationWatch,
  TrialReport,
} from '../../common/admin/migration-progress.ts';
import { ActivationRefused, InvalidOptions } from '../../common/errors.ts';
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
  /** Also activates this command format of `sqlDatabase`. Format 3 rules out a return to 0.4.0. Default: the active one. */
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
  const given = { ...argumentsOf(options), ...(watcher && { watch: { waits: watcher.waits } }) };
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
  try {
    return await resultOf(caller.call(plan, options), (value) => {
      if (typeof value === 'string') trials.set(latest, { retryOf: value });
      else watcher?.onProgress(value as MigrationProgress);
    });
  } catch (error) {
    // A leader before 0.9.0 cannot be watched. Its refusal is the cause of the error if an earlier leader was lost.
    const isUnwatchable = [error, Object(error).cause].some((one) => lacks(one, /watch/));
    if (watcher !== undefined && isUnwatchable) return activateVersion(caller, version, options);
    throw explained(error, latest);
  }
}

/** Earlier releases refuse these arguments, so they are sent only if they are needed. */
function argumentsOf({ dryRun, stamps, journal, commandFormat }: AdminActivationOptions): object {
  const flags = Object.entries({ dryRun, stamps, journal }).filter(([, value]) => (value ?? false) !== false);
  return { ...Object.fromEntries(flags), ...(commandFormat !== undefined && { commandFormat }) };
}

function explained(error: unknown, leader: NodeId): unknown {
  const lacking = lacks(error, /stamps|journal|commandFormat/);
  if (lacking !== undefined) {
    const why = `the leader, ${leader}, runs a release of Kontiki that has no ${lacking}: upgrade every member first`;
    return new ActivationRefused(why, [leader], { reason: 'unsupported-version' });
  }
  if (lacks(error, /dryRun/) === undefined) return error;
  const why = `the leader, ${leader}, runs a release of Kontiki that has no dry run: upgrade it first`;
  return new ActivationRefused(why, [leader], { reason: 'no-trial-hook' });
}

/** Returns the argument that a leader has refused as unknown, if it is one of `names`. */
function lacks(error: unknown, names: RegExp): string | undefined {
  if (!(error instanceof InvalidOptions)) return undefined;
  return new RegExp(`(${names.source}): no such option`).exec(error.message)?.[1];
}
