import type { GroupId } from '../raft/identity.ts';
import type { Peer } from '../transport/contract.ts';

interface Place {
  /**
   * The number of groups that use this address as the peer's primary address. `other` counts those that use
   * it as a fallback.
   */
  first: number;
  other: number;
}

interface Shared {
  readonly id: Peer['id'];
  readonly incarnation: Peer['incarnation'];
  /** The use counts of each address, in the order in which the addresses were added. */
  readonly places: Map<string, Place>;
}

/**
 * Merges the peer lists of all groups on an endpoint. The lists are usually identical and differ only while a
 * peer is moving. Addresses are reference-counted, so a list that adds nothing new costs almost nothing,
 * however many groups there are.
 */
export class SharedPeers {
  readonly #lists = new Map<GroupId, readonly Peer[]>();
  readonly #pairs = new Map<string, Shared>();
  #hasChanged = false;

  /** @returns Whether the merged peers or their addresses changed. */
  set(group: GroupId, peers: readonly Peer[]): boolean {
    this.#hasChanged = false;
    const before = this.#lists.get(group) ?? [];
    // Count the new list first, so that a peer in both lists never drops to zero in between.
    for (const peer of peers) this.#count(peer, 1);
    for (const peer of before) this.#count(peer, -1);
    if (peers.length === 0) this.#lists.delete(group);
    else this.#lists.set(group, peers);
    return this.#hasChanged;
  }

  /**
   * Returns the merged list. A peer without an incarnation comes before those with the same id, because some
   * groups may have a more recent address for it than others.
   */
  all(): Peer[] {
    const pairs = [...this.#pairs.values()];
    const isNamed = ({ incarnation }: Shared): boolean => incarnation !== null;
    return [...pairs.filter((one) => !isNamed(one)), ...pairs.filter(isNamed)].map(
      ({ id, incarnation, places }) => {
        const addresses = [...places.keys()];
        const first =
          addresses.find((address) => (places.get(address)?.first ?? 0) > 0) ?? addresses[0] ?? '';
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
    const shared = this.#pairs.get(key) ?? { id, incarnation, places: new Map<string, Place>() };
    this.#pairs.set(key, shared);
    this.#countPlace(shared, address, 'first', by);
    for (const other of otherAddresses) this.#countPlace(shared, other, 'other', by);
    if (shared.places.size === 0) this.#pairs.delete(key);
  }

  #countPlace({ places }: Shared, address: string, as: keyof Place, by: 1 | -1): void {
    const place = places.get(address) ?? { first: 0, other: 0 };
    const before = place[as];
    place[as] += by;
    // The order of a peer's addresses depends on whether any group uses this one as primary.
    if (before > 0 !== place[as] > 0) this.#hasChanged = true;
    if (place.first + place.other > 0) places.set(address, place);
    else places.delete(address);
  }
}
