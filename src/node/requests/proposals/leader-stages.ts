import type { NodeId, ReplicaId } from '../../../raft/identity.ts';
import type { CommandProposal } from '../../../raft/log/proposal.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { Instruments } from '../../base/instruments.ts';
import type { SessionStamps } from '../../sessions/session-stamps.ts';
import type { AdmissionStage, Proposed, WaitingBatch } from './admission-stage.ts';
import type { Appended, Extension } from './appender.ts';
import type { LogReserves } from './log-reserves.ts';

interface StageParts {
  readonly agreement: { readonly holdsProposals: boolean };
  readonly admission: AdmissionStage | null | undefined;
  readonly stamps: Pick<SessionStamps, 'catchUp'>;
  readonly reserves: LogReserves;
  readonly received: { detachForwarded(proposals: readonly CommandProposal[]): readonly CommandProposal[] };
  readonly instruments: Pick<Instruments, 'appended'>;
}

/** The stages that the leader's own and forwarded commands pass after their `ProposalGate`. */
export class LeaderStages {
  readonly #parts: StageParts;

  constructor(parts: StageParts) {
    this.#parts = parts;
  }

  /** Whether any command would have to wait now. */
  get areBusy(): boolean {
    return this.#parts.agreement.holdsProposals || this.#parts.admission?.isBusy === true;
  }

  /**
   * Proposals that an activation has `paused` must be offered again. If they are `waiting`, `batch.release` is
   * called later.
   */
  offer(
    source: NodeId,
    proposals: readonly Proposed[],
    batch: WaitingBatch,
  ): 'paused' | 'waiting' | 'passed' {
    const { agreement, admission } = this.#parts;
    if (agreement.holdsProposals) return 'paused';
    return admission?.holds(source, proposals, batch) ? 'waiting' : 'passed';
  }

  /** See `AdmissionStage.extend`. */
  extend(source: NodeId, extension: Extension): void {
    this.#parts.admission?.extend?.(source, extension);
  }

  /**
   * Brings the sessions' time in the log up to date, because forwarded session entries carry no time. Call it
   * before reading the clock for `append`, or the core sees its time go backwards.
   */
  stampBefore(forwarded: readonly CommandProposal[]): void {
    if (this.#parts.admission?.isExtending) return;
    if (forwarded.some(({ kind }) => kind === 'session')) this.#parts.stamps.catchUp();
  }

  /** Like `core.propose`, for proposals that have passed or were released. */
  append(
    now: number,
    core: Raft,
    proposals: readonly CommandProposal[],
    isHighPriority: boolean,
    forwardedBy?: ReplicaId,
  ): Appended {
    const { reserves, received, instruments } = this.#parts;
    const kept = forwardedBy === undefined ? proposals : received.detachForwarded(proposals);
    const result = reserves.propose(now, core, kept, isHighPriority, forwardedBy);
    if (result.accepted) instruments.appended(proposals.length - (result.left ?? 0), result);
    return result;
  }
}
