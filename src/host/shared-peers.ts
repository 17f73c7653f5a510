import type { GroupId } from '../raft/identity.ts';
import type { Peer } from '../transport/contract.ts';

interface AddressUses {
  /**
   * The number of groups that use this address as the peer's primary address. `other` counts those that use
   * it as a fallback.
   */
  first: number;
  other: number;
}

interface SharedPeer {
  readonly id: Peer['id'];
  readonly incarnation: Peer['incarnation'];
  /**
   * For each address of this peer, how many groups use it as the primary address and as a fallback. The
   * addresses are in the order in which they were added.
   */
  readonly uses: Map<string, AddressUses>;
}

/**
 * Merges the peer lists of all groups on an endpoint. The lists are usually identical and differ only while a
 * peer is moving. Addresses are reference-counted, so a list that adds nothing new costs almost nothing,
 * however many groups there are.
 */
export class SharedPeers {
  readonly #lists = new Map<GroupId, readonly Peer[]>();
  readonly #peers = new Map<string, SharedPeer>();
  #hasChanged = false;

  /**
   * Replaces one group's peer list.
   *
   * @returns Whether this changed the merged peer list of all groups, including its addresses.
   */
  set(group: GroupId, peers: readonly Peer[]): boolean {
    this.#hasChanged = false;
    const before = this.#lists.get(group) ?? [];
    // Add the new list's reference counts before subtracting the old list's, so that a peer in both lists
    // never drops to zero and gets removed in between.
    for (const peer of peers) this.#count(peer, 1);
    for (const peer of before) this.#count(peer, -1);
    if (peers.length === 0) this.#lists.delete(group);
    else this.#lists.set(group, peers);
    return this.#hasChanged;
  }

  /**
   * Returns the merged peer list of all groups. An entry that matches any incarnation of a peer comes before
   * entries for specific incarnations of the same id, because some groups may have a more recent address for
   * that peer than others.
   */
  all(): Peer[] {
    const peers = [...this.#peers.values()];
    const hasIncarnation = ({ incarnation }: SharedPeer): boolean => incarnation !== null;
    return [...peers.filter((one) => !hasIncarnation(one)), ...peers.filter(hasIncarnation)].map(
      ({ id, incarnation, uses }) => {
        const addresses = [...uses.keys()];
        const first = addresses.find((address) => (uses.get(address)?.first ?? 0) > 0) ?? addresses[0] ?? '';
        const others = addresses.filter((address) => address !== first);
        return {
          id,
          incarnation,
          address: first,
          ...(others.length === 0 ? {} : { otherAddresses: others }),
        };
      },
    );
  }

  #count(peer: Peer, by: 1 | -1): void {
    const { id, incarnation, address, otherAddresses = [] } = peer;
    const key = `${id} ${incarnation}`;
    const shared = this.#peers.get(key) ?? { id, incarnation, uses: new Map<string, AddressUses>() };
    this.#peers.set(key, shared);
    this.#countAddress(shared, address, 'first', by);
    for (const other of otherAddresses) this.#countAddress(shared, other, 'other', by);
    if (shared.uses.size === 0) this.#peers.delete(key);
  }

  #countAddress({ uses }: SharedPeer, address: string, as: keyof AddressUses, by: 1 | -1): void {
    const counts = uses.get(address) ?? { first: 0, other: 0 };
    const before = counts[as];
    counts[as] += by;
    // The merged peer list counts as changed whenever an address gains its first user or loses its last,
    // either as a primary or as a fallback address. The two uses are tracked separately because a primary
    // address is listed first.
    if (before > 0 !== counts[as] > 0) this.#hasChanged = true;
    if (counts.first + counts.other > 0) uses.set(address, counts);
    else uses.delete(address);
  }
}
