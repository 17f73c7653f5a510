import { describeEffect, describeEnvelope } from '../../../src/raft/describe.ts';
import type { RaftEvent } from '../../../src/raft/event.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { explainAction } from './explain-action.ts';
import { explainMessage } from './explain-message.ts';
import { capitalize, detail, type Explanation, major, routine } from './explanation.ts';
import type { Step } from './step.ts';

/**
 * Explains a step to a reader who is learning Raft. Describes the most important change that the step caused,
 * or else the message or timer that triggered it.
 */
export function explain(step: Step): Explanation {
  const { cause, replica, effects } = step;
  if (cause.kind === 'action') return explainAction(cause.action, cause.refused);
  const events = effects.flatMap((effect) => (effect.kind === 'event' ? [effect.event] : []));
  const change = replica === null ? null : explainChange(replica, events, step.before?.role === 'leader');
  // A replica without a majority starts one pre-vote after another, and only the first is news.
  const isRetry = step.before?.role === 'pre-candidate' && cause.kind === 'timer';
  if (change !== null) return isRetry ? { ...change, importance: 'routine' } : change;
  if (cause.kind === 'message') return explainMessage(cause.envelope, step);
  return cause.timers.includes('heartbeat')
    ? routine(
        `${replica} sends heartbeats`,
        'Heartbeats keep the followers from starting an election (paper 5.2)',
      )
    : detail(`A timer expires on ${replica}: ${cause.timers.join(', ')}`);
}

/**
 * Describes a step from the Raft core's point of view: the input that it received, and one line for each
 * effect that it produced.
 */
export function traceOf({ cause, effects }: Step): { readonly input: string; readonly did: string[] } {
  const did = effects.map(describeEffect);
  switch (cause.kind) {
    case 'message':
      return { input: describeEnvelope(cause.envelope), did };
    case 'timer':
      return { input: `timer: ${cause.timers.join(', ')}`, did };
    case 'action':
      return { input: `user action: ${cause.action.kind}`, did };
  }
}

function explainChange(id: NodeId, events: readonly RaftEvent[], wasLeader: boolean): Explanation | null {
  const find = <Kind extends RaftEvent['kind']>(kind: Kind): Extract<RaftEvent, { kind: Kind }> | undefined =>
    events.findLast((event): event is Extract<RaftEvent, { kind: Kind }> => event.kind === kind);
  const role = find('role-changed');
  if (role !== undefined) return explainRole(id, role);
  const ended = find('membership-ended');
  if (ended !== undefined)
    return major(
      `The membership change is ${ended.outcome}`,
      `${capitalize(ended.reason)} (dissertation 4.3)`,
    );
  const changing = find('membership-progress');
  if (changing !== undefined) return explainProgress(id, changing.progress.phase);
  const truncated = find('log-truncated');
  if (truncated !== undefined) {
    const rule =
      'The leader has different entries at those indexes, so these were never committed (paper 5.3)';
    return major(`${id} truncates its log from entry ${truncated.from}`, rule);
  }
  if (find('removed') !== undefined)
    return major(`${id} is no longer a member`, 'Its removal is committed (paper 6)');
  const committed = find('commit-advanced');
  if (committed === undefined) return null;
  return wasLeader
    ? major(
        `Entry ${committed.commitIndex} is committed`,
        `A majority has stored it, and it is from the current term of ${id}, so it can never be lost (paper 5.3, 5.4.2)`,
      )
    : detail(
        `${id} learns that entry ${committed.commitIndex} is committed`,
        'The leader sends its commit index to the followers (paper 5.3)',
      );
}

/** Explains a replica's change of role. `reason` is the cause that the Raft core reported for it. */
function explainRole(
  id: NodeId,
  { role, term, reason }: Extract<RaftEvent, { kind: 'role-changed' }>,
): Explanation {
  switch (role) {
    case 'leader':
      return major(
        `${id} becomes the leader of term ${term}`,
        `${capitalize(reason)}; each replica has one vote per term (paper 5.2)`,
      );
    case 'candidate':
      return major(`${id} starts term ${term} and requests votes`, `${capitalize(reason)} (paper 5.2)`);
    case 'pre-candidate':
      return major(
        `${id} starts a pre-vote to check whether it could win an election`,
        `${capitalize(reason)}; a new term starts only if a majority agrees (dissertation 9.6)`,
      );
    case 'follower':
      return major(`${id} is a follower in term ${term}`, `${capitalize(reason)} (paper 5.1, 5.2)`);
  }
}

function explainProgress(
  id: NodeId,
  phase: 'catching-up' | 'joint' | 'leaving-joint' | 'aborting',
): Explanation {
  switch (phase) {
    case 'catching-up':
      return major(
        `${id} sends its log to the new replica`,
        'The new replica has no vote until it has caught up (dissertation 4.2.1)',
      );
    case 'joint':
      return major(
        `${id} appends a joint configuration`,
        'Every decision now needs a majority of both the old and the new members (paper 6)',
      );
    case 'leaving-joint':
      return major(`${id} appends the new configuration`, 'The joint configuration is committed (paper 6)');
    case 'aborting':
      return major(
        `${id} reverts to the old configuration`,
        'The membership change stopped making progress (dissertation 4.3)',
      );
  }
}
