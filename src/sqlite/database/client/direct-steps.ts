import type { DirectConnection } from '../../../platform/processes.ts';
import { Timer } from '../../../platform/timer.ts';
import type { Failure, Ticket } from '../protocol/protocol.ts';
import { isQuery, SqlError } from '../protocol/statements.ts';
import {
  type DirectStepReply,
  isPlain,
  PERMIT_MS,
  type Step,
  type StepAnswer,
  stepQuery,
} from '../protocol/steps.ts';
import type { ClusterLink } from './cluster-link.ts';
import { type DirectAccess, DirectLine } from './direct-line.ts';

interface Pending {
  readonly isWrite: boolean;
  isCutOff: boolean;
  resolve(reply: DirectStepReply): void;
  reject(error: unknown): void;
}

/** After this time without a reply, the client asks the replica about its step. */
const SLOW_MS = 50;

/**
 * Sends single statements of transactions from the application's thread straight to the writer, so that they
 * do not wake the replica's thread. A hold's first step goes through the replica, which then permits others
 * for a short time. `DirectAdmission` decides which may run, and explains why that changes no guarantee.
 *
 * **Why a statement takes effect once.** A step is sent again only if the writer has declined it. If the
 * connection is lost, the answer is 'unknown', as when the writer dies under an ordinary step. The
 * transaction then sends all its writes, and the writer starts from the committed state. A step that is slow,
 * or that has lost its connection, is followed by a query that only asks for its outcome. That query has the
 * call's timeout, and fails a step that has exceeded a limit.
 */
export class DirectSteps {
  readonly #link: ClusterLink;
  readonly #line: DirectLine;
  readonly #slowTimer: Timer;
  /** The permit that the writer probably has. It only saves the sending of steps that would be declined. */
  #permit: { readonly ticket: Ticket; readonly endsAt: number } | null = null;
  #pending: Pending | null = null;

  constructor(link: ClusterLink, access: DirectAccess) {
    this.#link = link;
    this.#slowTimer = new Timer(link.clock);
    this.#line = new DirectLine(link.clock, access, {
      target: 'writer-process',
      onMessage: (reply: DirectStepReply) => this.#takePending()?.resolve(reply),
      onClosed: () => this.#onClosed(),
    });
  }

  async run(step: Step): Promise<StepAnswer> {
    // A step is pending here only if its transaction was closed meanwhile.
    const connection = this.#pending === null && step.following === undefined ? this.#line.use() : null;
    if (connection === null) return this.#link.readLong(stepQuery(step));
    if (this.#mayGoDirect(step)) {
      const reply = await this.#send(connection, step);
      if (reply[0] === 'answered') return reply[1];
      if (reply[0] === 'refused') throw new SqlError(reply[1]);
    }
    const { ticket, statement, position, writes, turn } = step;
    this.#permit = { ticket, endsAt: this.#link.clock.now() + PERMIT_MS };
    return this.#link.readLong(['step-direct', ticket, statement, position, writes, turn]);
  }

  close(): void {
    this.#line.close();
  }

  #mayGoDirect({ ticket, statement, writes }: Step): boolean {
    const permit = this.#permit;
    const isPermitted = permit?.ticket === ticket && this.#link.clock.now() < permit.endsAt;
    return isPermitted && writes === null && (statement === null || isPlain(statement));
  }

  #send(connection: DirectConnection, step: Step): Promise<DirectStepReply> {
    return new Promise((resolve, reject) => {
      const isWrite = step.statement !== null && !isQuery(step.statement[0]);
      const pending = { isWrite, isCutOff: false, resolve, reject };
      this.#pending = pending;
      connection.send([step]);
      this.#inquireLater(pending);
    });
  }

  #onClosed(): void {
    const pending = this.#pending;
    if (pending === null || pending.isCutOff) return;
    pending.isCutOff = true;
    this.#slowTimer.stop();
    void this.#inquire(pending);
  }

  #inquireLater(pending: Pending): void {
    this.#slowTimer.start(SLOW_MS, () => void this.#inquire(pending));
  }

  async #inquire(pending: Pending): Promise<void> {
    // The writer can die just after it has answered an earlier inquiry, so only one that follows the cut is
    // final.
    const { isCutOff, isWrite } = pending;
    try {
      const failure = await this.#link.readLong<Failure | null>([
        'direct-outcome',
        this.#line.address,
        isWrite,
      ]);
      if (this.#pending !== pending) return;
      if (failure !== null) this.#giveUp()?.resolve(['answered', failure]);
      else if (isCutOff) this.#giveUp()?.resolve(['answered', 'unknown']);
      else if (!pending.isCutOff) this.#inquireLater(pending);
    } catch (error) {
      if (this.#pending === pending) this.#giveUp()?.reject(error);
    }
  }

  /** Closes the connection, because a late reply would be taken for that of the next step. */
  #giveUp(): Pending | null {
    const pending = this.#takePending();
    this.#line.close();
    return pending;
  }

  #takePending(): Pending | null {
    const pending = this.#pending;
    this.#pending = null;
    this.#slowTimer.stop();
    return pending;
  }
}
