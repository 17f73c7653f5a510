import type { HardState } from '../../../../src/raft/effect.ts';
import type { Entry, Index, Term } from '../../../../src/raft/log/entry.ts';
import type { LogFloor, WriteRequest } from '../../../../src/storage/contract.ts';

/** The complete state of one group's log, as immutable plain data. */
export interface LogState {
  readonly hardState: HardState;
  readonly floor: LogFloor;
  /** The entries after the floor (compaction point). */
  readonly entries: readonly Entry[];
}

export const emptyLog: LogState = {
  hardState: { term: 0, votedFor: null },
  floor: { index: 0, term: 0, configuration: null },
  entries: [],
};

export function lastIndexOf({ floor, entries }: LogState): Index {
  return floor.index + entries.length;
}

/** Returns the term at `index`, or null if the log has no entry at that index. */
export function termAt({ floor, entries }: LogState, index: Index): Term | null {
  return index === floor.index ? floor.term : (entries[index - floor.index - 1]?.term ?? null);
}

/**
 * Returns the successive states of a log as the parts of a write become durable: first the hard state, then
 * the entries, then the floor (compaction point). A crash can leave any of these states.
 */
export function stepsOf(before: LogState, request: WriteRequest): LogState[] {
  const { hardState, cutFrom, entries, floor } = request;
  const steps: LogState[] = [];
  let state = before;
  if (hardState !== undefined) {
    state = { ...state, hardState };
    steps.push(state);
  }
  if (cutFrom !== undefined || entries.length > 0) {
    const kept =
      cutFrom === undefined ? state.entries : state.entries.slice(0, cutFrom - 1 - state.floor.index);
    state = { ...state, entries: [...kept, ...entries] };
    steps.push(state);
  }
  if (floor !== undefined) {
    const agrees = termAt(state, floor.index) === floor.term;
    state = {
      ...state,
      floor,
      entries: agrees ? state.entries.filter(({ index }) => index > floor.index) : [],
    };
    steps.push(state);
  }
  return steps.length === 0 ? [state] : steps;
}

/** Serializes a log so that two logs give the same string if and only if they are equal. */
export function serializeLog({ hardState, floor, entries }: LogState): string {
  const { term, votedFor } = hardState;
  const vote = votedFor === null ? '-' : `${votedFor.id}/${votedFor.incarnation}`;
  const configuration = floor.configuration === null ? '-' : JSON.stringify(floor.configuration);
  return `${term} ${vote} ${floor.index} ${floor.term} ${configuration}\n${entries.map(serializeEntry).join('\n')}`;
}

export function serializeEntry(entry: Entry): string {
  const { kind, index, term } = entry;
  const head = `${index} ${term} ${kind} `;
  if (entry.kind === 'noop') return head;
  if (entry.kind === 'configuration') return head + JSON.stringify([entry.clusterId, entry.configuration]);
  const { buffer, byteOffset, length } = entry.payload;
  return head + Buffer.from(buffer, byteOffset, length).toString('latin1');
}

/** Formats a log for messages, for example `term 3, voted for n2; floor 4 of term 1; entries 5:1 6:3`. */
export function describeLog({ hardState, floor, entries }: LogState): string {
  const { term, votedFor } = hardState;
  const vote = votedFor === null ? 'no vote' : `voted for ${votedFor.id}`;
  const head = `term ${term}, ${vote}`;
  const below = floor.index === 0 ? '' : `; floor ${floor.index} of term ${floor.term}`;
  const held = entries.map(({ index, term: of }) => `${index}:${of}`);
  return `${head}${below}; ${held.length === 0 ? 'no entries' : `entries ${held.join(' ')}`}`;
}
