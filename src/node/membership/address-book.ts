import { sameMember } from '../../raft/identity.ts';
import {
  type Configuration,
  emptyConfiguration,
  type Member,
  members,
} from '../../raft/membership/configuration.ts';
import type { Newcomer } from '../../raft/membership/state.ts';
import type { BootstrapMember } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Peer, Transport } from '../../transport/contract.ts';

/**
 * Keeps the transport's peer list up to date. The list holds the members of the current configuration, those
 * of the previous one while they are still needed, the nodes that ask to join, and the nodes that this
 * replica sends requests to. The inputs are checked after each batch of the Raft core's effects, so the check
 * must be cheap. It compares them by object identity first, because the core replaces them when they change
 * and never mutates them.
 */
export class AddressBook {
  readonly #transport: Pick<Transport, 'setPeers'>;
  readonly #ownAddress: (state: RaftState) => string | null;
  readonly #seeds: readonly BootstrapMember[];
  #configuration: Configuration | null = null;
  #previous: Configuration | null = null;
  /**
   * The last known cluster configuration, if disk damage destroyed the beginning of the log. It supplies the
   * peers' addresses until the log is repaired, because until then the Raft core knows of no members.
   */
  #lastKnown: Configuration | null = null;
  #newcomers: readonly Newcomer[] = [];
  #hints: readonly Peer[] = [];
  #lastPeersJson = '[]';

  /**
   * @param ownAddress - Returns the address at which this replica can be reached.
   * @param given - The bootstrap or join list that this replica was started with.
   */
  constructor(
    transport: Pick<Transport, 'setPeers'>,
    ownAddress: (state: RaftState) => string | null,
    given: readonly BootstrapMember[] = [],
  ) {
    this.#transport = transport;
    this.#ownAddress = ownAddress;
    this.#seeds = given;
  }

  /**
   * Resets the address book after the storage was opened, so that the next `follow` call reports the
   * configuration as changed.
   *
   * @param lastKnown - The members from which a damaged log can be repaired while the core has no
   *   configuration.
   */
  begin(lastKnown: Configuration | null): void {
    this.#configuration = null;
    this.#lastKnown = lastKnown;
  }

  /**
   * Updates the transport's peer list from the current state.
   *
   * @returns The configuration if it has voters and has changed since the last call, otherwise null.
   */
  follow(state: RaftState, hints: readonly Peer[]): Configuration | null {
    const configuration = state.configurations.at(-1)?.configuration ?? emptyConfiguration;
    const before = previousConfiguration(state);
    const isNewConfiguration = configuration !== this.#configuration;
    const hasChanged = isNewConfiguration || before !== this.#previous;
    if (!hasChanged && state.newcomers === this.#newcomers && hints === this.#hints) return null;
    this.#configuration = configuration;
    this.#previous = before;
    this.#newcomers = state.newcomers;
    this.#hints = hints;
    this.#updatePeers(state, configuration);
    return isNewConfiguration && configuration.voters.length > 0 ? configuration : null;
  }

  #updatePeers(state: RaftState, configuration: Configuration): void {
    const local = { id: state.self.id, address: this.#ownAddress(state) };
    const others = [this.#previous, configuration.voters.length === 0 ? this.#lastKnown : null];
    const listed = [configuration, ...others.filter((one) => one !== null)].flatMap(members);
    // Leave out a peer that has both this replica's id and its address: that is this replica or an earlier
    // incarnation of it. A peer with the same id at another address is a different server, and stays.
    const peers = peersOf(state, listed, this.#hints, this.#seeds).filter(
      ({ id, address }) => id !== local.id || address !== local.address,
    );
    const text = JSON.stringify(peers);
    if (text !== this.#lastPeersJson) this.#transport.setPeers(peers);
    this.#lastPeersJson = text;
  }
}

/**
 * Returns the previous configuration while members that only it lists must still be reachable, otherwise
 * null. A leader that removes itself needs the other members' responses until the change is committed, and a
 * leader notifies the members that it removed.
 */
function previousConfiguration({ configurations, commitIndex, progress }: RaftState): Configuration | null {
  const latest = configurations.at(-1);
  const before = configurations.at(-2);
  if (latest === undefined || before === undefined) return null;
  if (latest.index > commitIndex) return before.configuration;
  for (const { departing } of progress) if (departing !== null) return before.configuration;
  return null;
}

/**
 * Builds the transport's peer list. Addresses are only hints, because a peer identifies itself when it
 * connects. A member is tried first at its address in the configuration, then at any other address known for
 * its id from the operator's list or from a join response, because all members may have moved since this
 * replica last had contact. An address that a sender merely claims under a member's identity is not used: the
 * sender may be a copy of the member, and would vote in its place.
 *
 * Among peers that share an id, one that this replica sends requests to comes first, because those requests
 * name no incarnation. A newcomer (a node that asks to join) is contacted only at the address that it gave.
 * The address listed for its id belongs to the member that it duplicates.
 */
function peersOf(
  state: RaftState,
  listed: readonly Member[],
  hints: readonly Peer[],
  given: readonly BootstrapMember[],
): Peer[] {
  const newcomers = state.newcomers.filter(
    ({ member, isSilent }) => !isSilent && !listed.some((one) => sameMember(one, member)),
  );
  const isNewcomer = ({ id, incarnation }: Peer): boolean =>
    newcomers.some(({ member }) => member.id === id && member.incarnation === incarnation);
  const known = [...hints.filter((hint) => !isNewcomer(hint)), ...listed];
  const candidates = [...known, ...given];
  const all: Peer[] = [
    ...known.map(({ id, incarnation, address }) => {
      const others = candidates.filter((candidate) => candidate.id === id && candidate.address !== address);
      const otherAddresses = [...new Set(others.map((candidate) => candidate.address))];
      return { id, incarnation, address, ...(otherAddresses.length === 0 ? {} : { otherAddresses }) };
    }),
    ...newcomers.map(({ member: { id, incarnation }, address }) => ({ id, incarnation, address })),
  ];
  const seen = new Set<string>();
  return all.filter(({ id, incarnation }) => {
    const key = `${id}/${incarnation ?? ''}`;
    const isSelf = id === state.self.id && incarnation === state.self.incarnation;
    if (isSelf || seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}
