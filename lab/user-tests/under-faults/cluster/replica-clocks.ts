import type { NodeId } from '../../../../src/raft/identity.ts';
import type { WallClock } from '../../sandbox/advancing-clock.ts';

/** Notes which of the replicas' clocks the user's code has read after they went back, so that a failure can name them. */
export class ReplicaClocks {
  /** How far each replica's clock had been set back when it was last read. */
  readonly #readAfterMs = new Map<NodeId, number>();

  onRead(replica: NodeId, { setBackMs }: WallClock): void {
    if (setBackMs > 0) this.#readAfterMs.set(replica, setBackMs);
  }

  /** Adds a sentence to the message of a failure, if the user's code has read a clock that had gone back. */
  explain<Failure extends { readonly message: string }>(failure: Failure): Failure {
    if (this.#readAfterMs.size === 0) return failure;
    const amounts = [...this.#readAfterMs].map(([replica, ms]) => `by ${ms / 1000} s on ${replica}`);
    const note = `The clock went back ${amounts.join(' and ')}, and the state machine read it afterwards.`;
    return { ...failure, message: `${failure.message.trimEnd()}\n  ${note}` };
  }
}
