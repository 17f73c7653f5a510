import type { ChildExit } from '../../../platform/processes.ts';
import type { Failure } from '../protocol/protocol.ts';
import type { Permit } from './direct-admission.ts';
import { WriterDied, type WriterLink } from './writer-link.ts';

/** Describes and reports a step that has ended the writer by exceeding its limits. */
type OnStopped = (exit: ChildExit, limits: Permit['limits']) => Failure;

/**
 * The replica's side of `DirectAdmission`.
 *
 * **Why a limit blames the right statement.** Direct steps run only while the call `serveDirect` is
 * unanswered. If one ends the writer, `WriterLink` finds that this call was running, and not a trial or an
 * entry that waited behind it. A client has one step in flight on its connection, so the connection's address
 * identifies that step.
 */
export class DirectPermits {
  readonly #link: WriterLink;
  readonly #onStopped: OnStopped;
  #address: string | null = null;
  #unanswered = 0;
  #stopped: { readonly address: string | null; readonly failure: Failure } | null = null;

  constructor(link: WriterLink, onStopped: OnStopped) {
    this.#link = link;
    this.#onStopped = onStopped;
  }

  /** Returns the address of a new connection to the writer, or null if there can be none. */
  async accept(): Promise<string | null> {
    this.#address = await this.#link.ask('acceptDirect').catch(unlessDied);
    return this.#address;
  }

  /** Call it right after the writer was sent a step on these terms. */
  grant(permit: Permit): void {
    const onEnded = (error?: unknown): void => {
      this.#unanswered -= 1;
      if (error instanceof WriterDied && error.wasRunning && error.exit.exceeded !== undefined)
        this.#stopped = { address: this.#address, failure: this.#onStopped(error.exit, permit.limits) };
    };
    this.#unanswered += 1;
    this.#link.ask('serveDirect', permit).then(onEnded, onEnded);
  }

  revoke(): void {
    if (this.#unanswered > 0) this.#link.ask('endDirect').catch(() => {});
  }

  /**
   * Waits for the step that the writer is running. Returns the failure of one from this address that has
   * ended it, or null.
   */
  async failureAt(address: string): Promise<Failure | null> {
    await this.#link.ask('endDirect').catch(unlessDied);
    return this.#stopped?.address === address ? this.#stopped.failure : null;
  }
}

function unlessDied(error: unknown): null {
  if (error instanceof WriterDied) return null;
  throw error;
}
