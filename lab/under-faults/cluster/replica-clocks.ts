import type { NodeId } from '../../../src/raft/identity.ts';
import { forwardOnly, type WallClock } from '../../sandbox/advancing-clock.ts';

/**
 * Gives the user's code the wall clocks of the replicas, and notes which of them it has read after they went back.
 *
 * The date goes back only under clock faults that the user has asked for. Under the default faults it waits for a clock that
 * is behind, because a check such as `createdAt <= updatedAt` would otherwise fail most tests.
 */
export class ReplicaClocks {
  readonly #setsDatesBack: boolean;
  /** How far each replica's clock had been set back when it was last read. */
  readonly #readAfterMs = new Map<NodeId, number>();

  constructor(setsDatesBack: boolean) {
    this.#setsDatesBack = setsDatesBack;
  }

  /** Returns a replica's clock as the user's code sees it. */
  shown(clock: WallClock): WallClock {
    return this.#setsDatesBack ? clock : forwardOnly(() => clock.wallMs);
  }

  onRead(replica: NodeId, { setBackMs }: WallClock): void {
    if (this.#setsDatesBack && setBackMs > 0) this.#readAfterMs.set(replica, setBackMs);
  }

  /** Adds a sentence to the message of a failure, if the user's code has read a clock that had gone back. */
  explain<Failure extends { readonly message: string }>(failure: Failure): Failure {
    if (this.#readAfterMs.size === 0) return failure;
    const amounts = [...this.#readAfterMs].map(([replica, ms]) => `by ${ms / 1000} s on ${replica}`);
    const note = `The clock went back ${amounts.join(' and ')}, and the state machine read it afterwards.`;
    return { ...failure, message: `${failure.message.trimEnd()}\n  ${note}` };
  }
}
