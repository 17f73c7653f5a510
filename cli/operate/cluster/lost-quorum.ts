import type { GroupHealth } from '../../../src/common/group-health.ts';
import { type MemberId, sameMember } from '../../../src/raft/identity.ts';
import { type Configuration, isVoter, members } from '../../../src/raft/membership/configuration.ts';
import { isQuorum } from '../../../src/raft/membership/quorum.ts';

/**
 * Explains why the voters form no quorum, and gives the next step. A voter that has lost its data votes again only
 * after a leader has readmitted it, so once too many have lost theirs, no restart helps.
 */
export function describeLostQuorum(
  configuration: Configuration,
  health: GroupHealth,
): { readonly message: string; readonly advice: string } {
  const isEmpty = (one: MemberId): boolean =>
    health.problems.some(({ member, problem }) => problem === 'no-data' && sameMember(member, one));
  const voters = members(configuration).filter((one) => isVoter(configuration, one));
  const empty = idsOf(voters.filter(isEmpty)).join(', ');
  if (empty === '' || isQuorum(configuration, (one) => !isEmpty(one))) {
    const unable = voters.filter((one) => !health.canVote(one));
    const down = idsOf(unable.filter((one) => !isEmpty(one))).join(', ');
    const waiting = empty === '' ? '' : ` The data is missing on ${empty}, which only a leader can readmit.`;
    return {
      message: `There is no quorum: ${idsOf(unable).length} of the ${idsOf(voters).length} voters did not answer, or cannot vote.${waiting}`,
      advice: `Bring back ${down}. If too many are permanently lost, see \`kontiki recover --help\`.`,
    };
  }
  const survivors = idsOf(members(configuration).filter((one) => !isEmpty(one)));
  const directories = survivors.map((id) => `DIRECTORY_OF_${id}`).join(' ');
  const newMembers = configuration.voters.map(({ id, address }) => `--member ${id}=${address}`).join(' ');
  return {
    message: `There is no quorum: the data is missing on ${empty}, so ${survivors.join(', ')} may hold the last copy.`,
    advice:
      'Delete nothing. Unless the missing directories can be put back, stop all members, and run ' +
      `\`kontiki recover ${directories} --out recovered ${newMembers}\`.`,
  };
}

const idsOf = (some: readonly MemberId[]): string[] => [...new Set(some.map(({ id }) => id))];
