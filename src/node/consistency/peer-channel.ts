import { Closed } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import { type GiveUp, type RequestLimits, refusalOf } from '../../common/requests/request.ts';
import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberId } from '../../raft/identity.ts';
import type { RaftOptions } from '../../raft/options.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import { type ConsistencyMessage, encodeMessage, TOPIC } from './messages.ts';

/** The components of one boot (one opening of the storage) that comparison and repair use. */
export interface ConsistencyBoot {
  readonly boot: Boot;
  readonly negotiation: Negotiation;
  readonly actions: BootActions;
}

export interface PeerChannelParts {
  readonly clock: Clock;
  readonly settings: { readonly raft: RaftOptions };
  readonly replica: { readonly stopped: Error | null | undefined };
}

export interface Wait<Value> {
  readonly giveUp: GiveUp;
  /** Sends the request. It is called at once, and again at growing intervals. */
  ask(): void;
  /** Returns the result, or undefined to keep waiting. An error that it throws ends the wait. */
  result(): Value | undefined;
}

/** The longest interval at which a request is repeated, in heartbeat intervals. */
const ASK_HEARTBEATS_MAX = 16;

/** Sends this component's messages in the current boot, and waits for answers that may be lost. */
export class PeerChannel {
  /** Null while the storage is being reopened, and after the replica has stopped. */
  current: ConsistencyBoot | null = null;
  readonly #parts: PeerChannelParts;
  readonly #waits = new Set<() => void>();
  #lastId = 0;

  constructor(parts: PeerChannelParts) {
    this.#parts = parts;
  }

  /** Returns a request id that this member has not used before, provided that the storage is open. */
  newId(): string {
    this.#lastId += 1;
    return `${this.current?.boot.self.boot}.${this.#lastId}`;
  }

  send(to: readonly MemberId[], message: ConsistencyMessage): void {
    if (to.length === 0) return;
    const body = encodeMessage(message);
    for (const { id, incarnation } of to) this.current?.negotiation.send({ id, incarnation }, TOPIC, body);
  }

  /** Lets every wait look for its result. Call it after anything that a wait may depend on. */
  notify(): void {
    for (const look of [...this.#waits]) look();
  }

  /** @throws Closed if the node stops, the error of `giveUp`, or any error of `result`. */
  wait<Value>(limits: RequestLimits, { giveUp, ask, result }: Wait<Value>): Promise<Value> {
    const refused = refusalOf(limits, giveUp);
    if (refused !== null) return Promise.reject(refused);
    const { clock, settings, replica } = this.#parts;
    const timer = new Timer(clock);
    const request = new AwaitedRequest<Value>(clock, limits, giveUp, () => {
      this.#waits.delete(look);
      timer.stop();
    });
    const look = (): void => {
      try {
        if (replica.stopped !== undefined) throw new Closed(replica.stopped);
        const value = result();
        if (value !== undefined) request.succeed(value);
      } catch (error) {
        request.fail(error);
      }
    };
    const { heartbeatIntervalMs } = settings.raft;
    const backoff = { fromMs: 2 * heartbeatIntervalMs, toMs: ASK_HEARTBEATS_MAX * heartbeatIntervalMs };
    const repeat = (asked: number): void => {
      timer.start(backoffMs(backoff, asked), () => repeat(asked + 1));
      look();
      if (!request.settled) ask();
    };
    this.#waits.add(look);
    repeat(0);
    return request.promise;
  }
}
