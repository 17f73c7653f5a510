import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { endsProcess, type WorldObservation } from '../../checkers/checker.ts';

/**
 * Measures the longest time in which a cluster could not commit. A stall begins when the leader has an uncommitted
 * entry, stops leading or loses its quorum, and ends at the next commit. A new leader commits an entry of its own
 * (paper section 8), so a failover is measured even if no client reaches that leader.
 *
 * The creation of the cluster is no stall, unless its first leader commits nothing.
 */
export class CommitStalls {
  /** The leader that committed last. Null before the first commit. */
  #leader: NodeId | null = null;
  #firstLeaderTerm: number | null = null;
  #term = 0;
  #commitIndex = 0;
  #lastIndex = 0;
  /** Whether only a commit can end the stall. Otherwise the return of the quorum ends it too. */
  #needsCommit = false;
  /** Whether a fault has taken the quorum from `#leader`. Responses that were in flight can still commit entries. */
  #lacksQuorum = false;
  #sinceMs: number | null = null;
  #longestMs = 0;
  #isStopped = false;

  observe(world: WorldObservation): void {
    if (this.#isStopped) return;
    const { replica, atMs } = world;
    const seen = world.kind === 'replica' ? world.observation : null;
    if (seen?.kind === 'step') this.#onStep(replica, seen.state, atMs);
    if (replica !== this.#leader) return;
    if (seen?.kind === 'write') this.#lastIndex = seen.write.entries.at(-1)?.index ?? this.#lastIndex;
    const hasStopped = endsProcess(world) || seen?.kind === 'stopped' || seen?.kind === 'write-failed';
    if (hasStopped || this.#lastIndex > this.#commitIndex) this.#awaitCommit(atMs);
  }

  /** Called when a fault has started or ended. */
  onFaultsChanged(leaderHasQuorum: boolean, atMs: number): void {
    if (this.#isStopped || this.#leader === null) return;
    this.#lacksQuorum = !leaderHasQuorum;
    if (!leaderHasQuorum) this.#sinceMs ??= atMs;
    else if (!this.#needsCommit) this.#endStall(atMs);
  }

  /** Ends the measurement. The final checks of a run may stop or replace the cluster. */
  stop(atMs: number): void {
    this.#endStall(atMs);
    this.#isStopped = true;
  }

  /** Returns the longest stall, rounded to microseconds. A stall in progress counts until `nowMs`. */
  longestMs(nowMs: number): number {
    return Math.max(this.#longestMs, Math.round((nowMs - (this.#sinceMs ?? nowMs)) * 1000) / 1000);
  }

  #onStep(replica: NodeId, { role, commitIndex, hardState }: RaftState, atMs: number): void {
    if (this.#leader === null) this.#sinceMs ??= atMs;
    if (role === 'leader') this.#firstLeaderTerm ??= hardState.term;
    if (role !== 'leader') {
      if (replica === this.#leader) this.#awaitCommit(atMs);
    } else if (commitIndex > this.#commitIndex) {
      if (this.#leader === null && hardState.term === this.#firstLeaderTerm) this.#sinceMs = null;
      if (replica !== this.#leader) this.#lastIndex = commitIndex;
      this.#leader = replica;
      this.#commitIndex = commitIndex;
      this.#endStall(atMs);
      this.#lacksQuorum &&= hardState.term === this.#term;
      this.#term = hardState.term;
      if (this.#lacksQuorum) this.#sinceMs = atMs;
    }
  }

  #awaitCommit(atMs: number): void {
    this.#needsCommit = true;
    this.#sinceMs ??= atMs;
  }

  #endStall(atMs: number): void {
    this.#longestMs = this.longestMs(atMs);
    this.#sinceMs = null;
    this.#needsCommit = false;
  }
}
