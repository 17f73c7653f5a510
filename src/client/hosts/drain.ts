import type { Random } from '../../platform/random.ts';
import type { NodeId } from '../../raft/identity.ts';
import { planLeaderDrain } from './leader-plan.ts';
import { planEvacuation } from './member-plan.ts';
import type { Phase } from './placement-run.ts';
import { Plan } from './plan.ts';

/**
 * Returns the phases of a plain drain.
 *
 * The drain succeeds only in a survey that began after the host had acknowledged its mark, and a survey counts every
 * marked host as stopped. Of two drains, at least one therefore sees the other's mark. A drain that meets a problem
 * withdraws its own mark, so that the other can finish. Each mark has a new token, which no delayed withdrawal names.
 */
export function stopPhases(host: NodeId, random: Random): Phase[] {
  let token = '';
  let state: 'none' | 'sent' | 'acknowledged' = 'none';
  const check: Phase = (layout) => {
    const plan = planLeaderDrain(layout, host);
    if (plan.problems.length > 0 && layout.up.get(host)?.marks.stops.includes(token)) {
      state = 'none';
      plan.marking = { host, change: { action: 'withdraw', token } };
    }
    return plan;
  };
  const mark: Phase = ({ up }) => {
    const plan = new Plan();
    const stops = up.get(host)?.marks.stops;
    if (stops === undefined || (state === 'acknowledged' && stops.includes(token))) return plan;
    // A mark whose acknowledgement was lost is repeated, so that its token can still be withdrawn.
    const next = state === 'sent' ? token : Buffer.from(random.bytes(8)).toString('hex');
    const onStart = (): void => {
      token = next;
      state = 'sent';
    };
    const change = { action: 'stop', token: next } as const;
    plan.marking = { host, change, onStart, onDone: () => (state = 'acknowledged') };
    return plan;
  };
  return [check, mark];
}

/** Returns the phase that empties a host. It marks the host first, unless no replica can be moved at all. */
export function retirePhase(host: NodeId): Phase {
  let isAcknowledged = false;
  return (layout, declines) => {
    const plan = planEvacuation(layout, declines, host, null);
    const marks = layout.up.get(host)?.marks;
    const isBlocked = plan.stepCount === 0 && plan.problems.length > 0;
    if (marks !== undefined && !isBlocked && !(isAcknowledged && marks.isRetiring))
      plan.marking = { host, change: { action: 'retire' }, onDone: () => (isAcknowledged = true) };
    return plan;
  };
}

/** Returns the phase that removes all marks from a host. */
export function releasePhase(host: NodeId): Phase {
  let isReleased = false;
  return ({ up, hosts }) => {
    const plan = new Plan();
    plan.requireAnswers(hosts.filter(({ id }) => id === host));
    if (up.has(host) && !isReleased)
      plan.marking = { host, change: { action: 'release' }, onDone: () => (isReleased = true) };
    return plan;
  };
}
