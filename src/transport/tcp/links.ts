import type { NodeId } from '../../raft/identity.ts';
import { isStoredIn } from '../../raft/identity.ts';
import type { Peer } from '../contract.ts';
import type { TcpContext } from './context.ts';
import { type LinkTarget, TcpLink } from './link.ts';

/**
 * The outbound links of one endpoint, one per peer. An address is only a hint, and the handshake shows which
 * replica is there. At first only a peer's primary address is dialled. Each failure adds the next fallback
 * address, and once the peer is found, its other addresses are no longer dialled.
 */
export class TcpLinks {
  readonly #context: TcpContext;
  #peers: readonly Peer[] = [];
  /**
   * The outbound links, keyed by peer id and address. Two peer entries that differ only in incarnation
   * (storage identity) share one link.
   */
  readonly #links = new Map<string, TcpLink>();
  /** The keys of the links whose latest connection attempt failed. */
  #failed = new Set<string>();
  readonly #linkOf = new Map<Peer, TcpLink>();

  constructor(context: TcpContext) {
    this.#context = context;
  }

  get queuedBytes(): number {
    let bytes = 0;
    for (const link of this.#links.values()) bytes += link.queuedBytes;
    return bytes;
  }

  /** Replaces the peer list, and keeps the connections to peers that remain in it. */
  setPeers(peers: readonly Peer[]): void {
    this.#peers = peers;
    const keys = new Set(peers.flatMap(targetsOf).map(linkKey));
    this.#failed = new Set([...this.#failed].filter((key) => keys.has(key)));
    this.#reconcile();
  }

  /** Returns the link to `peer`, or undefined if `peer` was not passed to `setPeers`. */
  linkOf(peer: Peer): TcpLink | undefined {
    return this.#linkOf.get(peer);
  }

  /** Returns why each address of the peer `id` failed, or null if one is connected or none has failed. */
  whyUnreachable(id: NodeId): string | null {
    const links = this.#linksTo(id);
    if (links.some(({ ready }) => ready)) return null;
    return links.flatMap(({ failure }) => failure ?? []).join('; ') || null;
  }

  /**
   * Makes every outbound link to peer `id` redial at once instead of waiting out its backoff. Called when
   * that peer has connected to this side, which shows that it is up.
   */
  wake(id: NodeId): void {
    for (const link of this.#linksTo(id)) link.wake();
  }

  /** Checks whether the process of peer `id` is gone. Called when its last connection to this side has closed. */
  suspect(id: NodeId): void {
    for (const link of this.#linksTo(id)) link.suspect();
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    this.#linkOf.clear();
  }

  /**
   * Opens and closes links to match the peer addresses that should be dialled now, and assigns a link to each
   * peer.
   */
  #reconcile(): void {
    const needed = new Map<string, LinkTarget>();
    for (const peer of this.#peers) {
      for (const target of this.#targetsToDial(peer)) needed.set(linkKey(target), target);
    }
    for (const [key, link] of this.#links) {
      if (needed.has(key)) continue;
      this.#links.delete(key);
      link.close();
    }
    const added: TcpLink[] = [];
    for (const [key, target] of needed) {
      if (this.#links.has(key)) continue;
      const link = new TcpLink(this.#context, target, {
        onWelcomed: () => this.#onAttempt(key, true),
        onFailed: () => this.#onAttempt(key, false),
        onLost: () => {
          if (!this.#linksTo(target.id).some(({ ready }) => ready)) this.#context.peerLost(target.id);
        },
      });
      this.#links.set(key, link);
      added.push(link);
    }
    this.#linkOf.clear();
    for (const peer of this.#peers) {
      const link = this.#links.get(linkKey(this.#connectedTarget(peer) ?? peer));
      if (link !== undefined) this.#linkOf.set(peer, link);
    }
    // Dial the new links only after all bookkeeping is done, because a failed attempt runs callbacks that may
    // call `setPeers` re-entrantly.
    for (const link of added) link.wake();
  }

  #linksTo(id: NodeId): TcpLink[] {
    return [...this.#links.values()].filter(({ peer }) => peer.id === id);
  }

  #onAttempt(key: string, succeeded: boolean): void {
    if (succeeded) this.#failed.delete(key);
    else this.#failed.add(key);
    this.#reconcile();
  }

  #targetsToDial(peer: Peer): LinkTarget[] {
    const connected = this.#connectedTarget(peer);
    if (connected !== undefined) return [connected];
    const targets = targetsOf(peer);
    const untried = targets.findIndex((target) => !this.#failed.has(linkKey(target)));
    return untried < 0 ? targets : targets.slice(0, untried + 1);
  }

  /**
   * Returns the target at which `peer` is connected, if any. At the primary address any incarnation is
   * accepted, since it is the same process before and after a wipe. At a fallback address the incarnation
   * must match. Otherwise a stray copy at an old address could be mistaken for a member that is briefly down.
   */
  #connectedTarget(peer: Peer): LinkTarget | undefined {
    return targetsOf(peer).find((target, position) => {
      const answeredBy = this.#links.get(linkKey(target))?.answeredBy ?? null;
      if (answeredBy === null) return false;
      return position === 0 || peer.incarnation === null || isStoredIn(peer.incarnation, answeredBy);
    });
  }
}

function targetsOf({ id, address, otherAddresses = [] }: Peer): LinkTarget[] {
  return [address, ...otherAddresses].map((one) => ({ id, address: one }));
}

const linkKey = ({ id, address }: LinkTarget): string => `${id} ${address}`;
