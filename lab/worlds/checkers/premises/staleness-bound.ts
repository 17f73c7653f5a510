import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { ROUNDING_MS } from './read-confirmed.ts';

/**
 * Checks the staleness bound that a replica would report, whether or not a client asks for it. The bound is taken
 * at the steps in which a message arrived, because the replica has then just read its clock.
 *
 * Does not check: runs in which a process can be paused in the middle of a step, or a clock can jump unnoticed.
 */
export class StalenessBound implements Checker {
  readonly name = 'staleness-bound';
  readonly property =
    'A replica has applied every entry that was committed longer ago than its staleness bound.';
  readonly watches = ['received', 'step'] as const;
  hasExamined = false;
  readonly #rateMin: number;
  /** Each increase of the highest commit index in the cluster. */
  readonly #commits = [{ atMs: Number.NEGATIVE_INFINITY, index: 0 as Index }];
  readonly #receivedAtMs = new Map<NodeId, number>();

  /** @param rateMin - The rate of the slowest clock, relative to the observer's. */
  constructor(rateMin = 1) {
    this.#rateMin = rateMin;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation: seen, atMs } = world;
    if (seen.kind === 'received' && 'term' in seen.envelope.message) this.#receivedAtMs.set(replica, atMs);
    if (seen.kind !== 'step') return null;
    const { commitIndex, appliedIndex, freshness, now } = seen.state;
    const highest = this.#commits.at(-1)?.index ?? 0;
    if (commitIndex > highest) this.#commits.push({ atMs, index: commitIndex });
    if (freshness.proven === null || appliedIndex >= highest || this.#receivedAtMs.get(replica) !== atMs)
      return null;
    const boundMs = now - freshness.proven.at;
    this.hasExamined = true;
    const sinceMs = atMs - boundMs / this.#rateMin - ROUNDING_MS;
    const due = this.#commits.findLast((commit) => commit.atMs < sinceMs);
    if (due === undefined || appliedIndex >= due.index) return null;
    return `${replica} reports a staleness of ${boundMs} ms, but has not applied entry ${due.index}, which was committed ${atMs - due.atMs} ms ago`;
  }
}
