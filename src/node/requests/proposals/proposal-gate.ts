import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';
import type { NodeId } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { RaftState } from '../../../raft/state.ts';
import type { BootActions } from '../../base/boot.ts';
import { type BootService, Change } from '../../base/service.ts';
import { ApplyPace } from '../../state/apply-pace.ts';
import type { ProposalQueue } from './proposal-queue.ts';

interface GateParts {
  readonly applier: { readonly appliedIndex: Index };
  readonly queue: Pick<ProposalQueue<unknown, unknown>, 'held' | 'releaseHeld' | 'batcher' | 'isEmpty'>;
}

/** The commands of one member that have passed the closed gate. */
interface Source {
  /** The batches that are not completely applied yet, oldest first. */
  readonly batches: { readonly lastIndex: Index; readonly count: number }[];
  askedAt: number;
  /** When a command last had to wait. The gate stays closed until the queues have drained, or they would flood the log. */
  heldAt: number;
}

/** With fewer entries in the log, the state machine would run dry after each one. */
const WINDOW_MIN = 2;

/**
 * Keeps a leader from appending commands faster than it applies them.
 *
 * An appended command must be applied, even if its caller has left. Without a limit, a surge would fill the log with
 * such commands, and every later call would time out behind them. So while the leader's state is far behind, the gate is
 * *closed*: the log is kept at half an election timeout of work, and other commands wait in the queue of the member on
 * which they were proposed. A command whose caller leaves is dropped there, and costs nothing.
 *
 * The state machine never runs dry because of the gate, so a burst takes as long as it would without it. The members share
 * the window equally. High-priority commands, no-ops, records and membership changes do not pass through the gate.
 */
export class ProposalGate implements BootService {
  readonly watches = Change.cluster;
  readonly pace: ApplyPace;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #parts: GateParts;
  readonly #actions: BootActions;
  readonly #timer: Timer;
  readonly #sources = new Map<NodeId, Source>();
  #isBehind = false;

  constructor(state: RaftState, clock: Clock, parts: GateParts, actions: BootActions) {
    this.#state = state;
    this.#clock = clock;
    this.#parts = parts;
    this.#actions = actions;
    this.#timer = new Timer(clock);
    this.pace = new ApplyPace(state, clock, parts.applier, () => this.#update());
    parts.queue.batcher.applyLagMs = () => this.pace.msUntil(state.commitIndex);
  }

  get isClosed(): boolean {
    return this.#isBehind && this.#state.role === 'leader';
  }

  /**
   * Returns how many of a member's ordinary commands may be appended now, and counts them as appended.
   *
   * @param isDivisible - If it returns false, the result is either 0 or `count`.
   */
  admit(id: NodeId, count: number, isDivisible: () => boolean): number {
    if (!this.isClosed) return count;
    const source = this.#sources.get(id) ?? { batches: [], askedAt: 0, heldAt: Number.NEGATIVE_INFINITY };
    source.askedAt = this.#clock.now();
    this.#sources.set(id, source);
    // Admitted commands may never reach the log, because their callers leave or the core refuses them. They would then
    // occupy the window for ever.
    if (this.#hasNothingPending(id)) source.batches.length = 0;
    const room = this.#roomOf(source);
    const admitted = room >= count || (room > 0 && !isDivisible()) ? count : room;
    if (admitted < count) source.heldAt = source.askedAt;
    if (admitted > 0)
      source.batches.push({ lastIndex: this.#state.log.lastIndex + admitted, count: admitted });
    return admitted;
  }

  afterDrain(): boolean {
    const { queue } = this.#parts;
    queue.held.isHolding = this.isClosed;
    if (queue.held.length === 0) return this.isClosed;
    const count = this.admit(this.#state.self.id, queue.held.length, () => true);
    if (count > 0) {
      queue.releaseHeld(count);
      this.#actions.wake();
    }
    return this.isClosed;
  }

  stop(): void {
    const { queue } = this.#parts;
    queue.held.isHolding = false;
    queue.releaseHeld(queue.held.length);
    queue.batcher.applyLagMs = () => 0;
  }

  /** The leader's own commands can wait in its queue after they have passed the gate, for example during a transfer. */
  #hasNothingPending(id: NodeId): boolean {
    const { applier, queue } = this.#parts;
    return applier.appliedIndex >= this.#state.log.lastIndex && (id !== this.#state.self.id || queue.isEmpty);
  }

  #roomOf({ batches }: Source): number {
    const { log, options } = this.#state;
    const { appliedIndex } = this.#parts.applier;
    const window = Math.max(WINDOW_MIN, options.electionTimeoutMaxMs / 2 / this.pace.msPerEntry);
    // The entries from before the gate closed belong to no source. They must be applied first.
    if (log.lastIndex - appliedIndex >= 2 * window + this.#sources.size) return 0;
    while (batches[0] !== undefined && batches[0].lastIndex <= appliedIndex) batches.shift();
    let pending = 0;
    for (const { lastIndex, count } of batches) pending += Math.min(count, lastIndex - appliedIndex);
    const share = Math.ceil(window / this.#sources.size);
    // Waiting until a quarter of the share is free keeps the appends in batches.
    return share - pending >= share / 4 ? share - pending : 0;
  }

  #update(): void {
    const { role, options, self, fitness } = this.#state;
    const now = this.#clock.now();
    const isRecent = (at: number): boolean => Math.abs(now - at) < options.electionTimeoutMaxMs;
    const waiting = [...this.#sources].filter(([, { heldAt }]) => isRecent(heldAt)).map(([id]) => id);
    const isBehind = this.pace.isBehind || (role === 'leader' && waiting.length > 0);
    if (!isBehind && !this.#isBehind) return;
    this.#isBehind = isBehind;
    for (const [id, { askedAt }] of this.#sources)
      if (!isBehind || !isRecent(askedAt)) this.#sources.delete(id);
    this.#parts.queue.held.dropLate();
    const isHandicapped = isBehind && !(waiting.every((id) => id === self.id) && this.#mustFinishBurst(now));
    if (isHandicapped !== fitness.handicaps.includes('apply-backlog'))
      this.#actions.input((at, core) => core.setHandicap(at, 'apply-backlog', isHandicapped));
    // The pace stops sampling when the state machine is idle, and the gate must still open then.
    if (isBehind) this.#timer.start(2 * this.pace.sampleIntervalMs, () => this.#update());
    this.#actions.schedule(this);
    this.#actions.wake();
  }

  /**
   * A hand-over rejects the held commands that may not be forwarded. If all held commands can still finish in time, that
   * would be worse than a slow answer.
   */
  #mustFinishBurst(now: number): boolean {
    const { proposals } = this.#parts.queue.held;
    const { lastIndex } = this.#state.log;
    return (
      proposals.some(({ forwards }) => !forwards) &&
      proposals.every(
        ({ begunAt, timeoutMs }, at) => now + this.pace.msUntil(lastIndex + at + 1) <= begunAt + timeoutMs,
      )
    );
  }
}
