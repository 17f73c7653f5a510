// The state of one client of the key-value workload.
import type { SessionToken } from '../../../src/node/sessions/session-token.ts';
import type { TimerHandle } from '../../../src/platform/clock.ts';
import type { ExternalClient } from './external-clients.ts';
import type { Operation } from './history.ts';

export interface Client {
  readonly number: number;
  /**
   * The replica to which this client currently sends its requests, as an index into the cluster's list of
   * replicas.
   */
  replica: number;
  /**
   * Whether the last operation timed out or had an unknown outcome, so that the next one goes to another
   * replica.
   */
  shouldSwitchReplica: boolean;
  /** The time at which this client should start its next operation, in order to keep its configured rate. */
  dueAt: number;
  operation: RunningOperation | null;
  /**
   * The timer that starts the client's next operation or times out its current one. For a write in a session,
   * it times out the current attempt instead of the entire operation.
   */
  timer: TimerHandle | null;
  /**
   * The client's open session, which lets the cluster deduplicate retried writes, or null if it has none.
   * Every write with a sequence number below the session's `nextSequence` has been answered.
   */
  session: SessionToken | null;
  /**
   * The network client (like `kontiki/client`) through which this workload client sends its operations, or
   * null if it calls replicas directly.
   */
  readonly external: ExternalClient | null;
  /** Why a one-shot client, which makes a single operation, was started. Null for a regular client. */
  readonly purpose: OneShotPurpose | null;
}

export function newClient(
  given: Pick<Client, 'number' | 'replica' | 'dueAt' | 'external' | 'purpose'>,
): Client {
  return { shouldSwitchReplica: false, operation: null, timer: null, session: null, ...given };
}

/**
 * Why a single-operation client was started: to overload the cluster, as part of a burst, or
 * (`cross-check`) to read a key at one replica just after another replica acknowledged a write to it.
 */
export type OneShotPurpose = 'overload' | 'burst' | 'cross-check';

export interface RunningOperation {
  readonly operation: Operation;
  readonly deadline: number;
  attempt: number;
  /**
   * Whether a request for this client operation is in flight and could still take effect. False after a
   * replica has refused the request, until it is retried.
   */
  attemptInFlight: boolean;
  lastError: string | null;
  /** Whether the operation is a write in a session, which is retried until it gets a response. */
  readonly inSession: boolean;
  /**
   * For a write in a session: whether the current attempt has sent the write, as opposed to still opening the
   * session.
   */
  isSent: boolean;
  /** Whether an earlier attempt at this write may have taken effect. */
  mayHaveApplied: boolean;
}
