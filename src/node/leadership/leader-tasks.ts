import { Closed } from '../../common/errors.ts';
import { validateSignal } from '../../common/requests/abort-signal.ts';
import type { Clock } from '../../platform/clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { sleep } from '../../platform/timer.ts';
import type { Term } from '../../raft/log/entry.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';
import { formatValue } from '../../raft/option-validation.ts';
import { isInContact } from '../../raft/replication/presence.ts';
import type { RaftState } from '../../raft/state.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import { type BootService, Change } from '../base/service.ts';
import type { ReadQueue } from '../reads/read-queue.ts';

/** The argument of the function that `whileLeader` runs. */
export interface Leadership {
  /**
   * Aborted when this replica learns that it no longer leads, loses contact with its quorum, begins to transfer
   * leadership, or is closed.
   */
  readonly signal: AbortSignal;
  /** The term of this leadership. Every later leader of the cluster has a higher one, so it can fence writes. */
  readonly term: Term;
}

/** The options of `whileLeader`. */
export interface WhileLeaderOptions {
  /** Aborts the current run, and prevents further runs. */
  readonly signal?: AbortSignal | undefined;
}

interface LeaderTaskParts {
  readonly whyUnserved: string | null;
  readonly clock: Clock;
  readonly replica: Pick<ReplicaHandle, 'running' | 'stopped' | 'isClosing' | 'refuseWhenStopped'>;
  readonly reads: Pick<ReadQueue<unknown, unknown>, 'barrier'>;
}

/** The pending `whileLeader` calls of a node. */
export class LeaderTasks implements BootService {
  readonly watches = Change.cluster;
  readonly #parts: LeaderTaskParts;
  /** For each call, a function that makes it check the replica's state again. */
  readonly #listeners = new Set<() => void>();
  /** Whether this replica leads without `checkQuorum`, and has no recent contact with a quorum. */
  #isCutOff = false;

  constructor(parts: LeaderTaskParts) {
    this.#parts = parts;
  }

  /** Must be called whenever the replica may have gained or lost leadership, or has begun to close. */
  update(): void {
    for (const listener of this.#listeners) listener();
  }

  /**
   * Runs only without `checkQuorum`. A leader that is cut off then keeps its role, so no event reports the loss.
   * An active leader
   * drains at every heartbeat, so this check needs no timer. A quiescent one keeps its contact times, and its host
   * wakes it when a follower's host falls silent.
   */
  afterDrain(state: RaftState): boolean {
    const leads = state.role === 'leader';
    const wasCutOff = this.#isCutOff;
    this.#isCutOff = leads && !hasQuorumContact(state);
    if (this.#isCutOff !== wasCutOff) this.update();
    return leads;
  }

  async run(work: (leadership: Leadership) => unknown, { signal }: WhileLeaderOptions): Promise<void> {
    const { replica } = this.#parts;
    replica.refuseWhenStopped();
    if (typeof work !== 'function') throw new TypeError(`expected a function, found ${formatValue(work)}`);
    const problem = validateSignal(signal);
    if (problem !== null) throw problem;

    const isOver = (): boolean =>
      replica.stopped !== undefined || replica.isClosing || signal?.aborted === true;
    let current: { readonly term: Term; readonly controller: AbortController } | null = null;
    let wake = (): void => {};
    const check = (): void => {
      if (current !== null && (isOver() || this.#leadingTerm !== current.term))
        current.controller.abort(this.#abortReason(signal, current.term));
      wake();
    };
    const changed = (): Promise<void> =>
      new Promise((resolve) => {
        wake = resolve;
      });

    const stopListening = onAbort(signal, check);
    this.#listeners.add(check);
    try {
      while (!isOver()) {
        const term = this.#leadingTerm;
        if (term === null) {
          await changed();
          continue;
        }
        const controller = new AbortController();
        current = { term, controller };
        await this.#runOnce(work, { term, signal: controller.signal }, check).catch((error: unknown) => {
          controller.abort(error);
          throw error;
        });
        while (!controller.signal.aborted) await changed();
        current = null;
      }
    } finally {
      this.#listeners.delete(check);
      stopListening();
    }
  }

  /**
   * Runs `work` after a linearizable read. The read shows that a quorum still follows this leader, and that the state
   * machine has applied the commands of all earlier leaders.
   *
   * @param check - Aborts the signal if leadership is lost. The event that reports the loss may still be queued.
   */
  async #runOnce(
    work: (leadership: Leadership) => unknown,
    leadership: Leadership,
    check: () => void,
  ): Promise<void> {
    const { signal } = leadership;
    const { reads, clock } = this.#parts;
    const isConfirmed = (): Promise<boolean> =>
      reads.barrier(signal).then(
        () => true,
        () => false,
      );
    while (!(await isConfirmed()) && !signal.aborted) await sleep(clock, RETRY_MS, signal);
    check();
    if (signal.aborted) return;
    try {
      await work(leadership);
    } catch (error) {
      check();
      if (!signal.aborted) throw error;
    }
  }

  /** A leader that is transferring leadership does not count, because its successor can start at any moment. */
  get #leadingTerm(): Term | null {
    const state = this.#parts.replica.running?.state;
    const leads =
      state?.role === 'leader' && state.leadershipTransfer === null && this.#parts.whyUnserved === null;
    return leads && !this.#isCutOff ? state.hardState.term : null;
  }

  #abortReason(signal: AbortSignal | undefined, term: Term): unknown {
    const { stopped, isClosing } = this.#parts.replica;
    if (signal?.aborted === true) return signal.reason;
    if (stopped !== undefined || isClosing) return new Closed(stopped ?? null);
    return new DOMException(`this replica is no longer acting as the leader of term ${term}`, 'AbortError');
  }
}

function hasQuorumContact(state: RaftState): boolean {
  return isQuorum(currentConfiguration(state), (member) => isInContact(state, member));
}

/** The pause before a refused read, such as one that met `Overloaded`, is repeated. */
const RETRY_MS = 100;
