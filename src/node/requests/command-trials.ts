import type { CommandCodec } from '../../common/codec/command-codec.ts';
import { encodeSessionRecord } from '../../common/sessions/session-record.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Stamp } from '../../storage/library-format.ts';
import type { BootActions } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';
import type { Candidate, WriterHooks } from '../base/writer.ts';
import type { VersionAgreement } from '../peers/versions/version-agreement.ts';
import type { AppliedSessions } from '../sessions/applied-sessions.ts';
import type { AppliedVersions } from '../state/applied-versions.ts';
import { newStamp, type StampSource, stampOfCall } from '../state/time/stamp-table.ts';
import { commandIn } from '../state/upcoming-commands.ts';
import type { StampKeeper } from './stamp-keeper.ts';

export interface CommandTrialParts {
  readonly codec: CommandCodec<unknown>;
  readonly versions: AppliedVersions;
  readonly sessions: { readonly applied: AppliedSessions };
  readonly settings: StampSource;
}

type Proposed = CommandProposal & { readonly timeoutMs?: number };

/** The proposals of one member that wait for their turn. */
export interface WaitingBatch {
  /** Returns the proposals that are still wanted. The callers on this member can give up at any time. */
  proposals(): readonly Proposed[];
  /** Proposes that many of them in the usual way and in one append, with these payloads. */
  release(proposals: readonly CommandProposal[]): void;
}

interface Collaborators {
  readonly writer: WriterHooks;
  readonly agreement: VersionAgreement;
  readonly stamps: StampKeeper;
  readonly actions: BootActions;
}

/**
 * Lets the leader try commands before it appends them. A committed command must run to its end on every replica, so one
 * that never ends, or that exhausts the memory, can be refused only here. Every command passes through the leader,
 * whichever client or follower has sent it.
 *
 * **Why the trial predicts the commit.** It begins when the leader has applied its whole log, and no other command is
 * appended until it has ended. The batch is then appended with the stamp of the trial. By the Log Matching Property
 * (paper 5.3), every replica that applies it does so on the same state. Anything else that could make a difference, such
 * as an activation or a caller that has given up, causes another trial.
 *
 * **Why a refusal is final.** A refused command is appended as a *substitute*: a harmless command that fails with the
 * reason, under the same session and sequence number. So the session decides between it and any other attempt at the
 * same call, which another leader may have accepted (dissertation 6.3).
 */
export class CommandTrials implements BootService {
  readonly #state: RaftState;
  readonly #parts: CommandTrialParts;
  readonly #with: Collaborators;
  /** At most one batch of each member, in the order of their turns. */
  readonly #waiting = new Map<NodeId, WaitingBatch>();
  readonly #substitutes = new WeakMap<Proposed, Uint8Array>();
  #phase: 'idle' | 'trying' | 'releasing' = 'idle';

  constructor(state: RaftState, parts: CommandTrialParts, collaborators: Collaborators) {
    this.#state = state;
    this.#parts = parts;
    this.#with = collaborators;
  }

  /** Whether this replica leads, and all commands must wait. */
  get isBusy(): boolean {
    return this.#state.role === 'leader' && (this.#waiting.size > 0 || this.#phase !== 'idle');
  }

  /** Returns false if the proposals may be appended at once. Otherwise `batch.release` is called later. */
  holds(source: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): boolean {
    if (this.#state.role !== 'leader' || this.#phase === 'releasing') return false;
    if (!this.isBusy && this.#areHarmless(proposals)) return false;
    // A follower repeats a request that gets no answer.
    if (!this.#waiting.has(source)) this.#waiting.set(source, batch);
    this.#with.actions.schedule(this);
    if (source !== this.#state.self.id) this.#with.actions.wake();
    return true;
  }

  afterDrain(): boolean {
    const { role, appliedIndex, log, leadershipTransfer } = this.#state;
    const mustWait = this.#with.agreement.holdsProposals || leadershipTransfer !== null;
    for (const [source, batch] of this.#waiting) {
      if (role === 'leader' && (this.#phase !== 'idle' || mustWait)) break;
      const proposals = batch.proposals();
      if (role !== 'leader' || this.#areHarmless(proposals)) this.#release(source, proposals, null);
      else if (appliedIndex < log.lastIndex) break;
      else this.#try(source, batch, proposals).catch(this.#with.actions.stop);
    }
    return this.#waiting.size > 0;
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

  async #try(source: NodeId, batch: WaitingBatch, proposals: readonly Proposed[]): Promise<void> {
    const { writer, agreement, actions } = this.#with;
    const { lastIndex } = this.#state.log;
    const stamp = newStamp(this.#parts.settings);
    const candidates = this.#candidatesAmong(proposals, stamp);
    this.#phase = 'trying';
    const verdict = await writer.try(candidates);
    this.#phase = 'idle';
    if (actions.isOver()) return;
    actions.wake();
    // A batch needs another trial for each refused command, and the other members must not wait for them all.
    if (this.#waiting.get(source) === batch) {
      this.#waiting.delete(source);
      this.#waiting.set(source, batch);
    }
    if (!verdict.hasPassed) {
      for (const [position, substitute] of verdict.substitutes)
        this.#replace(candidates[position]?.proposal as Proposed, substitute);
      return;
    }
    const wanted = this.#waiting.get(source) === batch ? batch.proposals() : [];
    const isSameState = agreement.foreignIndex <= lastIndex && !agreement.holdsProposals;
    const isSameSeed = !verdict.usesSeed || this.#state.log.lastIndex === lastIndex;
    if (isSameState && isSameSeed && proposals.every((proposal, at) => wanted[at] === proposal))
      this.#release(source, proposals, stamp);
  }

  /** Leaves out the commands that their sessions will not execute. */
  #candidatesAmong(
    proposals: readonly Proposed[],
    stamp: Stamp,
  ): (Candidate & { readonly proposal: Proposed })[] {
    const { codec, sessions, versions } = this.#parts;
    const { log, hardState } = this.#state;
    const seen = new Set<string>();
    return proposals.flatMap((proposal, position) => {
      const decoded = commandIn(this.#currentFormOf(proposal), codec);
      if (decoded === null) return [];
      const { command, record } = decoded;
      const key = record === null ? String(position) : `${record.id.index} ${record.sequence}`;
      if (seen.has(key) || (record !== null && !sessions.applied.table.wouldExecute(record))) return [];
      seen.add(key);
      // The record of the stamp precedes the batch.
      const index = log.lastIndex + 2 + position;
      const meta = {
        index,
        term: hardState.term,
        version: versions.active.stateMachine,
        stamp: stampOfCall(stamp, index),
      };
      return { proposal, command, meta, bytes: proposal.payload.length, timeoutMs: proposal.timeoutMs };
    });
  }

  #replace(proposal: Proposed, substitute: unknown): void {
    const record = commandIn(proposal, this.#parts.codec)?.record;
    const command = this.#parts.codec.encode(substitute);
    this.#substitutes.set(
      proposal,
      record ? encodeSessionRecord({ ...record, command }, record.stampMs) : command,
    );
  }

  #currentFormOf(proposal: Proposed): CommandProposal {
    return { kind: proposal.kind, payload: this.#substitutes.get(proposal) ?? proposal.payload };
  }

  #release(source: NodeId, proposals: readonly Proposed[], stamp: Stamp | null): void {
    const [batch, phase] = [this.#waiting.get(source), this.#phase];
    this.#waiting.delete(source);
    this.#phase = 'releasing';
    this.#with.stamps.tried = stamp;
    batch?.release(proposals.map((proposal) => this.#currentFormOf(proposal)));
    this.#with.stamps.tried = null;
    this.#phase = phase;
    this.#with.actions.wake();
  }
}
