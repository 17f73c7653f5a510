import { ActivationRefused } from '../../../common/errors.ts';
import type { AdminCall } from './admin-call.ts';
import type { AdminTarget } from './admin-target.ts';

/** The latest call on each node that had a trial. */
const latestTrials = new WeakMap<object, { readonly id: string; outcome(): Promise<void> }>();

/**
 * Activates a version. When a trial begins, the client is sent `null`, which lifts its timeout, and an id.
 *
 * A trial that blocks the event loop for long costs the client its connection, and with it the answer. The client then
 * repeats the call with that id as `retryOf`, and gets the trial's result instead of causing another trial.
 */
export async function activateVersion({ node, parts }: AdminTarget, call: AdminCall): Promise<void> {
  const { version, dryRun, stamps, journal, commandFormat, retryOf } = call.arguments;
  const latest = latestTrials.get(node);
  if (latest !== undefined && latest.id === retryOf) {
    try {
      return await latest.outcome();
    } catch (error) {
      if (error instanceof ActivationRefused && error.reason !== 'aborted') throw error;
    }
  }
  const id = `${parts.settings.id} ${parts.clock.now()}`;
  const onTrial = (): void => {
    call.progress(null);
    call.progress(id);
    latestTrials.set(node, { id, outcome: () => outcome });
  };
  const outcome = node.activateVersion(version as number, {
    ...call.limits,
    dryRun: dryRun as boolean,
    stamps: stamps as boolean,
    journal: journal as boolean,
    commandFormat: commandFormat as number,
    onTrial,
  });
  return outcome;
}
