import type { CommandCodec } from '../../common/codec/command-codec.ts';
import { ProposalDropped } from '../../common/errors.ts';
import type { Caller } from '../../common/requests/caller.ts';
import type { ProposeOptions } from '../../common/requests/request.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { Instruments } from '../observing/instruments.ts';
import type { ProposalQueue } from './proposal-queue.ts';

export interface ProposerParts<Command, Result> {
  readonly codec: CommandCodec<Command>;
  /** The maximum size of one encoded command, in bytes. */
  readonly bytesMax: number;
  readonly queue: ProposalQueue<Result>;
  readonly instruments: Instruments;
  /** @throws Closed if the node is closing or has stopped. */
  refuseWhenStopped(): void;
  /** Notifies the replica that a proposal was queued. */
  wake(): void;
}

/** Encodes callers' commands and adds them to the proposal queue. */
export class Proposer<Command, Result> {
  readonly #parts: ProposerParts<Command, Result>;

  constructor(parts: ProposerParts<Command, Result>) {
    this.#parts = parts;
  }

  /** Implements `RaftNode.propose`, and rejects with the same errors. */
  propose(command: Command, options: ProposeOptions): Promise<Result> {
    // This method is not `async`, which would allocate two more promises per command and delay the result.
    try {
      return this.#propose(command, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Queues an encoded session record, and reports its outcome to `caller`. */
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

  /** Queues an internal entry that advances session time. No caller waits for it. */
  proposeStamp(payload: Uint8Array): void {
    this.#parts.queue.proposeStamp(payload);
    this.#parts.wake();
  }

  #propose(command: Command, options: ProposeOptions): Promise<Result> {
    const { queue, instruments } = this.#parts;
    this.#parts.refuseWhenStopped();
    // Check the limits before encoding, so that an overloaded node does no extra work for commands that it
    // refuses.
    const refused = queue.earlyRefusal(options);
    if (refused !== null) {
      instruments.requestRefused('proposal', refused);
      throw refused;
    }
    const result = queue.propose(this.encode(command), options);
    this.#parts.wake();
    return result;
  }

  /**
   * Encodes a command and checks its size.
   *
   * @throws ProposalDropped if it is too large, ValueRefused, or any error from a custom codec.
   */
  encode(command: Command): Uint8Array {
    let payload: Uint8Array;
    try {
      payload = this.#parts.codec.encode(command);
    } catch (error) {
      this.#parts.instruments.requestRefused('proposal', error);
      throw error;
    }
    return this.checkSize(payload);
  }

  /**
   * Returns an encoded command unchanged.
   *
   * @throws ProposalDropped if it exceeds `commandBytesMax`.
   */
  checkSize(payload: Uint8Array): Uint8Array {
    const { bytesMax, instruments } = this.#parts;
    if (payload.length <= bytesMax) return payload;
    const error = new ProposalDropped(
      `the command has ${payload.length} bytes, more than commandBytesMax (${bytesMax}); propose smaller commands`,
    );
    instruments.requestRefused('proposal', error);
    throw error;
  }
}
