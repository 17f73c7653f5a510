import { Removed } from '../../common/errors.ts';
import { codeOf, isInstance, messageOf } from '../../platform/thrown-value.ts';
import { emitWarning } from '../../platform/warning.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { EventName, RaftNodeEvents } from '../base/events.ts';
import { describeRebuild } from '../persistence/stored-state.ts';
import { describeBlocking } from '../snapshots/blocking-watch.ts';

/** An event together with its name. */
export type NamedEvent = {
  [Name in EventName]: { readonly name: Name; readonly event: RaftNodeEvents[Name][0] };
}[EventName];

/** Timers can be refused at any rate, so a process warns only of the first. */
let hasWarnedOfTimer = false;

/**
 * Handles an event for which the program has no listener. Important events are emitted as process warnings,
 * unless a logger already records them. If the replica stopped on a failure, the process's exit code is set
 * to 1 so that its supervisor notices.
 *
 * @param subject - The name of the node or host, which starts the warning.
 */
export function onUnhandledEvent(subject: string, { name, event }: NamedEvent, hasLogger: boolean): void {
  const warn = (summary: string, error: unknown): void => {
    if (hasLogger) return;
    const code = codeOf(error) ?? undefined;
    emitWarning(`${subject} ${summary}: ${messageOf(error)}`, code);
  };
  if (name === 'result-not-kept') {
    const { index, error } = event;
    warn(`cannot store the result of entry ${index} in its session, so a retry will not return it`, error);
  } else if (name === 'snapshot-failed' && event.origin === 'taken') {
    warn(
      `failed to take a snapshot at entry ${event.index}, and will not compact its log until a snapshot succeeds`,
      event.error,
    );
  } else if (name === 'snapshot-blocked') {
    warn('risks elections', describeBlocking(event.forMs));
  } else if (name === 'state-orphaned') {
    warn('waits to be readmitted', event.report);
  } else if (name === 'directory-lost' || name === 'majority-rolled-back') {
    warn('has stopped serving', event.report);
  } else if (name === 'state-rebuilt') {
    warn('rebuilds its state machine', describeRebuild(event));
  } else if (name === 'timer-refused' && !hasLogger && !hasWarnedOfTimer) {
    hasWarnedOfTimer = true;
    warn(
      `refused the timer ${formatValue(event.name)} (listen to 'timer-refused' to see later ones)`,
      event.error,
    );
  } else if (name === 'handler-failed') {
    const { error } = event;
    warn(
      'undid a handler',
      isInstance(error.cause, Error) ? `${error.message}\n${error.cause.stack}` : error,
    );
  } else if (
    name === 'handler-slow' ||
    name === 'gc-pause' ||
    name === 'task-died' ||
    name === 'definition-warning' ||
    name === 'short-of-memory'
  ) {
    warn('needs attention', event.message);
  } else if (name === 'migration-warning') {
    warn('has a problem with its migrations', event.message);
  } else if (name === 'activation-failed') {
    warn('stops activating versions automatically', event.error);
  } else if (name === 'consistency-changed' && event.verdict === 'diverged') {
    warn(event.isolated ? 'has stopped serving' : 'needs attention', event.reason);
  } else if (name === 'divergence-suspected') {
    warn('may have diverged', event.reason);
  } else if (name === 'digest-failed') {
    warn(`failed to compute the digest at entry ${event.index}`, event.error);
  } else if (name === 'transport' && event.kind === 'certificate') {
    warn('has a certificate problem', event.message);
  } else if (name === 'peer-refused') {
    warn('has refused a peer', event.message);
  } else if (name === 'stopped') {
    const { error } = event;
    // Removal from the cluster is a normal way for a replica to stop, not a failure.
    if (error === null || error instanceof Removed) return;
    process.exitCode ??= 1;
    warn('stopped', error);
  }
}
