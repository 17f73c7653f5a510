import type { NodeId } from '../../../src/raft/identity.ts';

/**
 * An action that the user performs on the cluster. Actions are plain data, and a run is fully defined by its
 * setup and its actions.
 */
export type Action =
  /**
   * Proposes a command to the replica `to`. Playground commands are single letters, used in alphabetical
   * order.
   */
  | { readonly kind: 'propose'; readonly to: NodeId }
  | { readonly kind: 'crash'; readonly id: NodeId }
  | { readonly kind: 'restart'; readonly id: NodeId }
  | { readonly kind: 'cut' | 'mend'; readonly between: readonly [NodeId, NodeId] }
  /** Cuts or restores all links of one replica. */
  | { readonly kind: 'cut-off' | 'reconnect'; readonly id: NodeId }
  /** Drops, pauses or resumes a message in flight. */
  | { readonly kind: 'drop' | 'hold' | 'release'; readonly message: number }
  | { readonly kind: 'add' | 'remove'; readonly id: NodeId }
  | { readonly kind: 'hand-over'; readonly to: NodeId };
