import { describe, expect, it } from 'vitest';
import { LastCopy, type StateCopies } from '../../../../lab/scenarios/features/persistence/last-copy.ts';
import { PersistentState } from '../../../../lab/scenarios/features/persistence/persistent-state.ts';
import { command, configured, floorAt, noop, Stream, snapshotAt } from '../stream.ts';

const ids = ['n1', 'n2', 'n3'];

/** Returns a cluster in which n1 and n2 have the acknowledged entry 2, and n1 also has the no-op after it. */
function committed(states: Record<string, Partial<StateCopies>> = {}): { checker: LastCopy; stream: Stream } {
  const given: typeof states = {};
  const checker = new LastCopy(ids, (id) => ({ index: 0, quarantinedIndex: 0, ...given[id] }));
  const stream = new Stream(checker);
  for (const id of ids) stream.opened(id).wroteDurably(id, { entries: [configured(1, 1)] });
  for (const id of ['n1', 'n2']) stream.wroteDurably(id, { entries: [command(2, 1)] });
  stream.wroteDurably('n1', { entries: [noop(3, 1)] }).applied('n1', command(2, 1), noop(3, 1));
  Object.assign(given, states);
  return { checker, stream };
}

describe('last-copy', () => {
  const deleted = 'n1 deleted its stored state, which held the last copy of the acknowledged entry 2';

  it.each([
    ['an earlier state', { index: 1 }, deleted],
    ['a state with the write', { index: 2 }, null],
    ['a quarantined state with the write', { quarantinedIndex: 2 }, null],
  ])('judges a discard if no log has the write, and another machine has %s', (_, n3, expected) => {
    const { checker, stream } = committed({ n3 });
    stream.wiped('n1').wiped('n2');
    expect(checker.checkReplacedState('n1', 3)).toBe(expected);
  });

  it('counts a directory as a copy, except while a fault has taken it away', () => {
    const { checker, stream } = committed();
    stream.wiped('n1');
    expect(checker.checkReplacedState('n1', 3)).toBe(null);
    stream.wiped('n2');
    expect(checker.checkReplacedState('n1', 3)).toBe(deleted);
    stream.rolledBack('n2');
    expect(checker.checkReplacedState('n1', 3)).toBe(null);
  });

  it.each([
    [1, deleted],
    [2, null],
  ])('judges a discard after the cluster was restored from a backup of entry %i', (index, expected) => {
    const { checker } = committed();
    checker.onClusterReplaced(ids, index);
    expect(checker.checkReplacedState('n1', 3)).toBe(expected);
  });

  it.each([
    [false, 'n1 wiped its storage, which held the acknowledged entry 2, instead of quarantining it'],
    [true, undefined],
  ])('judges the replacement of a storage that held a write (quarantined: %s)', (quarantined, expected) => {
    const { stream } = committed();
    expect(stream.opened('n1', { incarnation: 'new 1', quarantined }).violation?.message).toBe(expected);
  });

  it('accepts the first entry of the old cluster over a stored state, but not that of a new cluster', () => {
    const { stream } = committed({ n3: { index: 2 } });
    stream.wiped('n3').opened('n3', { incarnation: 'new 3' });
    expect(stream.wrote('n3', { entries: [configured(1, 1)] }).violation).toBe(null);
    stream.wiped('n1').opened('n1', { incarnation: 'new 1' });
    expect(stream.wrote('n1', { entries: [configured(1, 1, 'c2')] }).violation?.message).toBe(
      'n1 bootstrapped a new cluster, although its member n3 has the stored state of entry 2',
    );
  });
});

it.each([
  [9, undefined],
  [5, 'n1 compacted its log up to entry 5, but its database is synced only up to entry 4'],
])(
  'persistent-state judges a compaction to entry %i if a replica stores its own snapshot after a later one from the leader',
  (floor, expected) => {
    const storedOf = () => ({ index: 5, durableIndex: 4 });
    const { violation } = new Stream(new PersistentState({ digestOf: () => null, storedOf }))
      .opened('n1')
      .snapshotStored('n1', snapshotAt(9, 1), 'received')
      .snapshotStored('n1', snapshotAt(5, 1))
      .wrote('n1', { floor: floorAt(floor, 1) });
    expect(violation?.message).toBe(expected);
  },
);
