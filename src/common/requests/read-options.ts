import { formatValue } from '../../raft/option-validation.ts';
import type { RaftOptions } from '../../raft/options.ts';
import type { RequestOptions } from './request.ts';

/**
 * The query type of a state machine whose `query` takes no argument. It includes `void` so that the argument
 * of `read` can be omitted. The tuple makes the compiler forget this name, which a user's declarations could not import.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: see above.
export type Anything = [NonNullable<unknown> | null | undefined | void][0];

/** The consistency level of a read; see `ReadOptions.consistency`. */
export type ReadConsistency = 'linearizable' | 'lease' | 'local';

/** The options of `read`. */
export interface ReadOptions extends RequestOptions {
  /**
   * The consistency level of the read. Default: the `readConsistency` option of the node or client.
   *
   * - `linearizable`: reflects every command acknowledged on any replica before the call. Costs one round of
   *   heartbeats, which concurrent reads share.
   * - `lease`: gives the same guarantee without that round, provided that no clock drifts by more than
   *   `raft.clockDriftMaxRatio`.
   * - `local`: reads this replica's state without contacting the leader, so the result may be stale.
   */
  readonly consistency?: ReadConsistency | undefined;
  /**
   * For `local` reads only. The read fails with `TooStale` unless the state is proven to be at most this many
   * milliseconds stale. Default: no bound.
   */
  readonly maxStalenessMs?: number | undefined;
}

/** An option of a client's `read`, which is not public. It saves the round trip in which a replica says that a query is long. */
export const knownToBeLong: unique symbol = Symbol.for('kontiki.knownToBeLong');

/**
 * An option of a client's `read`, which is not public. It keeps the read from going to a nearby follower. That choice
 * can change at any time, so it does not suit a read that needs what an earlier one has left on its replica.
 */
export const staysWithLeader: unique symbol = Symbol.for('kontiki.staysWithLeader');

/** Validates a consistency level. Lease reads are allowed only if a bound on clock drift is configured. */
export function validateReadConsistency(consistency: unknown, { clockDriftMaxRatio }: RaftOptions): string[] {
  const problems = validateConsistencyName(consistency);
  if (problems.length > 0) return problems;
  return consistency === 'lease' && clockDriftMaxRatio === null
    ? [
        'readConsistency: "lease" needs raft.clockDriftMaxRatio, the maximum clock drift between replicas, such as 0.1',
      ]
    : [];
}

export function validateConsistencyName(consistency: unknown): string[] {
  return ['linearizable', 'lease', 'local'].includes(consistency as string)
    ? []
    : [`readConsistency: expected "linearizable", "lease" or "local", found ${formatValue(consistency)}`];
}

export function validateMaxStaleness(
  consistency: ReadConsistency,
  maxStalenessMs: number | undefined,
): Error | null {
  if (maxStalenessMs === undefined) return null;
  if (consistency !== 'local') {
    return new RangeError(`maxStalenessMs is for local reads only; a ${consistency} read is never stale`);
  }
  return Number.isFinite(maxStalenessMs) && maxStalenessMs >= 0
    ? null
    : new RangeError(
        `maxStalenessMs: expected a non-negative number of milliseconds, found ${String(maxStalenessMs)}`,
      );
}
