import type { Context } from '../context.ts';
import type { MemberId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import { appendConfiguration, hasSentTimeoutNow, proposeMembership } from './active-change.ts';
import type { Member } from './configuration.ts';
import { currentConfiguration } from './membership.ts';

/**
 * Records a member's new address in the configuration. The voters do not change, so one ordinary
 * configuration entry is enough.
 *
 * The entry may be appended during the catch-up phase of another change. That is necessary because the change
 * may be waiting for the member whose address is out of date. In later phases the request is ignored, and the
 * member must repeat it.
 */
export function moveMember(context: Context, target: MemberId, address: string): void {
  const { state } = context;
  const { change } = state;
  if (change === null) {
    const { id, incarnation } = target;
    proposeMembership(context, { update: [{ id, incarnation, address }] }, null);
    return;
  }
  const latestIndex = state.configurations.at(-1)?.index ?? 0;
  if (change.phase !== 'catching-up' || latestIndex > state.commitIndex || hasSentTimeoutNow(state)) return;
  const moved = <Sets extends { readonly voters: readonly Member[]; readonly learners: readonly Member[] }>(
    sets: Sets,
  ): Sets => {
    const withNewAddress = (member: Member): Member =>
      sameMember(member, target) ? { ...member, address } : member;
    return { ...sets, voters: sets.voters.map(withNewAddress), learners: sets.learners.map(withNewAddress) };
  };
  change.before = moved(change.before);
  change.plan = { ...change.plan, target: moved(change.plan.target) };
  change.index = appendConfiguration(context, moved(currentConfiguration(state)));
}
