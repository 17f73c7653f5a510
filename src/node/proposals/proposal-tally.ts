import { CommandRefused, type KontikiError } from '../../common/errors.ts';
import type { Caller } from '../../common/requests/caller.ts';
import { giveUpProposal, type Interruption, type RequestOwner } from '../../common/requests/request.ts';
import { refusalError, type SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { Instruments } from '../base/instruments.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import { whyProposalsWait } from '../base/why-no-leader.ts';
import type { QueuedProposal } from './queued-proposal.ts';

export interface TallyParts {
  readonly instruments: Instruments;
  readonly applier: { readonly appliedIndex: number; readonly midCommand: boolean };
  readonly replica: Pick<ReplicaHandle, 'running' | 'refuseWhenStopped' | 'wake'>;
}

/** The counters that all proposals of one node share. */
export interface ProposalTally {
  /** The number of proposals whose outcome is still pending. */
  unsettled: number;
  /** The number of proposals that have failed after they were encoded, and so are probably in no log. */
  dropped: number;
  readonly parts: TallyParts;
}

/**
 * Tracks a caller's proposal: counts it as pending, records its outcome in the metrics, and passes the
 * outcome to the caller.
 */
export class CountedProposal implements RequestOwner<unknown> {
  readonly #tally: ProposalTally;
  readonly #kind: QueuedProposal['kind'];
  readonly #caller: Caller<unknown>;
  readonly #beganAt: number;
  readonly #appliedAtStart: Index;

  constructor(tally: ProposalTally, kind: QueuedProposal['kind'], caller: Caller<unknown>) {
    tally.unsettled += 1;
    this.#tally = tally;
    this.#kind = kind;
    this.#caller = caller;
    this.#beganAt = tally.parts.instruments.requestBegan('proposal');
    this.#appliedAtStart = tally.parts.applier.appliedIndex;
  }

  giveUp(inLog: boolean, why: string, interruption: Interruption): KontikiError {
    const { appliedIndex, midCommand } = this.#tally.parts.applier;
    const isStuck = midCommand && appliedIndex === this.#appliedAtStart;
    const causes = [why, isStuck ? STILL_APPLYING : null, whyProposalsWait(this.#tally.parts.replica)];
    return giveUpProposal(inLog, causes.filter((cause) => cause !== null).join('; '), interruption);
  }

  onSucceeded(value: unknown): void {
    // Create an error for a refused session command only to count it as a failure in the metrics. The error
    // that the caller gets is built by `ClientSession`, because only that class knows about earlier attempts.
    const refusal = this.#kind === 'session' ? refusalError(value as SessionOutcome, false) : null;
    this.#end(refusal === null ? null : { error: refusal });
    this.#caller.resolve(value);
  }

  onFailed(error: unknown): void {
    if (!(error instanceof CommandRefused)) this.#tally.dropped += 1;
    this.#end({ error });
    this.#caller.reject(error);
  }

  #end(failure: { readonly error: unknown } | null): void {
    this.#tally.unsettled -= 1;
    this.#tally.parts.instruments.requestEnded('proposal', this.#beganAt, failure);
  }
}

const STILL_APPLYING =
  'this replica is still applying an earlier command or restoring a snapshot. If apply() awaits a call to its own node, ' +
  'neither can finish';
