import { Backlog, droppedFromBacklog } from '../../common/requests/backlog.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ProposalList } from './proposal-list.ts';
import { batchLength, type QueuedProposal } from './queued-proposal.ts';

const LENGTH_MIN = 16;

/** Cuts the batches that a member offers to a leader, which may admit only the beginning of each (see `LeaderStage` and `ProposalGate`). */
export class Batcher {
  /** Returns how long an appended command would wait for this member's state machine. */
  applyLagMs = (): number => 0;
  /** Returns the further time that a command needs if the leader runs handlers before it appends. */
  marginMs = (): number => 0;
  /** How long the leader takes to admit a batch. The faster of the last two counts. */
  answerMs = 0;
  #latest = { takenAt: 0, answerMs: 0 };
  readonly #held: ProposalList;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #bytesMax: number;
  readonly #backlog = new Backlog();
  /** Adapts to what the leader admits, so that a long queue is not sent and decoded again for each small part. */
  #lengthMax = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, bytesMax: number, held: ProposalList) {
    this.#held = held;
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Rejects the proposals that can no longer finish in time, if a newer one here or at the gate can. */
  dropLate(waiting: readonly QueuedProposal[]): void {
    const [now, newest] = [this.#clock.now(), this.#held.all.at(-1) ?? (waiting.at(-1) as QueuedProposal)];
    const lagMs = this.applyLagMs() + this.marginMs();
    let error: Error | undefined;
    for (const proposal of waiting) {
      if (proposal.isHighPriority || !this.#backlog.drops(proposal, newest, now, lagMs)) continue;
      error ??= droppedFromBacklog();
      proposal.request.fail(error);
    }
  }

  /** Removes the next batch from `waiting`. A caller in it that gives up from now on gets `OutcomeUnknown`. */
  take(waiting: QueuedProposal[]): QueuedProposal[] {
    const batch = waiting.splice(0, Math.min(batchLength(waiting, this.#bytesMax), this.#lengthMax));
    for (const { request } of batch) request.inLog = true;
    this.#latest.takenAt = this.#clock.now();
    return batch;
  }

  /** Called when this member leads, and has run handlers for its own commands. */
  onSliceEnded(hasLeftCalls: boolean): void {
    this.#backlog.onTurnEnded(this.#clock.now(), hasLeftCalls);
  }

  /** @param wanted - See `PartialAnswer.wanted`. */
  onAdmitted(admitted: number, offered: number, wanted = 0): void {
    const answerMs = Math.max(0, this.#clock.now() - this.#latest.takenAt);
    [this.answerMs, this.#latest.answerMs] = [Math.min(answerMs, this.#latest.answerMs), answerMs];
    const isCut = admitted < offered;
    this.#backlog.onTurnEnded(this.#clock.now(), isCut || offered >= this.#lengthMax);
    this.#lengthMax = Math.max(wanted, 2 * (isCut ? Math.max(admitted, LENGTH_MIN) : this.#lengthMax));
  }
}
