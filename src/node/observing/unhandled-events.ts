import { Removed } from '../../common/errors.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import type { EventMessage } from './channels.ts';

/**
 * Handles an event for which the program has no listener. Important events are emitted as process warnings,
 * unless a logger already records them. If the replica stopped on a failure, the process's exit code is set
 * to 1 so that its supervisor notices.
 */
export function onUnhandledEvent({ id, name, event }: EventMessage, hasLogger: boolean): void {
  const warn = (summary: string, error: unknown): void => {
    if (hasLogger) return;
    const code = codeOf(error) ?? undefined;
    process.emitWarning(`replica ${id} ${summary}: ${messageOf(error)}`, { type: 'KontikiWarning', code });
  };
  if (name === 'result-not-kept') {
    const { index, error } = event;
    warn(`cannot store the result of entry ${index} in its session, so a retry will not return it`, error);
  } else if (name === 'snapshot-failed' && event.origin === 'taken') {
    warn(
      `failed to take a snapshot at entry ${event.index}, and will not compact its log until a snapshot succeeds`,
      event.error,
    );
  } else if (name === 'stopped') {
    const { error } = event;
    // Removal from the cluster is a normal way for a replica to stop, not a failure.
    if (error === null || error instanceof Removed) return;
    process.exitCode ??= 1;
    warn('stopped', error);
  }
}
