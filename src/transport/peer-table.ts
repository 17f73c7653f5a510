import { isStoredIn, type MemberId, type NodeId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import type { Peer } from './contract.ts';

/**
 * Chooses the address for a message to `peer`, in a transport that has no connections. Returns the first of
 * the peer's addresses at which it responds, or its primary address if it responds at none.
 *
 * @param identityAt - Returns the replica currently reachable at an address, or null if there is none.
 */
export function chooseAddress(peer: Peer, identityAt: (address: string) => MemberId | null): string {
  const { id, incarnation, address, otherAddresses = [] } = peer;
  if (otherAddresses.length === 0 || identityAt(address)?.id === id) return address;
  const isThere = (one: string): boolean => {
    const there = identityAt(one);
    return there?.id === id && (incarnation === null || isStoredIn(incarnation, there.incarnation));
  };
  return otherAddresses.find(isThere) ?? address;
}

/** The peers last passed to `Transport.setPeers`, and the lookup rule that `Transport.send` uses. */
export class PeerTable {
  #peers: readonly Peer[] = [];
  /** The peers grouped by id, in the order given. */
  readonly #byId = new Map<NodeId, Peer[]>();

  get peers(): readonly Peer[] {
    return this.#peers;
  }

  /** Replaces the peer list. Returns false and does nothing if the list is unchanged, which is common. */
  set(peers: readonly Peer[]): boolean {
    if (peers.length === this.#peers.length && peers.every((peer, at) => samePeer(peer, this.#peers[at]))) {
      return false;
    }
    this.#peers = peers.map(({ id, incarnation, address, otherAddresses = [] }) => ({
      id,
      incarnation,
      address,
      ...(otherAddresses.length === 0 ? {} : { otherAddresses: [...otherAddresses] }),
    }));
    this.#byId.clear();
    for (const peer of this.#peers) {
      const others = this.#byId.get(peer.id);
      if (others) others.push(peer);
      else this.#byId.set(peer.id, [peer]);
    }
    return true;
  }

  /** Whether a peer with this id has `address` as its primary or a fallback address. */
  listsAddress(id: NodeId, address: string): boolean {
    return (this.#byId.get(id) ?? []).some(
      (peer) => peer.address === address || peer.otherAddresses?.includes(address),
    );
  }

  find(to: Envelope['to']): Peer | undefined {
    const candidates = this.#byId.get(to.id);
    if (candidates === undefined || to.incarnation === null) return candidates?.[0];
    let anyIncarnation: Peer | undefined;
    for (const peer of candidates) {
      if (peer.incarnation === to.incarnation) return peer;
      if (peer.incarnation === null) anyIncarnation ??= peer;
    }
    return anyIncarnation;
  }
}

function samePeer(a: Peer, b: Peer | undefined): boolean {
  if (a.id !== b?.id || a.incarnation !== b.incarnation || a.address !== b.address) return false;
  const { otherAddresses: ofA = [] } = a;
  const { otherAddresses: ofB = [] } = b;
  return ofA.length === ofB.length && ofA.every((address, at) => address === ofB[at]);
}
