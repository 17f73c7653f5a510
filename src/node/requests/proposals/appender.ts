import type { ProposeResult, Raft } from '../../../raft/raft.ts';

/** `left` is present if the leader runs handlers. It counts the last proposals, which did not fit into the slice. */
export type Appended = ProposeResult & { readonly left?: number };

/**
 * The refusal after which a member keeps its proposals in its queue, and offers them again. Its reason is that of the core during a
 * leadership transfer, because a follower reacts to that in the same way.
 */
export const OFFER_AGAIN = Object.freeze({ accepted: false, reason: 'transferring-leadership' } as const);

/** The Raft core, or a component that stands before it when the leader appends a batch. */
export interface Appender {
  propose(...parameters: Parameters<Raft['propose']>): Appended;
  /** True while the next proposals must directly follow the previous ones, with no record between them. */
  readonly isExtending?: boolean;
  /** Whether the next proposals need a time record before them, even if `TimeKeeper` has counted less than a step. */
  wantsRecord?(now: number): boolean;
  /** Whether a time record is needed at once, even if no proposal arrives. */
  readonly needsRecord?: boolean;
}

/** The rest of a forwarded batch, of which the leader has appended the beginning. */
export interface Extension {
  /** Appends one more slice. Returns false if there is nothing more to append. */
  append(): boolean;
  /** Answers the member, which offers again what was not appended. */
  end(): void;
}
