import { ProposalDropped } from '../errors.ts';
import type { Instruments } from '../observing/instruments.ts';
import type { SessionOutcome } from '../sessions/session-table.ts';
import type { CommandCodec } from '../state-machine.ts';
import type { Caller } from './caller.ts';
import type { ProposalQueue } from './proposal-queue.ts';
import type { ProposeOptions } from './request.ts';

export interface ProposerParts<Command, Result> {
  readonly codec: CommandCodec<Command>;
  /** Of one encoded command. */
  readonly bytesMax: number;
  readonly queue: ProposalQueue<Result>;
  readonly instruments: Instruments;
  /** @throws Closed once the node takes nothing any more. */
  refuseWhenStopped(): void;
  /** Something was queued. */
  wake(): void;
}

/** Takes commands from callers, as the user's values, and queues them as bytes. */
export class Proposer<Command, Result> {
  readonly #parts: ProposerParts<Command, Result>;

  constructor(parts: ProposerParts<Command, Result>) {
    this.#parts = parts;
  }

  /** Rejects as `RaftNode.propose` does. */
  propose(command: Command, options: ProposeOptions): Promise<Result> {
    // Not `async`: that makes two promises more for each command, and whoever waits hears of its result later.
    try {
      return this.#propose(command, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** An entry of the sessions of clients. */
  proposeSession(payload: Uint8Array, options: ProposeOptions, caller: Caller<SessionOutcome>): void {
    try {
      this.#parts.refuseWhenStopped();
    } catch (error) {
      caller.reject(error);
      return;
    }
    this.#parts.queue.proposeSession(payload, options, caller);
    this.#parts.wake();
  }

  /** This replica's own, which nobody waits for. */
  proposeStamp(payload: Uint8Array): void {
    this.#parts.queue.proposeStamp(payload);
    this.#parts.wake();
  }

  #propose(command: Command, options: ProposeOptions): Promise<Result> {
    const { queue, instruments } = this.#parts;
    this.#parts.refuseWhenStopped();
    // Before it is encoded: whoever has too much to do must not do more for what it refuses.
    const refused = queue.earlyRefusal(options);
    if (refused !== null) {
      instruments.requestRefused('proposal', refused);
      throw refused;
    }
    const result = queue.propose(this.encode(command), options);
    this.#parts.wake();
    return result;
  }

  /** @throws ProposalDropped, ValueRefused, or what the user's codec does. */
  encode(command: Command): Uint8Array {
    let payload: Uint8Array;
    try {
      payload = this.#parts.codec.encode(command);
    } catch (error) {
      this.#parts.instruments.requestRefused('proposal', error);
      throw error;
    }
    return this.fitting(payload);
  }

  /** An encoded command as it is. @throws ProposalDropped when it is too large. */
  fitting(payload: Uint8Array): Uint8Array {
    const { bytesMax, instruments } = this.#parts;
    if (payload.length <= bytesMax) return payload;
    const error = new ProposalDropped(
      `the command has ${payload.length} bytes, more than commandBytesMax (${bytesMax}); propose smaller ones`,
    );
    instruments.requestRefused('proposal', error);
    throw error;
  }
}
