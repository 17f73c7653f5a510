import type { GroupHealth } from '../../../../src/common/group-health.ts';
import { type MemberId, sameMember } from '../../../../src/raft/identity.ts';
import { type Configuration, isVoter, members } from '../../../../src/raft/membership/configuration.ts';
import { isQuorum } from '../../../../src/raft/membership/quorum.ts';
import { type MemberView, startingMembers } from '../cluster-view.ts';

/**
 * Explains why the voters form no quorum, and gives the next step. A voter that has lost its data votes again only
 * after a leader has readmitted it, so once too many have lost theirs, no restart helps.
 */
export function describeLostQuorum(
  configuration: Configuration,
  health: GroupHealth,
  views: readonly MemberView[],
): { readonly message: string; readonly advice: string } {
  const starting = startingMembers(views);
  if (isQuorum(configuration, (one) => health.canVote(one) || starting.includes(one.id)))
    return { message: 'There is no quorum yet.', advice: `Wait for the start of ${starting.join(', ')}.` };
  const isEmpty = (one: MemberId): boolean =>
    health.problems.some(({ member, problem }) => problem === 'no-data' && sameMember(member, one));
  const voters = members(configuration).filter((one) => isVoter(configuration, one));
  const empty = idsOf(voters.filter(isEmpty)).join(', ');
  if (empty === '' || isQuorum(configuration, (one) => !isEmpty(one))) {
    const unable = voters.filter((one) => !health.canVote(one));
    const down = idsOf(unable.filter((one) => !isEmpty(one) && !starting.includes(one.id))).join(', ');
    const waiting = empty === '' ? '' : ` The data is missing on ${empty}, which only a leader can readmit.`;
    return {
      message: `There is no quorum: ${idsOf(unable).length} of the ${idsOf(voters).length} voters did not answer, or cannot vote.${waiting}`,
      advice: `Bring back ${down}. If too many are permanently lost, see \`kontiki recover --help\`.`,
    };
  }
  const survivors = idsOf(members(configuration).filter((one) => !isEmpty(one)));
  return {
    message: `There is no quorum: the data is missing on ${empty}, so ${survivors.join(', ')} may hold the last copy.`,
    advice: `Delete nothing. Unless the missing directories can be put back, stop all members, and run ${recoverCommand(configuration, survivors)}.`,
  };
}

/** Explains an outage in which members ignore others whose storages were rolled back, or returns null if none does. */
export function describeRollback(
  configuration: Configuration,
  views: readonly MemberView[],
): { readonly message: string; readonly advice: string } | null {
  const rolledBack = [...new Set(views.flatMap(({ status }) => status?.rolledBack ?? []))].sort();
  if (rolledBack.length === 0) return null;
  const all = idsOf(members(configuration));
  const intact = all.filter((id) => !rolledBack.includes(id));
  const cause = `the storage of ${rolledBack.join(', ')} was rolled back to an older copy`;
  if (isQuorum(configuration, ({ id }) => intact.includes(id))) {
    const advice = `Keep ${intact.join(', ')} running and connected, and start those that are down. Their leader has that storage replaced.`;
    return { message: `There is no leader, and ${cause}, which has no vote.`, advice };
  }
  return {
    message: `There is no quorum: ${cause}, and may lack acknowledged writes.`,
    advice:
      'Do not restart the members, or they forget the rollback and lose those writes. Unless the current disks can be put back, ' +
      `stop all members, and run ${recoverCommand(configuration, intact.length > 0 ? intact : all)}.`,
  };
}

function recoverCommand({ voters }: Configuration, survivors: readonly string[]): string {
  const directories = survivors.map((id) => `DIRECTORY_OF_${id}`).join(' ');
  const newMembers = voters.map(({ id, address }) => `--member ${id}=${address}`).join(' ');
  return `\`kontiki recover ${directories} --out recovered ${newMembers}\``;
}

const idsOf = (some: readonly MemberId[]): string[] => [...new Set(some.map(({ id }) => id))];
