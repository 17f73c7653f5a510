import type { NodeId } from '../../raft/identity.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import type { BootstrapMember } from '../../raft/message.ts';

/** The code of the process warning for `describeLoneVoter`. */
export const LONE_VOTER = 'KONTIKI_LONE_VOTER';

/**
 * Returns a warning if a replica has opened as the only voter, although its options list servers that its
 * cluster lacks. A list does not change a stored cluster, so servers that were each tried alone would go on
 * as separate clusters. The replica keeps working, because the cluster may also have been shrunk on purpose.
 */
export function describeLoneVoter(
  id: NodeId,
  configuration: Configuration,
  listed: readonly BootstrapMember[] = [],
): string | null {
  const voters = [...configuration.voters, ...configuration.outgoing];
  if (voters.length === 0 || voters.some((voter) => voter.id !== id)) return null;
  const known = members(configuration).map((member) => member.id);
  const missing = listed.map((member) => member.id).filter((other) => !known.includes(other));
  if (missing.length === 0) return null;
  return (
    `${id} has the data of a cluster in which it is the only voter, and accepts writes without ${missing.join(', ')}, which its ` +
    'member list names. That list does not change an existing cluster. To form one cluster, keep the data of one server, ' +
    'restart the others with their directories moved aside, and add them with `kontiki member add` or changeMembership. ' +
    'If this server is meant to run alone, list only it'
  );
}
