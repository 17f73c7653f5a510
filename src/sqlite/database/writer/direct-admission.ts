import type { Clock } from '../../../platform/clock.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { Timer } from '../../../platform/timer.ts';
import type { Ticket } from '../protocol/protocol.ts';
import { refusalIn } from '../protocol/refusals.ts';
import { type DirectStepReply, PERMIT_MS, type Step, type StepAnswer } from '../protocol/steps.ts';
import type { WriteLimits } from '../space/trial-space.ts';
import type { Grant } from './served-transaction.ts';

/** The terms on which the replica has accepted a step, and would accept further ones. */
export interface Permit {
  readonly ticket: Ticket;
  readonly grant: Grant;
  readonly limits: WriteLimits;
}

type RunStep = (step: Step, grant: Grant, limits: WriteLimits) => StepAnswer;

/**
 * Decides in the writer which of the steps that bypass the replica may run.
 *
 * **Why a direct step is as good as an ordinary one.** It runs only during the call `serveDirect`, which the
 * replica makes right behind a step that it has accepted. That call ends before the writer begins any other.
 * So the database is still in the state in which the ticket had the lock, and the step does exactly what it
 * would have done if the replica had sent it then, with the same grant and limits. The argument in
 * `WriteLock` therefore holds unchanged, also for a transaction that writes nothing. Only a commit in the log
 * changes the database, so no direct step can make replicas differ.
 *
 * The replica ends the call when the ticket loses the lock. If it stops serving reads for another reason, for
 * example because it has diverged, the call ends by itself within `PERMIT_MS`.
 */
export class DirectAdmission {
  readonly #run: RunStep;
  readonly #timer: Timer;
  #open: { readonly permit: Permit; onEnded(): void } | null = null;

  constructor(clock: Clock, run: RunStep) {
    this.#timer = new Timer(clock);
    this.#run = run;
  }

  /** Resolves when the gate has closed again. */
  open(permit: Permit): Promise<void> {
    return new Promise((onEnded) => {
      this.#open = { permit, onEnded };
      this.#timer.start(PERMIT_MS, () => this.close());
    });
  }

  close(): void {
    this.#timer.stop();
    this.#open?.onEnded();
    this.#open = null;
  }

  readonly reply = ([step]: readonly [Step]): DirectStepReply => {
    const permit = this.#open?.permit;
    if (permit === undefined || permit.ticket !== step.ticket) return ['declined'];
    try {
      return ['answered', this.#run(step, permit.grant, permit.limits)];
    } catch (error) {
      const failure = refusalIn(messageOf(error));
      // The client starts again through the replica, which explains and reports a local error if it recurs.
      return failure === null ? ['answered', 'unknown'] : ['refused', failure];
    }
  };
}
