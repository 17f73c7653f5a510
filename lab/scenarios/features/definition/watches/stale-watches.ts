import { Removed } from '../../../../../src/common/errors.ts';
import type { Observation } from '../../../../../src/node/base/observation.ts';
import type { ReadQueue } from '../../../../../src/node/reads/read-queue.ts';
import type { Clock } from '../../../../../src/platform/clock.ts';
import { Timer } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';

/** The time for news to reach a viewer's thread, and again for an error to reach its loop. */
const SLACK_MS = 200;

/** A loop that asks for each value at once, and uses only the replica of its own member. */
interface BoundViewer {
  readonly member: NodeId;
  readonly timeoutMs: number | undefined;
  /** Runs on the viewer's own thread while its end is due, so that a pause of that thread does not count. */
  readonly timer: Timer;
}

/** A period in which a follower has lacked committed entries, and nothing has changed on it. */
interface Stillness {
  readonly position: string;
  checkedAt: number;
  forMs: number;
}

/**
 * Finds watches that are stale in silence while a fault lasts. The checks at the end of a run cannot, because healing or a later
 * write updates them.
 */
export class StaleWatches {
  readonly #report: (message: string) => void;
  readonly #viewers = new Set<BoundViewer>();
  readonly #still = new Map<NodeId, Stillness>();
  /** The members on which viewers may have a running timer. */
  readonly #overdue = new Set<NodeId>();
  #highestIndex: Index = 0;

  constructor(report: (message: string) => void) {
    this.#report = report;
  }

  /** Requires a viewer to end if its member is removed, or stays stuck for its timeout. Call the result when it has ended. */
  follow(member: NodeId, clock: Clock, timeoutMs: number | undefined): () => void {
    const viewer = { member, timeoutMs, timer: new Timer(clock) };
    this.#viewers.add(viewer);
    return () => {
      viewer.timer.stop();
      this.#viewers.delete(viewer);
    };
  }

  observe(member: NodeId, observation: Observation): void {
    if (observation.kind === 'applied')
      this.#highestIndex = Math.max(this.#highestIndex, observation.entry.index);
    else if (observation.kind === 'step') {
      if ((observation.reads as ReadQueue<unknown, unknown> | undefined)?.owesResumption === true)
        this.#report(`the watches on ${member} still wait for its state, although that can be read`);
      this.#checkProgress(member, observation.state);
    } else if (observation.kind === 'stopped' && observation.error instanceof Removed)
      for (const viewer of this.#viewersOn(member)) this.#expectEnd(viewer, 0, 'has been removed');
  }

  #checkProgress(member: NodeId, state: RaftState): void {
    const { now, options } = state;
    const position = this.#positionIfBehind(state);
    const still = this.#still.get(member);
    if (position !== still?.position) {
      if (position === null) this.#still.delete(member);
      else this.#still.set(member, { position, checkedAt: now, forMs: 0 });
      if (this.#overdue.delete(member)) for (const { timer } of this.#viewersOn(member)) timer.stop();
      return;
    }
    // A longer gap is a pause of the process.
    still.forMs += Math.min(now - still.checkedAt, options.electionTimeoutMinMs);
    still.checkedAt = now;
    if (still.forMs <= 2 * options.electionTimeoutMaxMs) return;
    for (const viewer of this.#viewersOn(member))
      if (viewer.timeoutMs !== undefined)
        this.#expectEnd(
          viewer,
          viewer.timeoutMs,
          `has been stuck at entry ${state.appliedIndex} for longer than its timeout`,
        );
  }

  /** Returns a text that changes with any progress, or null unless the replica is a follower that is behind and has no work. */
  #positionIfBehind(state: RaftState): string | null {
    const { self, role, leader, rests, appliedIndex, applyingIndex, writes, stall, receiving } = state;
    const hasWork =
      applyingIndex > appliedIndex || receiving !== null || (writes.length > 0 && !stall.storageStalled);
    if (role !== 'follower' || leader === null || rests || hasWork || appliedIndex >= this.#highestIndex)
      return null;
    return `${self.boot} ${appliedIndex} ${state.durable.index} ${state.freshness.proven?.at}`;
  }

  #viewersOn(member: NodeId): BoundViewer[] {
    return [...this.#viewers].filter((viewer) => viewer.member === member);
  }

  /** The waits are separate timers, because one pause could otherwise use up all of them. */
  #expectEnd({ member, timer }: BoundViewer, timeoutMs: number, why: string): void {
    const report = (): void =>
      this.#report(`a watch on ${member} is still open, although that member ${why}`);
    this.#overdue.add(member);
    const waitFor = ([delayMs, ...rest]: number[]): void =>
      delayMs === undefined ? report() : timer.startIfIdle(delayMs, () => waitFor(rest));
    waitFor([SLACK_MS / 2, SLACK_MS / 2, timeoutMs, SLACK_MS / 2, SLACK_MS / 2]);
  }
}
