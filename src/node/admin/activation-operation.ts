import type {
  MigrationProgress,
  MigrationWatch,
  TrialReport,
} from '../../common/admin/migration-progress.ts';
import { ActivationRefused } from '../../common/errors.ts';
import { Timer } from '../../platform/timer.ts';
import { PROGRESS_MARK } from '../versions/activation-request.ts';
import type { AdminCall } from './admin-call.ts';
import type { AdminTarget } from './admin-target.ts';

const REPORT_EVERY_MS = 500;
const NOT_BEGUN: MigrationProgress = { phase: 'trial', bytes: 0, rowsRead: 0, rowsWritten: 0 };

interface Trial {
  readonly id: string;
  readonly controller: AbortController;
  outcome(): Promise<void>;
}

/** The latest call on each node that had a trial. */
const latestTrials = new WeakMap<object, Trial>();

/** Activates a version. With the argument `watch`, it also reports on a definition's migration (migration-progress.ts). */
export async function activateVersion(
  target: AdminTarget,
  call: AdminCall,
): Promise<TrialReport | undefined> {
  const { versions, clock } = target.parts;
  const logged = versions.manifests?.logged;
  const { version, dryRun, watch } = call.arguments;
  if (watch === undefined || logged === undefined) return void (await activate(target, call, {}));

  const timer = new Timer(clock);
  const report = (): void => {
    const progress = versions.slot?.isWaiting ? NOT_BEGUN : logged.migrationProgress();
    if (progress !== null) call.progress(progress);
    timer.start(REPORT_EVERY_MS, report);
  };
  // A leader waits for a migration slot only while the migration of another group makes progress.
  const mark = (): string | undefined =>
    JSON.stringify(versions.slot?.isWaiting ? clock.now() : (logged.migrationProgress() ?? undefined));
  report();
  await activate(target, call, {
    mark: (Object(watch) as MigrationWatch).waits ? mark : undefined,
    // A synchronous migration blocks all later reports.
    onTrial: () => call.progress(NOT_BEGUN),
  }).finally(() => timer.stop());

  const { passedTrial, active } = versions;
  const wasTried = dryRun === true && passedTrial.version === version && version > active.stateMachine;
  return wasTried ? { ...logged.triedRows(), trialMs: Math.round(passedTrial.tookMs) } : undefined;
}

/**
 * When a trial begins, the client is sent `null`, which lifts its timeout, and an id.
 *
 * A trial that blocks the event loop for long costs the client its connection, and with it the answer. The client then
 * repeats the call with that id as `retryOf`, and gets the trial's result instead of causing another trial.
 *
 * The trial of a definition with `replicate: 'writes'` goes on to encode its writes, and meanwhile the leader notices the closed
 * connection. That must not abort the activation, or every repetition would block the leader again, and end in the same way.
 */
async function activate(
  { node, parts }: AdminTarget,
  call: AdminCall,
  watcher: { readonly mark?: (() => string | undefined) | undefined; onTrial?(): void },
): Promise<void> {
  const { version, dryRun, stamps, journal, commandFormat, retryOf } = call.arguments;
  const abortWithCall = (controller: AbortController): void =>
    call.signal.addEventListener('abort', () => {
      const isLogged = parts.versions.manifests?.logged !== undefined;
      const awaitsRetry =
        isLogged && call.isDisconnected && latestTrials.get(node)?.controller === controller;
      if (!awaitsRetry) controller.abort(call.signal.reason);
    });
  const latest = latestTrials.get(node);
  if (latest !== undefined && latest.id === retryOf) {
    abortWithCall(latest.controller);
    try {
      return await latest.outcome();
    } catch (error) {
      if (call.signal.aborted || (error instanceof ActivationRefused && error.reason !== 'aborted'))
        throw error;
    }
  }
  const id = `${parts.settings.id} ${parts.clock.now()}`;
  const controller = new AbortController();
  abortWithCall(controller);
  const onTrial = (): void => {
    call.progress(null);
    call.progress(id);
    watcher.onTrial?.();
    latestTrials.set(node, { id, controller, outcome: () => outcome });
  };
  const outcome = node.activateVersion(version as number, {
    ...call.limits,
    signal: controller.signal,
    dryRun: dryRun as boolean,
    stamps: stamps as boolean,
    journal: journal as boolean,
    commandFormat: commandFormat as number,
    onTrial,
    ...{ [PROGRESS_MARK]: watcher.mark },
  });
  return outcome;
}
