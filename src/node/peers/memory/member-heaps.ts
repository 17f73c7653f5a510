import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';
import type { MemberId, NodeId } from '../../../raft/identity.ts';
import { members } from '../../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../../raft/membership/membership.ts';
import { bootOf } from '../../../raft/replication/boots.ts';
import type { RaftState } from '../../../raft/state.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

/** A member reports the limit of its heap, in MiB, as both versions of this feature. A limit lasts for a boot, as a report does. */
const FEATURE = 'heap-mib';
const MIB = 2 ** 20;

/**
 * Finds out the heaps of the other members, when a leader first needs them. A member that stays silent for an election timeout
 * is not awaited again until it restarts. Neither that member nor one with the option `codec` has a known heap.
 */
export class MemberHeaps {
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  readonly #wake: () => void;
  /** Runs between two rounds of queries. */
  readonly #timer: Timer;
  /** When each member was first asked in its latest known boot. */
  readonly #asked = new Map<NodeId, { readonly boot: number | null; readonly at: number }>();

  constructor(state: RaftState, clock: Clock, negotiation: Negotiation, ownLimit: number, wake: () => void) {
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    this.#wake = wake;
    this.#timer = new Timer(clock);
    const mib = Math.max(1, Math.floor(Math.min(ownLimit, Number.MAX_SAFE_INTEGER) / MIB));
    negotiation.offer(FEATURE, { min: mib, max: mib });
    negotiation.onReport(() => {
      if (!this.isWaiting || this.#unreported().some((peer) => this.#isAwaited(peer))) return;
      this.#timer.stop();
      wake();
    });
  }

  get isWaiting(): boolean {
    return this.#timer.isRunning;
  }

  /** Asks the members that have not reported. Returns false while any of them is awaited. */
  areKnown(): boolean {
    if (this.isWaiting) return false;
    const unreported = this.#unreported();
    for (const peer of unreported) this.#ask(peer);
    if (!unreported.some((peer) => this.#isAwaited(peer))) return true;
    this.#timer.start(this.#state.options.heartbeatIntervalMs, this.#wake);
    return false;
  }

  /** Returns the other member with the smallest known heap. */
  smallest(): { readonly id: NodeId; readonly limit: number } | null {
    let smallest: { readonly id: NodeId; readonly limit: number } | null = null;
    for (const peer of this.#peers()) {
      const mib = this.#negotiation.reportOf(peer)?.features.get(FEATURE)?.min;
      if (mib !== undefined && mib * MIB < (smallest?.limit ?? Number.POSITIVE_INFINITY))
        smallest = { id: peer.id, limit: mib * MIB };
    }
    return smallest;
  }

  #ask(peer: MemberId): void {
    const boot = bootOf(this.#state, peer);
    if (this.#asked.get(peer.id)?.boot !== boot) this.#asked.set(peer.id, { boot, at: this.#clock.now() });
    this.#negotiation.ask(peer);
  }

  #isAwaited({ id }: MemberId): boolean {
    const askedAt = this.#asked.get(id)?.at ?? Number.NEGATIVE_INFINITY;
    return this.#clock.now() - askedAt < this.#state.options.electionTimeoutMinMs;
  }

  #unreported(): MemberId[] {
    return this.#peers().filter((peer) => this.#negotiation.reportOf(peer) === null);
  }

  #peers(): MemberId[] {
    return members(currentConfiguration(this.#state)).filter(({ id }) => id !== this.#state.self.id);
  }
}
