import type { MemberView } from '../cluster-view.ts';

interface Shortage {
  readonly member: string;
  readonly message: string;
  readonly advice: string;
}

/**
 * Returns one shortage for each member that is short of memory. The others learn only later that a member has been given more,
 * so their word counts only if that member reports no memory itself, as when it is down.
 */
export function shortagesOf(members: readonly MemberView[]): Shortage[] {
  const shortages = new Map<string, Shortage>();
  for (const { id, status } of members) {
    const shortage = status?.memory?.shortage;
    if (shortage === undefined) continue;
    const { member, message } = shortage;
    const own = members.find((one) => one.id === member)?.status?.memory;
    if (own !== undefined && id !== member) continue;
    const advice = 'See docs/reference/memory.md.';
    shortages.set(member, { member, message: `${message.replace(/^member/, 'Member')}.`, advice });
  }
  return [...shortages.values()];
}
