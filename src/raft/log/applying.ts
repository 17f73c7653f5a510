import type { Context } from '../context.ts';
import { emit } from '../context.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { onConfigurationsCommitted } from '../membership/membership.ts';
import { promoteFreshness } from '../reads/freshness.ts';
import type { Index } from './entry.ts';
import { firstCachedIndex, lastWithin } from './log.ts';
import { trimCache } from './log-changes.ts';

/**
 * Advances the commit index. The caller guarantees that the local log holds the committed entries up to
 * `index`.
 */
export function advanceCommitIndex(context: Context, index: Index): void {
  const { state } = context;
  if (index > state.settledIndex) state.settledIndex = index;
  if (index <= state.commitIndex) return;
  const from = state.commitIndex;
  state.commitIndex = index;
  emit(context, { kind: 'commit-advanced', term: state.hardState.term, commitIndex: index });
  onConfigurationsCommitted(state, from);
}

/**
 * Issues the next range of committed entries to apply. Only one range is outstanding at a time, so a slow
 * state machine is not overloaded. Each range is entirely cached or entirely durable, so it can be read from
 * one source: evicted entries are only in the storage, and entries that are not durable are only in the
 * cache.
 */
export function issueApply(context: Context): void {
  const { state } = context;
  const { appliedIndex, applyingIndex, commitIndex, log, options } = state;
  if (applyingIndex > appliedIndex || commitIndex <= appliedIndex) return;
  const from = appliedIndex + 1;
  if (from <= log.floorIndex) {
    throw new InvariantViolation(`cannot apply entry ${from}: the log begins after ${log.floorIndex}`);
  }
  let to = from + options.applyEntriesMax - 1;
  if (to > commitIndex) to = commitIndex;
  const firstCached = firstCachedIndex(log);
  // Limit a range of cached entries that is to be applied to `applyBytesMax`. The core does not know the size
  // of uncached entries, so the code that reads those from the storage applies the limit instead.
  if (from >= firstCached) to = lastWithin(log, { from, to, bytesMax: options.applyBytesMax });
  else if (to >= firstCached) to = firstCached - 1;
  state.applyingIndex = to;
  context.effects.push({ kind: 'apply', from, to });
}

/**
 * Records that the state machine has applied all entries up to `index`. An index outside the range that the
 * core has asked it to apply is ignored.
 */
export function onApplied(context: Context, index: Index): void {
  const { state } = context;
  if (state.restoring !== null) return;
  if (index <= state.appliedIndex || index > state.applyingIndex) return;
  state.appliedIndex = index;
  promoteFreshness(state);
  trimCache(state);
}

/** Records that the state machine has been restored from the snapshot at `index`. */
export function onRestored(context: Context, index: Index): void {
  const { state } = context;
  if (state.restoring === null || index !== state.restoring.index) return;
  state.appliedIndex = index;
  state.restoring = null;
  promoteFreshness(state);
}
