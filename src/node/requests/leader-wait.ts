import type { EventEmitter } from 'node:events';
import type { Clock } from '../../doors/clock.ts';
import { Closed, type LeaderAddress, ReadFailed } from '../errors.ts';
import type { RaftNodeEvents } from '../observing/events.ts';
import { AwaitedRequest } from './awaited-request.ts';
import { type GiveUp, type RequestOptions, refusalOf } from './request.ts';

/** What is asked of the node that waits. */
export interface LeaderSource {
  leader(): LeaderAddress | null;
  /** undefined while it runs; then why it stopped. */
  stopped(): Error | null | undefined;
  whyNone(): string;
}

/**
 * Who waits for a leader to be known. However many they are, there is one listener for each event: of more than ten Node
 * says that they leak.
 */
export class LeaderWait {
  readonly #node: EventEmitter<RaftNodeEvents>;
  readonly #source: LeaderSource;
  readonly #clock: Clock;
  readonly #waiting = new Set<AwaitedRequest<LeaderAddress>>();

  constructor(node: EventEmitter<RaftNodeEvents>, source: LeaderSource, clock: Clock) {
    this.#node = node;
    this.#source = source;
    this.#clock = clock;
  }

  /** Resolves once a leader is known, with its id and address. @throws ReadFailed, Closed */
  wait(options: RequestOptions & { readonly timeoutMs: number }): Promise<LeaderAddress> {
    const stopped = this.#source.stopped();
    // Whoever has no time to wait asks whether there is one at present.
    const refused =
      stopped === undefined ? refusalOf({ signal: options.signal }, neverBegan) : new Closed(stopped);
    if (refused !== null) return Promise.reject(refused);
    const leader = this.#source.leader();
    if (leader !== null) return Promise.resolve(leader);
    const request = new AwaitedRequest<LeaderAddress>(this.#clock, options, this.#giveUp, () =>
      this.#remove(request),
    );
    this.#add(request);
    return request.promise;
  }

  #add(request: AwaitedRequest<LeaderAddress>): void {
    this.#waiting.add(request);
    if (this.#waiting.size > 1) return;
    // The leader's address comes with the configuration, which may follow it.
    this.#node.on('leader-changed', this.#look).on('configuration-changed', this.#look);
    this.#node.on('stopped', this.#onStopped);
  }

  #remove(request: AwaitedRequest<LeaderAddress>): void {
    this.#waiting.delete(request);
    if (this.#waiting.size > 0) return;
    this.#node.off('leader-changed', this.#look).off('configuration-changed', this.#look);
    this.#node.off('stopped', this.#onStopped);
  }

  readonly #giveUp: GiveUp = (_inLog, why, cause) =>
    new ReadFailed(`no leader was known: ${why}; ${this.#source.whyNone()}`, { cause });

  readonly #look = (): void => {
    const leader = this.#source.leader();
    if (leader === null) return;
    for (const request of [...this.#waiting]) request.succeed(leader);
  };

  readonly #onStopped = (): void => {
    for (const request of [...this.#waiting]) request.fail(new Closed(this.#source.stopped() ?? null));
  };
}

const neverBegan: GiveUp = (_inLog, why, cause) =>
  new ReadFailed(`nobody waited for a leader: ${why}`, { cause });
