import { encodeOutcome, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import type { Clock } from '../../platform/clock.ts';
import { sizes } from '../../platform/sizes.ts';
import { Timer } from '../../platform/timer.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { ClientChannel } from '../../transport/client-channel.ts';
import { defaultFrameBytesMax } from '../../transport/frame.ts';

export interface AnswerQueueOwner {
  /** Returns the outcome to send instead of one that the client could not receive. */
  tooLarge(outcome: RequestOutcome, why: string): RequestOutcome;
  /** Called when the queue is no longer congested. */
  onUncongested(): void;
}

interface Answer {
  readonly id: number;
  readonly outcome: RequestOutcome;
  readonly appliedIndex: Index;
}

/**
 * The answers for one client that its channel has no room for yet. None is dropped. An answer is copied into a
 * message only when its turn comes, so a result that the session table also holds takes no memory twice.
 */
export class AnswerQueue {
  /** The total size of the results in the queue. */
  bytes = 0;
  /** The number of answers to high-priority requests. They are at the front of the queue. */
  highPriorityLength = 0;
  /** The total size of the messages that were passed to the channel. */
  sentBytes = 0;
  readonly #channel: ClientChannel;
  readonly #owner: AnswerQueueOwner;
  readonly #answers: Answer[] = [];
  #isCongested = false;
  readonly #timer: Timer;
  #isClosed = false;

  constructor(clock: Clock, channel: ClientChannel, owner: AnswerQueueOwner) {
    this.#timer = new Timer(clock);
    this.#channel = channel;
    this.#owner = owner;
  }

  get length(): number {
    return this.#answers.length;
  }

  /** Whether the client must read more before the replica executes further requests for it. */
  get isCongested(): boolean {
    return this.#isCongested;
  }

  push(id: number, outcome: RequestOutcome, appliedIndex: Index, isHighPriority = false): void {
    if (this.isCongested) {
      const position = isHighPriority ? this.highPriorityLength++ : this.#answers.length;
      this.#answers.splice(position, 0, { id, outcome, appliedIndex });
      this.bytes += bytesOf(outcome);
      return;
    }
    this.#send(id, outcome, appliedIndex);
    if (this.#channel.queuedBytes >= sizes.queuedAnswerBytesMax) this.#checkLater(0);
  }

  close(): void {
    this.#timer.stop();
    this.#isCongested = false;
    this.#isClosed = true;
    this.#answers.length = 0;
    this.highPriorityLength = 0;
    this.bytes = 0;
  }

  #send(id: number, outcome: RequestOutcome, appliedIndex: Index): void {
    const { messageBytesMax = defaultFrameBytesMax } = this.#channel;
    let message = encodeOutcome(id, outcome, appliedIndex);
    if (message.length > messageBytesMax) {
      const why = `the answer has ${message.length} bytes, but at most ${messageBytesMax} can be sent to this client`;
      message = encodeOutcome(id, this.#owner.tooLarge(outcome, why), appliedIndex);
    }
    this.sentBytes += message.length;
    this.#channel.send(message);
  }

  /**
   * Polls the channel, because `ClientChannel` has no event for a shrinking queue. The interval grows with the
   * wait, so a fast client is kept supplied and a slow one costs little.
   */
  #checkLater(waitedMs: number): void {
    if (this.#isClosed) return;
    this.#isCongested = true;
    const delayMs = Math.min(POLL_MS_MAX, 1 + Math.floor(waitedMs / 4));
    this.#timer.start(delayMs, () => {
      if (this.#channel.queuedBytes >= sizes.queuedAnswerBytesMax) this.#checkLater(waitedMs + delayMs);
      else this.#refill();
    });
  }

  #refill(): void {
    let sent = 0;
    for (const { id, outcome, appliedIndex } of this.#answers) {
      if (this.#channel.queuedBytes >= sizes.queuedAnswerBytesMax) break;
      sent += 1;
      this.bytes -= bytesOf(outcome);
      this.#send(id, outcome, appliedIndex);
    }
    this.#answers.splice(0, sent);
    this.highPriorityLength = Math.max(0, this.highPriorityLength - sent);
    this.#isCongested = false;
    if (this.#channel.queuedBytes >= sizes.queuedAnswerBytesMax) this.#checkLater(0);
    else this.#owner.onUncongested();
  }
}

const bytesOf = (outcome: RequestOutcome): number => ('payload' in outcome ? outcome.payload.length : 0);

const POLL_MS_MAX = 100;
