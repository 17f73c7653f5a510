/**
 * Limits the number of unfinished handshakes, and chooses which one to give up when there are too many.
 *
 * Neither simple rule works. If the oldest is always evicted, then in a reconnect storm every handshake is
 * evicted before it finishes, and its retry evicts another. If the newest is always refused, idle connections
 * keep the members out. So half of the slots follow each rule:
 *
 * - A *protected* slot is kept until the handshake ends or times out. A storm drains through these slots,
 *   because it cannot evict them.
 * - When those are taken, a connection gets an *evictable* slot. A new connection always gets one, and evicts
 *   the oldest handshake of the host that holds the most. A flood from one host therefore evicts only its own
 *   connections, and even a member on that host has until the flood has filled all evictable slots again.
 */
export class HandshakeSlots<Holder extends { readonly host: string }> {
  readonly #half: number;
  readonly #protected = new Set<Holder>();
  /** The holders of evictable slots by host, oldest first. No set is empty. */
  readonly #evictable = new Map<string, Set<Holder>>();
  #evictableCount = 0;

  /** @param slots - An even number. */
  constructor(slots: number) {
    this.#half = slots / 2;
  }

  /** Gives `holder` a slot. Returns the holder that lost its slot to make room, or null if there was room. */
  take(holder: Holder): Holder | null {
    if (this.#protected.size < this.#half) {
      this.#protected.add(holder);
      return null;
    }
    const evicted = this.#evictableCount < this.#half ? null : this.#oldestOfBusiestHost();
    if (evicted !== null) this.release(evicted);
    this.#evictable.getOrInsert(holder.host, new Set()).add(holder);
    this.#evictableCount += 1;
    return evicted;
  }

  /** Frees the slot of `holder`. Does nothing if it has none. */
  release(holder: Holder): void {
    this.#protected.delete(holder);
    const ofHost = this.#evictable.get(holder.host);
    if (!ofHost?.delete(holder)) return;
    this.#evictableCount -= 1;
    if (ofHost.size === 0) this.#evictable.delete(holder.host);
  }

  holders(): Holder[] {
    return [this.#protected, ...this.#evictable.values()].flatMap((holders) => [...holders]);
  }

  #oldestOfBusiestHost(): Holder | null {
    let busiest = new Set<Holder>();
    for (const ofHost of this.#evictable.values()) if (ofHost.size > busiest.size) busiest = ofHost;
    const [oldest = null] = busiest;
    return oldest;
  }
}
