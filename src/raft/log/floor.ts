import type { Context } from '../context.ts';
import { emit, nextRequestId } from '../context.ts';
import type { Configuration } from '../membership/configuration.ts';
import { configurationAt, currentConfiguration } from '../membership/membership.ts';
import type { RaftState } from '../state.ts';
import type { Index, Term } from './entry.ts';
import { dropPrefix, reset, termAt } from './log.ts';
import { emitConfigurationChanged, issueWrite } from './log-changes.ts';

/**
 * The floor is the log's compaction point: the log begins after it. The floor only moves to an index that a
 * durable snapshot covers. Up to that index, only the configuration in effect is still needed from the log.
 */

/**
 * Makes the log begin after `floor`, the new compaction point. If the log contains an entry with that index
 * and term, the later entries are kept. Otherwise the entire log is discarded, because none of it can be
 * trusted (paper, figure 13).
 */
export function moveFloor(
  context: Context,
  floor: { readonly index: Index; readonly term: Term; readonly configuration: Configuration },
): void {
  const { state } = context;
  const { log } = state;
  const { index, term, configuration } = floor;
  const before = currentConfiguration(state);
  // Submit any unwritten log entries to the storage first. Once the compaction point has moved past them in
  // the storage, they could no longer be appended.
  issueWrite(context);
  const logMatches = termAt(log, index) === term;
  if (logMatches) {
    dropPrefix(log, index);
    state.configurations = state.configurations.filter((one) => one.index > index);
  } else {
    const { lastIndex } = log;
    reset(log, index, term);
    state.repairing = false;
    state.configurations = [];
    if (lastIndex >= index) emit(context, { kind: 'log-truncated', term: state.hardState.term, from: index });
  }
  state.configurations.unshift({ index, configuration });
  noteSnapshotDurable(state, index, logMatches);
  issueFloor(context);
  if (currentConfiguration(state).id !== before.id) emitConfigurationChanged(context, false);
}

/**
 * Issues a storage write that persists the log's current floor (compaction point). Any earlier pending
 * changes are written first.
 */
export function issueFloor(context: Context): void {
  const { state } = context;
  issueWrite(context);
  const { floorIndex: index, floorTerm: term, lastIndex } = state.log;
  const writeId = nextRequestId(state);
  const { issuedBytes } = state;
  state.writes.push({ writeId, appendFrom: null, endIndex: lastIndex, hardState: null, issuedBytes });
  context.effects.push({
    kind: 'write',
    writeId,
    entries: [],
    floor: { index, term, configuration: configurationAt(state, index) },
  });
  emit(context, { kind: 'log-compacted', index });
}

/**
 * Updates the durable index for a new floor (compaction point) at `index`. The entries that a snapshot covers
 * survive a crash as soon as the snapshot is durable, even if the floor write and earlier writes are not. If
 * startup finds a snapshot that is ahead of the log or conflicts with it, the snapshot replaces the log
 * (start.ts).
 *
 * If the log matched the snapshot, an in-flight write still makes its entries beyond the floor durable. If
 * the log was discarded, those entries are no longer in it, so the write must not advance the durable index
 * past the floor. This is the same ABA race as in `truncateFrom`.
 */
function noteSnapshotDurable(state: RaftState, index: Index, logMatches: boolean): void {
  const { durable, writes } = state;
  if (!logMatches || durable.index < index) durable.index = index;
  for (const write of writes) if (!logMatches || write.endIndex < index) write.endIndex = index;
}
