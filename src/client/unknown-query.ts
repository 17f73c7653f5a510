import { bufferOf } from '../platform/bytes/buffer-of.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { ReplicaLink } from './replica-link.ts';

/** How long a query waits for a leader that the client has reached before, or has failed to reach. */
const LEADER_WAIT_MS = 1000;

/** A definition's refusal is encoded as `[0, message, { reason }]` (definition/base/envelope.ts), so it ends with its reason. */
const REFUSAL_START = [0x93, 0] as const;
const REFUSAL_END = 'unknown-query';

/**
 * Decides whether a read or watch asks again after a follower has answered that its code lacks the query. During a rolling deploy
 * the leader may have it, and a client uses a follower whenever that is nearer, or has merely connected first.
 *
 * The leader's refusal is final. So is a follower's if the client cannot reach the leader. A query changes nothing, so it does no
 * harm if another state machine's answer has the same bytes.
 */
export class UnknownQuery {
  /** The number of refusals by followers, for the backoff. */
  retries = 0;
  readonly #dispatcher: Dispatcher;
  readonly #refusedAt: number;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
    this.#refusedAt = dispatcher.clock.now();
  }

  /** Called for each refusal, with the link on which it has arrived. */
  shouldRetry(link: ReplicaLink | null): boolean {
    const { cluster, clock } = this.#dispatcher;
    const leader = cluster.expectedLeaderLink;
    if (leader === null || leader === link) return false;
    this.retries += 1;
    // The first attempt to connect has a timeout of its own.
    return leader.isUnheard || clock.now() - this.#refusedAt < LEADER_WAIT_MS;
  }
}

/** Looks only at the two ends of the encoded answer, because every answer passes here. */
export function isUnknownQuery(answer: Uint8Array): boolean {
  if (answer[0] !== REFUSAL_START[0] || answer[1] !== REFUSAL_START[1]) return false;
  return bufferOf(answer).toString('latin1', Math.max(0, answer.length - REFUSAL_END.length)) === REFUSAL_END;
}
