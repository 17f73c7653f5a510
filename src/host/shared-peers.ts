import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Peer } from '../transport/contract.ts';

interface AddressUses {
  /**
   * The number of groups that use this address as the peer's primary address. `other` counts those that use
   * it as a fallback.
   */
  first: number;
  other: number;
}

/** For each address of a peer, how many groups use it. The addresses are in the order in which they were added. */
type Addresses = Map<string, AddressUses>;

/** Everything that the groups list under one peer id. */
interface SharedPeer {
  /** The groups that list this id, each with its number of entries. */
  readonly groups: Map<GroupId, number>;
  readonly incarnations: Map<Peer['incarnation'], Addresses>;
  /** The addresses of all incarnations together. */
  readonly addresses: Addresses;
}

/**
 * Merges the peer lists of all groups on an endpoint. The lists are usually identical and differ only while a
 * peer is moving. Addresses are reference-counted, so a list that adds nothing new costs almost nothing,
 * however many groups there are.
 */
export class SharedPeers {
  readonly #lists = new Map<GroupId, readonly Peer[]>();
  readonly #peers = new Map<NodeId, SharedPeer>();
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
    for (const peer of peers) this.#count(group, peer, 1);
    for (const peer of before) this.#count(group, peer, -1);
    if (peers.length === 0) this.#lists.delete(group);
    else this.#lists.set(group, peers);
    return this.#hasChanged;
  }

  /** Returns the groups that list a peer with this id. */
  groupsOf(id: NodeId): GroupId[] {
    return [...(this.#peers.get(id)?.groups.keys() ?? [])];
  }

  /** Returns the distinct ids that a group lists. */
  idsOf(group: GroupId): NodeId[] {
    return [...new Set(this.#lists.get(group)?.map(({ id }) => id))];
  }

  /**
   * Returns the merged peer list of all groups. An entry that matches any incarnation of a peer comes before
   * entries for specific incarnations of the same id, because some groups may have a more recent address for
   * that peer than others.
   */
  all(): Peer[] {
    const peers = [...this.#peers].flatMap(([id, peer]) =>
      isCollapsed(peer)
        ? [peerOf(id, null, peer.addresses)]
        : [...peer.incarnations].map(([incarnation, addresses]) => peerOf(id, incarnation, addresses)),
    );
    const hasIncarnation = ({ incarnation }: Peer): boolean => incarnation !== null;
    return [...peers.filter((one) => !hasIncarnation(one)), ...peers.filter(hasIncarnation)];
  }

  #count(group: GroupId, { id, incarnation, address, otherAddresses = [] }: Peer, by: 1 | -1): void {
    const peer: SharedPeer = this.#peers.get(id) ?? {
      groups: new Map(),
      incarnations: new Map(),
      addresses: new Map(),
    };
    const wasCollapsed = isCollapsed(peer);
    const addresses: Addresses = peer.incarnations.get(incarnation) ?? new Map();
    let hasChanged = false;
    for (const [at, one] of [address, ...otherAddresses].entries()) {
      const as = at === 0 ? 'first' : 'other';
      countAddress(peer.addresses, one, as, by);
      if (countAddress(addresses, one, as, by)) hasChanged = true;
    }
    const entries = (peer.groups.get(group) ?? 0) + by;
    setOrDelete(peer.groups, group, entries, entries > 0);
    setOrDelete(peer.incarnations, incarnation, addresses, addresses.size > 0);
    setOrDelete(this.#peers, id, peer, peer.groups.size > 0);
    if (hasChanged && !(wasCollapsed && isCollapsed(peer))) this.#hasChanged = true;
  }
}

/** The most incarnations of a peer at one address that the merged list names individually. */
const LISTED_INCARNATIONS_MAX = 4;

/**
 * Whether one entry that matches any incarnation stands for all incarnations of the peer. A group that was
 * recreated on a host has an incarnation of its own there, so listing them all would make every change of the
 * list, and every `send`, take time in proportion to the number of groups. A receiver ignores a message for
 * another incarnation.
 */
function isCollapsed({ incarnations, addresses }: SharedPeer): boolean {
  return incarnations.size > LISTED_INCARNATIONS_MAX && addresses.size === 1;
}

function peerOf(id: NodeId, incarnation: Peer['incarnation'], uses: Addresses): Peer {
  const addresses = [...uses.keys()];
  const first = addresses.find((address) => (uses.get(address)?.first ?? 0) > 0) ?? addresses[0] ?? '';
  const others = addresses.filter((address) => address !== first);
  return { id, incarnation, address: first, ...(others.length === 0 ? {} : { otherAddresses: others }) };
}

/**
 * Adds or subtracts one use of an address.
 *
 * @returns Whether the address gained its first user or lost its last, either as a primary or as a fallback
 *   address. The two uses are tracked separately because a primary address is listed first.
 */
function countAddress(uses: Addresses, address: string, as: keyof AddressUses, by: 1 | -1): boolean {
  const counts = uses.get(address) ?? { first: 0, other: 0 };
  const before = counts[as];
  counts[as] += by;
  setOrDelete(uses, address, counts, counts.first + counts.other > 0);
  return before > 0 !== counts[as] > 0;
}

function setOrDelete<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, isUsed: boolean): void {
  if (isUsed) map.set(key, value);
  else map.delete(key);
}
