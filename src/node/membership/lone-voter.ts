import { sameMember } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { isCreatedBy } from './cluster-id.ts';

/**
 * Keeps a replica from serving if it has only ever run alone, while its options now list other servers. A list does not change
 * a stored cluster, so servers that were each tried alone would otherwise go on as separate clusters.
 *
 * A cluster that was shrunk to one voter has had other voters, and one that was restored or recovered was not created by
 * its voter. Both keep serving. So does a cluster whose compacted log no longer shows that it never had others.
 */
export class LoneVoter {
  readonly #listed: readonly BootstrapMember[];
  #state: RaftState | null = null;

  constructor(listed: readonly BootstrapMember[]) {
    this.#listed = listed;
  }

  /** Called with the state of each boot, which still has all stored configurations. */
  onBoot(state: RaftState): void {
    const { self, clusterId } = state;
    const stored = state.configurations
      .map(({ configuration }) => configuration)
      .filter(({ voters }) => voters.length > 0);
    const wasAlwaysAlone =
      stored[0]?.id === FIRST_CONFIGURATION &&
      stored.every(({ voters, outgoing }) =>
        [...voters, ...outgoing].every((voter) => sameMember(voter, self)),
      );
    this.#state =
      wasAlwaysAlone && clusterId !== null && isCreatedBy(self.incarnation, clusterId) ? state : null;
  }

  /** Explains why the replica serves no call, or is null if it does. */
  get refusal(): string | null {
    if (this.#state === null) return null;
    const configuration = currentConfiguration(this.#state);
    const known = members(configuration).map(({ id }) => id);
    const missing = this.#listed.map(({ id }) => id).filter((id) => !known.includes(id));
    if (missing.length === 0 || configuration.voters.length > 1) this.#state = null;
    if (this.#state === null) return null;
    return (
      `${this.#state.self.id} has the data of a cluster of one, and would accept writes without ${missing.join(', ')}, which its ` +
      'member list names. That list does not change an existing cluster. To form one cluster, keep the data of one server, ' +
      'restart the others with their directories moved aside, and add them with `kontiki member add` or changeMembership. ' +
      'If this server is meant to run alone, list only it'
    );
  }
}

/** The id of the configuration that a bootstrap writes, as entry 1 of term 1. */
const FIRST_CONFIGURATION = '1.1';
