import { type Appender, OFFER_AGAIN } from '../../../../node/base/leader-stage.ts';
import type { Timer as DueTimer } from '../../../../node/base/timed-hooks.ts';
import type { Shortage } from '../../../../node/memory/memory-guard.ts';
import type { PluginBoot, PluginNode } from '../../../../node/runtime/plugin.ts';
import { newStamp } from '../../../../node/time/stamp-table.ts';
import { isPromiseLike } from '../../../../platform/promise-like.ts';
import { Slices } from '../../../../platform/slices.ts';
import { Timer } from '../../../../platform/timer.ts';
import type { NodeId } from '../../../../raft/identity.ts';
import type { CommandProposal, Proposal } from '../../../../raft/log/proposal.ts';
import { FIRINGS_MAX, parseTimeRecord, TIME_STEP_MS } from '../../../../storage/time-record.ts';
import type { EvaluationHooks } from '../../writes/evaluation.ts';
import { type DraftSource, DraftState } from './draft-state.ts';
import { FiringPace } from './firing-pace.ts';
import type { HandlerReports } from './handler-reports.ts';

/** The parts of the node that outlive a boot. */
type EvaluatorParts = Pick<
  PluginNode,
  'instruments' | 'settings' | 'applier' | 'sessions' | 'queue' | 'memory' | 'versions' | 'timed'
>;

interface EvaluatorBoot extends PluginBoot {
  readonly reports: HandlerReports;
  /** Takes the proposals while the cluster still replicates commands. */
  readonly replayed: Appender;
}

/** Bounds both the entries in flight and the rows that the leader holds twice. It costs a pause of one commit. */
const DRAFT_BYTES_MAX = 8 * 1024 * 1024;
/** Many busy groups in a small heap get a lower bound, but not one that makes them pause after every batch. */
const DRAFT_BYTES_MIN = 256 * 1024;
/** How soon after a batch the leader looks whether its draft can share the applied rows again. */
const RESET_AFTER_MS = 100;

/**
 * Runs handlers on the leader, and appends what they did in the place of their calls.
 *
 * **Why this is safe.**
 *
 * 1. The draft at index i is the result of applying this leader's log up to i. It is copied from the applied state at the
 *    end of the log, and takes in every later entry. An entry that it cannot follow discards it, and so does a new term.
 * 2. The core admits a batch before any handler runs, and the entries are appended in the same step. So the draft is never
 *    ahead of the log.
 * 3. By the Log Matching Property (paper 5.3), a replica that applies entry i + 1 has applied the same entries up to i. It
 *    thus has the state that the handler saw. If an entry is lost, so are all that depend on it.
 * 4. A write that an exception has interrupted, such as a stack overflow, leaves the draft *torn*. Its handler fails without
 *    writes, and no other runs until the draft is reset.
 * 5. A caller learns an outcome only from an applied entry. That includes a refusal, which may rest on uncommitted writes.
 */
export class Evaluator implements Appender {
  /** All proposals of one member in one event-loop turn share a slice. */
  readonly slices: Slices;
  /** Whether the latest batch has ended at a call that must wait for its schema. */
  hasEndedAtSchema = false;
  readonly #hooks: EvaluationHooks;
  readonly #parts: EvaluatorParts;
  readonly #boot: EvaluatorBoot;
  readonly #resetTimer: Timer;
  readonly #pace: FiringPace;
  #bytesMax = 0;
  #draft: DraftState | null = null;
  #isCopying = false;
  /** When this leader last appended a time record. */
  #recordedAt = 0;
  /** This is read once for each batch. */
  #shortage: Shortage | null = null;

  constructor(hooks: EvaluationHooks, parts: EvaluatorParts, boot: EvaluatorBoot) {
    this.slices = new Slices(boot.clock);
    this.#hooks = hooks;
    this.#parts = parts;
    this.#boot = boot;
    this.#resetTimer = new Timer(boot.clock);
    this.#pace = new FiringPace(boot.core.state, parts.applier);
    this.#limitDraft();
  }

  get hasDraft(): boolean {
    return this.#draft !== null;
  }

  /** Whether a time record would fire a timer now. */
  get hasDueTimer(): boolean {
    return this.#nextTimer() !== undefined;
  }

  /** An idle cluster has no other entry in which its cursors could become encrypted. */
  get needsRecord(): boolean {
    return this.#hooks.areCursorsBehind();
  }

  /**
   * A handler adds the age of the last time record to its delays (`lagMs`), because the next record covers that time. An entry
   * such as an activation restarts the count of `TimeKeeper`, which then sees no need for a record. Without a new one, a delay
   * would grow by all the time for which the cluster had been idle.
   */
  wantsRecord(now: number): boolean {
    return now - this.#recordedAt >= TIME_STEP_MS && this.#hooks.isActive();
  }

  /**
   * Brings the draft to the end of the log. Returns false if this replica leads, and proposals must wait for that. An entry
   * that is not applied yet may change the mode, so a new leader waits in both modes.
   */
  catchUp(): boolean {
    const { state } = this.#boot.core;
    if (state.role !== 'leader' || this.#draft?.follow(state) === false) this.#draft = null;
    if (state.role !== 'leader') return true;
    if (state.appliedIndex < this.#boot.agreement.foreignIndex) return false;
    if (!this.#hooks.isActive()) return true;
    if (this.#draft !== null && !this.#mustBeReset(this.#draft)) return true;
    if (this.#isCopying || !this.#isLogApplied) return false;
    if (this.#draft === null) this.#copy();
    else this.#draft.reset();
    return this.#draft !== null;
  }

  readonly propose: Appender['propose'] = (now, proposals, forwardedBy, isReserved) => {
    const { core, replayed, reports, memory } = this.#boot;
    if (!this.catchUp()) return OFFER_AGAIN;
    const draft = this.#draft;
    const elapsedMs = elapsedIn(proposals[0]);
    // The core decides before any handler runs, because it must not refuse entries that the draft already has.
    const admitted =
      draft === null
        ? replayed.propose(now, proposals, forwardedBy, isReserved)
        : core.propose(now, [], null, isReserved);
    if (admitted.accepted && elapsedMs !== null) this.#recordedAt = now;
    if (!admitted.accepted || draft === null) return admitted;

    this.#shortage = memory?.shortage() ?? null;
    this.#limitDraft();
    this.#resetTimer.startIfIdle(RESET_AFTER_MS, this.#resetIfIdle);
    reports.begin();
    const { id } = forwardedBy ?? core.state.self;
    const { entries, fired } = this.#evaluate(draft, id, proposals as readonly CommandProposal[], elapsedMs);
    this.#limitDraft();
    if (entries.length === 0 && proposals.length > 0) return this.#offerAgainSoon();
    const result = core.propose(now, entries, forwardedBy, true);
    if (!result.accepted) throw new Error(`the core refused a batch that it had admitted: ${result.reason}`);
    // The caller times only the proposals. The entries of the timers follow the time record.
    if (fired > 0) this.#parts.instruments.appended(fired, { from: result.from + 1, term: result.term });
    // The first command could not run, because a timer has torn the draft or its schema is pending. `TimeKeeper` finds the record in the log.
    if (proposals.length > 1 && entries.length === fired + 1 && elapsedMs !== null)
      return this.#offerAgainSoon();
    // The time record and its timers count as one proposal, at the index of the last of them.
    return { ...result, from: result.from + fired, left: proposals.length + fired - entries.length };
  };

  /** Starts the asynchronous schemas of a member's next calls. Returns a promise unless the first may run now. */
  prepare(member: NodeId, proposals: readonly CommandProposal[]): Promise<unknown> | null {
    return this.#draft?.prepare(member, proposals) ?? null;
  }

  #offerAgainSoon(): typeof OFFER_AGAIN {
    this.#boot.actions.wake();
    return OFFER_AGAIN;
  }

  /** Takes at least one command, and at least one timer that may fire, so that neither can starve the other. */
  #evaluate(
    draft: DraftState,
    member: NodeId,
    proposals: readonly CommandProposal[],
    elapsedMs: number | null,
  ): { readonly entries: CommandProposal[]; readonly fired: number } {
    const entries: CommandProposal[] = [];
    if (elapsedMs !== null) entries.push(draft.advanceTime(proposals[0] as CommandProposal, elapsedMs));
    const first = entries.length;
    if (elapsedMs !== null) entries.push(...this.#fireDue(draft));
    const fired = entries.length - first;
    const beganAt = this.#boot.clock.now();
    this.hasEndedAtSchema = false;
    for (let at = first; at < proposals.length && !draft.isTorn; at += 1) {
      const entry = draft.run(member, proposals[at] as CommandProposal);
      this.hasEndedAtSchema = entry === null;
      if (entry === null) break;
      entries.push(entry);
      if (this.#mustStop(draft)) break;
    }
    this.#pace.onCommandsRun(this.#boot.clock.now() - beganAt);
    return { entries, fired };
  }

  /** The timers have a slice of their own. */
  #fireDue(draft: DraftState): CommandProposal[] {
    const entries: CommandProposal[] = [];
    let timer = this.#nextTimer();
    if (timer === undefined) return entries;
    const beganAt = this.#boot.clock.now();
    this.slices.begin();
    do {
      entries.push(draft.fire(timer));
      timer = this.#nextTimer();
    } while (timer !== undefined && entries.length < FIRINGS_MAX && !this.#mustStop(draft));
    this.#pace.onTimersRun(draft, this.#boot.clock.now() - beganAt);
    this.slices.begin();
    return entries;
  }

  #nextTimer(): DueTimer | undefined {
    const timer = this.#draft?.dueTimer();
    return timer === undefined || this.#pace.postpones(timer) ? undefined : timer;
  }

  #mustStop(draft: DraftState): boolean {
    return this.slices.isOver() || this.#mustBeReset(draft);
  }

  #mustBeReset(draft: DraftState): boolean {
    return draft.bytes >= this.#bytesMax || draft.isTorn;
  }

  /** Only then does the applied state have all writes of the draft, so that a reset loses none. */
  get #isLogApplied(): boolean {
    return this.#parts.applier.readableIndex === this.#boot.core.state.log.lastIndex;
  }

  /** Also reports the draft's size, on which the limits of the other groups of this thread depend. */
  #limitDraft(): void {
    const { uncommittedBytesMax, diskBacklogBytesMax } = this.#boot.core.state.options;
    const allowed = this.#parts.memory?.limitDraft(this.#draft?.bytes ?? 0) ?? DRAFT_BYTES_MAX;
    const share = Math.max(DRAFT_BYTES_MIN, allowed);
    this.#bytesMax = Math.min(DRAFT_BYTES_MAX, share, uncommittedBytesMax, diskBacklogBytesMax);
  }

  /** Frees the draft's copy of the rows that it has written. A host has a draft for each group that it leads. */
  readonly #resetIfIdle = (): void => {
    const draft = this.#draft;
    if (draft === null || this.#isLogApplied) draft?.reset();
    else this.#resetTimer.start(RESET_AFTER_MS, this.#resetIfIdle);
    this.#limitDraft();
  };

  /** A copy that takes several slices may be of an earlier term when it is done. `follow` then discards it. */
  #copy(): void {
    const { core, clock, actions } = this.#boot;
    const applied = { index: core.state.log.lastIndex, term: core.state.hardState.term };
    this.#pace.reset();
    const copy = new Slices(clock).complete(DraftState.copy(applied, this.#source()));
    if (!isPromiseLike(copy)) {
      this.#draft = copy;
      return;
    }
    this.#isCopying = true;
    this.#parts.applier.pauseUntil(copy);
    void copy.then((draft) => {
      this.#isCopying = false;
      this.#draft = draft;
      actions.wake();
    });
  }

  #source(): DraftSource {
    const { sessions, timed, versions, queue, settings } = this.#parts;
    const { clock, reports, memory } = this.#boot;
    const context = {
      version: versions.active.stateMachine,
      clusterId: this.#boot.core.state.clusterId,
      entryBytesMax: queue.limits.commandBytesMax,
      newStamp: () => newStamp(settings),
      // Every timer already waits one step longer than its delay, and a record leaves out up to 1 ms (see `TimeKeeper`).
      lagMs: () => Math.max(0, Math.ceil(clock.now() - this.#recordedAt) + 1 - TIME_STEP_MS),
      shortage: () => this.#shortage,
      fill: () => memory?.fill(),
      newSecret: () => newStamp(settings).seed,
    };
    return { hooks: this.#hooks, sessions, timed, clock, reports, context };
  }
}

/** Returns null unless the proposal is a time record. */
function elapsedIn(proposal: Proposal | undefined): number | null {
  return proposal?.kind === 'session' ? (parseTimeRecord(proposal.payload)?.elapsedMs ?? null) : null;
}
