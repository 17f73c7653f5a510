import type { EventEmitter } from 'node:events';
import { Closed, type LeaderAddress, ReadFailed } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import { type GiveUp, type RequestLimits, refusalOf } from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import type { RaftNodeEvents } from '../base/events.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import { whyNoLeader } from '../base/why-no-leader.ts';

/**
 * The pending `waitForLeader` calls of a node. They share one listener per event, because Node warns about a
 * possible leak when there are more than ten.
 */
export class LeaderWait {
  readonly #node: EventEmitter<RaftNodeEvents>;
  readonly #replica: ReplicaHandle;
  readonly #clock: Clock;
  readonly #waiting = new Set<AwaitedRequest<LeaderAddress>>();

  constructor(node: EventEmitter<RaftNodeEvents>, replica: ReplicaHandle, clock: Clock) {
    this.#node = node;
    this.#replica = replica;
    this.#clock = clock;
  }

  /**
   * Resolves with the leader's id and address once a leader is known.
   *
   * @throws ReadFailed on timeout or abort, or Closed if the node stops.
   */
  wait(options: RequestLimits): Promise<LeaderAddress> {
    const { stopped, leader } = this.#replica;
    // Validate the abort signal but not the timeout, so that a caller can pass a timeout of 0 to ask whether
    // a leader is known right now.
    const refused =
      stopped === undefined ? refusalOf({ signal: options.signal }, notStartedError) : new Closed(stopped);
    if (refused !== null) return Promise.reject(refused);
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
    // Also listen for configuration changes, because the caller needs the leader's address, and the
    // configuration that contains it may arrive after the leader becomes known.
    this.#node.on('leader-changed', this.#checkLeader).on('configuration-changed', this.#checkLeader);
    this.#node.on('stopped', this.#onStopped);
  }

  #remove(request: AwaitedRequest<LeaderAddress>): void {
    this.#waiting.delete(request);
    if (this.#waiting.size > 0) return;
    this.#node.off('leader-changed', this.#checkLeader).off('configuration-changed', this.#checkLeader);
    this.#node.off('stopped', this.#onStopped);
  }

  readonly #giveUp: GiveUp = (_inLog, why, interruption) =>
    new ReadFailed(`no leader was known: ${why}; ${whyNoLeader(this.#replica)}`, interruption);

  readonly #checkLeader = (): void => {
    const { leader } = this.#replica;
    if (leader === null) return;
    for (const request of [...this.#waiting]) request.succeed(leader);
  };

  readonly #onStopped = (): void => {
    for (const request of [...this.#waiting]) request.fail(new Closed(this.#replica.stopped ?? null));
  };
}

const notStartedError: GiveUp = (_inLog, why, interruption) =>
  new ReadFailed(`the wait for a leader was not started: ${why}`, interruption);
