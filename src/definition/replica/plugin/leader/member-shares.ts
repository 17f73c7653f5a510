import type { BootActions } from '../../../../node/base/boot.ts';
import type { Proposed, WaitingBatch } from '../../../../node/base/leader-stage.ts';
import { type Appender, type Extension, OFFER_AGAIN } from '../../../../node/base/leader-stage.ts';
import { CACHED_OUTCOMES_MAX } from '../../../../node/base/pending-requests.ts';
import { type BootService, Change } from '../../../../node/base/service.ts';
import type { PluginBoot, PluginNode } from '../../../../node/runtime/plugin.ts';
import type { Clock } from '../../../../platform/clock.ts';
import type { NodeId } from '../../../../raft/identity.ts';
import type { Index } from '../../../../raft/log/entry.ts';
import type { RaftState } from '../../../../raft/state.ts';
import { PREPARED_MAX } from './draft-state.ts';
import type { Evaluator } from './evaluator.ts';

type ShareParts = Pick<PluginBoot & PluginNode, 'agreement' | 'queue'> & { readonly evaluator: Evaluator };

interface Share {
  readonly member: NodeId;
  readonly endsAt: number;
  readonly endIndex: Index;
}

/** This is fitted: a share of 167 ms keeps the leader busy for 89% of the time at a round trip of 20 ms. */
const SHARES_PER_ELECTION_TIMEOUT = 6;
/** A follower keeps the outcomes of entries while it waits for its answer, and other members' entries may follow its own. */
const SHARE_ENTRIES_MAX = CACHED_OUTCOMES_MAX / 5;

/**
 * Shares the leader's time for handlers between the members. A batch that fits into one slice passes at once. A member with
 * more work gets a *share* of several slices, and the others wait for theirs in order of arrival.
 *
 * A follower has one batch in flight, so with single slices it would get only 10 ms of work per round trip. It registers
 * its callers at consecutive indexes, so its share ends as soon as anything else is appended.
 */
export class MemberShares implements BootService, Appender {
  readonly watches = Change.cluster | Change.log;
  isExtending = false;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #parts: ShareParts;
  readonly #actions: BootActions;
  readonly #waiting = new Map<NodeId, WaitingBatch>();
  /** The members whose calls wait for asynchronous schemas. */
  readonly #validating = new Map<NodeId, WaitingBatch>();
  #share: Share | null = null;
  /** Whether the leader's own commands have used up their slice in this drain. */
  #isOwnSliceOver = false;

  constructor(parts: ShareParts, { core, clock, actions }: PluginBoot) {
    this.#state = core.state;
    this.#clock = clock;
    this.#parts = parts;
    this.#actions = actions;
  }

  makeReady(): boolean {
    return this.#parts.evaluator.catchUp() && !this.#isFollowersShare;
  }

  get holdsOwnCommands(): boolean {
    return this.#state.role === 'leader' && this.#validating.has(this.#state.self.id);
  }

  offer(member: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): 'waiting' | 'passed' {
    const { evaluator, queue } = this.#parts;
    const isOwn = member === this.#state.self.id;
    if (this.#state.role !== 'leader') return 'passed';
    if (isOwn && this.#isOwnSliceOver) return 'waiting';
    if (!this.makeReady() || (this.#share !== null && !isOwn)) {
      this.#waiting.set(member, batch);
      this.#actions.schedule(this);
      return 'waiting';
    }
    this.#waiting.delete(member);
    if (this.#startSchemas(member, proposals, batch)) return 'waiting';
    if (isOwn && evaluator.hasDraft) queue.batcher.dropLate(queue.queued.all);
    evaluator.slices.begin();
    return 'passed';
  }

  readonly propose: Appender['propose'] = (now, proposals, forwardedBy, isReserved) => {
    // A time record waits, because it would end the follower's share.
    if (this.#isFollowersShare && !this.isExtending) return OFFER_AGAIN;
    const result = this.#parts.evaluator.propose(now, proposals, forwardedBy, isReserved);
    if (result.left && !forwardedBy) {
      this.#isOwnSliceOver = true;
      this.#share ??= this.#newShare(this.#state.self.id);
      // If those commands had high priority, the others follow, and must not be starved.
      this.#parts.evaluator.slices.begin();
    }
    return result;
  };

  get needsRecord(): boolean {
    return this.#parts.evaluator.needsRecord;
  }

  wantsRecord(now: number): boolean {
    return this.#parts.evaluator.wantsRecord(now);
  }

  extend(member: NodeId, extension: Extension): void {
    this.#share = this.#newShare(member);
    this.#extendLater(this.#share, extension);
  }

  afterDrain(): boolean {
    const share = this.#share;
    if (share?.member === this.#state.self.id) this.#parts.queue.batcher.onSliceEnded(this.#isOwnSliceOver);
    if (share?.member === this.#state.self.id && (!this.#isOwnSliceOver || this.#isOver(share)))
      this.#share = null;
    this.#isOwnSliceOver = false;
    this.#serveWaiting();
    return !this.makeReady() || this.#share !== null;
  }

  get #isFollowersShare(): boolean {
    return this.#share !== null && this.#share.member !== this.#state.self.id;
  }

  /** Returns whether the batch must wait. Only the member whose calls wait for a schema is delayed. Afterwards it lines up behind the others. */
  #startSchemas(member: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): boolean {
    if (!this.#validating.has(member)) {
      const settled = this.#parts.evaluator.prepare(member, proposals);
      if (settled === null) return false;
      void settled.then(() => this.#onSchemasSettled(member));
    }
    this.#validating.set(member, batch);
    return true;
  }

  #onSchemasSettled(member: NodeId): void {
    const batch = this.#validating.get(member);
    this.#validating.delete(member);
    if (batch === undefined || this.#actions.isOver()) return;
    // The leader's own commands stay in its queue, which every drain offers.
    if (member !== this.#state.self.id) this.#waiting.set(member, batch);
    this.#actions.schedule(this);
    this.#actions.wake();
  }

  #extendLater(share: Share, extension: Extension): void {
    const { evaluator, agreement } = this.#parts;
    const { lastIndex } = this.#state.log;
    const { term } = this.#state.hardState;
    evaluator.slices.later(() => {
      if (this.#actions.isOver()) return;
      const isAdjacent = this.#state.hardState.term === term && this.#state.log.lastIndex === lastIndex;
      // Timers fire only after a time record, so a backlog of them ends the share.
      this.isExtending =
        isAdjacent && !this.#isOver(share) && !agreement.pausesProposals && !evaluator.hasDueTimer;
      const hasMore = this.isExtending && extension.append();
      this.isExtending = false;
      if (hasMore) return this.#extendLater(share, extension);
      this.#share = null;
      // A follower shortens its batches when few of their calls are taken. That would leave few schemas to run at the same time.
      extension.end(evaluator.hasEndedAtSchema ? PREPARED_MAX : undefined);
      this.#actions.schedule(this);
      this.#actions.wake();
      this.#serveWaiting();
    });
  }

  #serveWaiting(): void {
    for (const [member, batch] of this.#waiting) {
      if (this.#share !== null || !this.makeReady()) return;
      this.#waiting.delete(member);
      if (member !== this.#state.self.id) batch.release(batch.take());
      else {
        // The leader's own commands stay in its queue, which every drain offers.
        this.#share = this.#newShare(member);
        this.#actions.wake();
      }
    }
  }

  #newShare(member: NodeId): Share {
    const { options, log } = this.#state;
    const endsAt = this.#clock.now() + options.electionTimeoutMaxMs / SHARES_PER_ELECTION_TIMEOUT;
    return { member, endsAt, endIndex: log.lastIndex + SHARE_ENTRIES_MAX };
  }

  #isOver({ endsAt, endIndex }: Share): boolean {
    return this.#clock.now() >= endsAt || this.#state.log.lastIndex >= endIndex;
  }
}
