import { encodeSessionRecord, parseSessionRecord } from '../../common/sessions/session-record.ts';
import type { LeaderStage, Proposed, WaitingBatch } from '../../node/base/leader-stage.ts';
import type { BootService } from '../../node/base/service.ts';
import type { PluginBoot, PluginNode } from '../../node/runtime/plugin.ts';
import type { StampKeeper } from '../../node/time/stamp-keeper.ts';
import { newStamp } from '../../node/time/stamp-table.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Stamp } from '../../storage/library-format.ts';
import { candidatesOf, type Offer, type OfferedCandidate } from './trial-candidates.ts';
import { commandIn } from './upcoming-commands.ts';
import type { WriterHooks } from './writer-hooks.ts';

type CommandTrialParts = Pick<PluginNode, 'codec' | 'sessions' | 'versions' | 'settings'>;

interface Place {
  readonly source: NodeId;
  readonly batch: WaitingBatch;
  readonly arrivedAt: number;
}

interface TakenOffer extends Offer {
  readonly place: Place;
  /** The proposals without their substitutes. */
  readonly taken: readonly Proposed[];
}

interface Collaborators extends Pick<PluginBoot, 'agreement' | 'actions'> {
  readonly writer: WriterHooks;
  readonly stamps: StampKeeper;
}

/**
 * Lets the leader try commands before it appends them. A committed command must run to its end on every replica, so one
 * that never ends, or that exhausts the memory or the disk, can be refused only here. Every command passes through the
 * leader, whichever client or follower has sent it. One trial covers the waiting batches of all members.
 *
 * **Why the trial predicts the commit.** It begins when the leader has applied its whole log, and no other command is
 * appended until it has ended. The leader then appends a prefix of the tried commands, without gaps and with the stamp of
 * the trial. By the Log Matching Property (paper 5.3), every replica that applies one does so on the state on which it was
 * tried. Anything else that could make a difference, such as an activation, causes another trial.
 *
 * **Why a refusal is final.** A refused command is appended as a *substitute*: a harmless command that fails with the
 * reason, under the same session and sequence number. So the session decides between it and any other attempt at the
 * same call, which another leader may have accepted (dissertation 6.3).
 *
 * **Why every backlog drains.** A trial is bounded by time, and passes or refuses at least its first statement. What has
 * passed is appended even if its caller has left. A member that has had its turn goes behind the others.
 */
export class CommandTrials implements BootService, LeaderStage {
  readonly #state: RaftState;
  readonly #parts: CommandTrialParts;
  readonly #with: Collaborators;
  /** At most one batch of each member, in the order of their turns. */
  readonly #waiting = new Map<NodeId, Place>();
  readonly #substitutes = new WeakMap<Proposed, Proposed>();
  /** For each member, the proposal before which its latest batch was divided, if that has a substitute already. */
  readonly #returned = new Map<NodeId, Proposed>();
  #phase: 'idle' | 'trying' | 'releasing' = 'idle';

  constructor(state: RaftState, parts: CommandTrialParts, collaborators: Collaborators) {
    this.#state = state;
    this.#parts = parts;
    this.#with = collaborators;
  }

  get isTrying(): boolean {
    return this.#state.role === 'leader' && (this.#waiting.size > 0 || this.#phase !== 'idle');
  }

  makeReady(): boolean {
    return !this.isTrying;
  }

  offer(source: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): 'waiting' | 'passed' {
    if (this.#state.role !== 'leader' || this.#phase === 'releasing') return 'passed';
    if (!this.isTrying && this.#areHarmless(proposals)) return 'passed';
    // A follower repeats a request that gets no answer.
    if (!this.#waiting.has(source))
      this.#waiting.set(source, { source, batch, arrivedAt: this.#parts.settings.clock.now() });
    this.#with.actions.schedule(this);
    if (source !== this.#state.self.id) this.#with.actions.wake();
    return 'waiting';
  }

  afterDrain(): boolean {
    const { role, appliedIndex, log, leadershipTransfer } = this.#state;
    const mustWait =
      this.#phase !== 'idle' || this.#with.agreement.pausesProposals || leadershipTransfer !== null;
    if (role !== 'leader')
      for (const place of this.#waiting.values()) this.#release(place, place.batch.take(), null);
    else if (!mustWait && appliedIndex >= log.lastIndex) this.#admit();
    return this.#waiting.size > 0;
  }

  stop(): void {
    for (const { batch } of this.#waiting.values()) batch.putBack?.();
  }

  #admit(): void {
    const offers: TakenOffer[] = [];
    for (const place of this.#waiting.values()) {
      const { batch, arrivedAt } = place;
      const taken = batch.take();
      this.#recallSubstitute(place.source, taken[0]);
      if (taken.length === 0) this.#waiting.delete(place.source);
      else
        offers.push({
          place,
          taken,
          arrivedAt,
          proposals: this.#currentFormsOf(taken),
        });
    }
    if (offers.every(({ proposals }) => this.#areHarmless(proposals)))
      for (const { place, taken } of offers) this.#release(place, taken, null);
    else this.#try(offers).catch(this.#with.actions.stop);
  }

  /** The writer knows how its own trials change the schema, but not what an activation or an earlier leader has done. */
  #areHarmless(proposals: readonly Proposed[]): boolean {
    const { writer, agreement } = this.#with;
    if (this.#state.appliedIndex < agreement.foreignIndex) return false;
    return proposals.every((proposal) => {
      const decoded = commandIn(proposal, this.#parts.codec);
      return decoded === null || writer.needsNoTrial(decoded.command, proposal.payload.length);
    });
  }

  async #try(offers: readonly TakenOffer[]): Promise<void> {
    const { writer, agreement, actions } = this.#with;
    const [state, { settings }] = [this.#state, this.#parts];
    const { lastIndex } = state.log;
    const stamp = newStamp(settings);
    const candidates = candidatesOf(offers, { state, stamp, now: settings.clock.now() }, this.#parts);
    this.#phase = 'trying';
    const verdict = await writer.try(candidates.filter(({ mustWait }) => !mustWait));
    this.#phase = 'idle';
    if (actions.isOver()) return;
    actions.wake();
    // A leader that stepped down has released its batches already.
    if (!offers.every(({ place }) => this.#waiting.get(place.source) === place)) return;
    for (const [at, substitute] of verdict.substitutes)
      this.#replace(candidates[at] as OfferedCandidate, substitute);
    const isSameState = agreement.foreignIndex <= lastIndex && !agreement.pausesProposals;
    const isSameSeed = !verdict.usesSeed || state.log.lastIndex === lastIndex;
    if (isSameState && isSameSeed) this.#appendUpTo(candidates[verdict.passed], offers, stamp);
    for (const { place } of offers) place.batch.putBack?.();
  }

  /** Appends the proposals that precede a candidate, or all of them. */
  #appendUpTo(end: OfferedCandidate | undefined, offers: readonly TakenOffer[], stamp: Stamp): void {
    for (const one of offers) {
      const isCut = end?.offer === one;
      if (isCut && end.position === 0) return;
      if (isCut) this.#keepSubstitute(one, end.position);
      const expectedIndex = this.#state.log.lastIndex + 1 + one.taken.length;
      this.#release(one.place, isCut ? one.taken.slice(0, end.position) : one.taken, stamp);
      // The core can refuse a batch, and the following ones were tried after it.
      if (isCut || this.#state.log.lastIndex !== expectedIndex) return;
    }
  }

  #replace({ offer, position }: OfferedCandidate, substitute: unknown): void {
    const { taken, place } = offer as TakenOffer;
    const proposal = taken[position] as Proposed;
    const record = proposal.kind === 'session' ? parseSessionRecord(proposal.payload) : null;
    const command = this.#parts.codec.encode(substitute);
    const payload =
      record?.kind === 'command' ? encodeSessionRecord({ ...record, command }, record.stampMs) : command;
    this.#substitutes.set(proposal, { ...proposal, payload });
    // A batch can need another trial for each refused statement, and the other members must not wait for them all.
    this.#waiting.delete(place.source);
    this.#waiting.set(place.source, place);
  }

  /** A follower sends the rest of a divided batch again, and a refused statement in it must not get a second trial. */
  #keepSubstitute({ place: { source }, taken }: TakenOffer, position: number): void {
    const proposal = taken[position] as Proposed;
    if (source !== this.#state.self.id && this.#substitutes.has(proposal))
      this.#returned.set(source, proposal);
  }

  #recallSubstitute(source: NodeId, first: Proposed | undefined): void {
    const returned = this.#returned.get(source);
    this.#returned.delete(source);
    if (returned && returned.kind === first?.kind && Buffer.compare(returned.payload, first.payload) === 0)
      this.#substitutes.set(first, this.#substitutes.get(returned) as Proposed);
  }

  #currentFormsOf(proposals: readonly Proposed[]): Proposed[] {
    return proposals.map((proposal) => this.#substitutes.get(proposal) ?? proposal);
  }

  #release({ source, batch }: Place, proposals: readonly Proposed[], stamp: Stamp | null): void {
    const phase = this.#phase;
    this.#waiting.delete(source);
    this.#phase = 'releasing';
    this.#with.stamps.tried = stamp;
    batch.release(this.#currentFormsOf(proposals).map(({ kind, payload }) => ({ kind, payload })));
    this.#with.stamps.tried = null;
    this.#phase = phase;
    this.#with.actions.wake();
  }
}
