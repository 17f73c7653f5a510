import type { Clock } from '../../platform/clock.ts';
import { sizes } from '../../platform/sizes.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { TransportEvent } from '../contract.ts';

/**
 * Repeats of a transport event are suppressed for this long. If the event keeps occurring, it is then emitted
 * again.
 */
const REPEAT_AFTER_MS = 60 * 60_000;

/**
 * Suppresses repeated transport events. A refused or failed connection is retried forever, several times a
 * second in the case of a stray member of another cluster. Each such event is emitted once and then only
 * occasionally. The transport's counters still count every occurrence.
 */
export class EventThrottle {
  readonly #clock: Clock;
  /** The time at which each event was last emitted, oldest first. */
  readonly #emittedAt = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  shouldEmit(event: TransportEvent): boolean {
    if (event.kind === 'connected') return true;
    const key = keyOf(event);
    const now = this.#clock.now();
    const emittedAt = this.#emittedAt.get(key);
    if (emittedAt !== undefined && now - emittedAt < REPEAT_AFTER_MS) return false;
    this.#emittedAt.delete(key);
    this.#emittedAt.set(key, now);
    for (const oldest of this.#emittedAt.keys()) {
      if (this.#emittedAt.size <= sizes.trackedEventsMax) break;
      this.#emittedAt.delete(oldest);
    }
    return true;
  }

  /**
   * Called when a connection with `peer` succeeds. Clears the record of that peer's earlier events, so that
   * its next failure is emitted and not suppressed as a repeat.
   */
  reset(peer: NodeId): void {
    for (const key of this.#emittedAt.keys()) if (key.startsWith(`${peer} `)) this.#emittedAt.delete(key);
  }
}

/**
 * Returns the key that identifies repeats of an event. It omits the port, because each inbound connection
 * comes from a different one.
 */
function keyOf(event: Exclude<TransportEvent, { readonly kind: 'connected' }>): string {
  const { kind, peer, reason } = event;
  if (kind === 'disconnected') return `${peer} ${kind} ${reason}`;
  const host = event.address.slice(0, event.address.lastIndexOf(':'));
  const detail = 'message' in event ? event.message : '';
  return `${peer ?? ''} ${kind} ${host} ${reason} ${'isTemporary' in event} ${detail}`;
}
