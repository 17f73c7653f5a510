import type { Context } from '../context.ts';
import { emit } from '../context.ts';

/**
 * Ends the leadership transfer in progress, if any, and emits its outcome. Every transfer ends through this
 * function.
 */
export function endLeadershipTransfer(
  context: Context,
  outcome: 'stepped-down' | 'timed-out' | 'not-a-voter-any-more',
): void {
  const { state } = context;
  state.timers.leadershipTransfer = null;
  if (state.leadershipTransfer === null) return;
  const { leadershipTransferId, to } = state.leadershipTransfer;
  state.leadershipTransfer = null;
  emit(context, { kind: 'leadership-transfer-ended', leadershipTransferId, to: to.id, outcome });
}
