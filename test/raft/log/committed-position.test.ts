import { describe, expect, test } from 'vitest';
import { positionToSave } from '../../../src/raft/log/committed-position.ts';
import { mayCampaign } from '../../../src/raft/membership/membership.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { Raft, type RaftStart } from '../../../src/raft/raft.ts';
import { clusterId, replica, votersOf } from '../sample-log.ts';
import { seeded } from '../seeded.ts';

const voters = votersOf('n1', 'n2', 'n3');
const entryOf = (index: number, term: number, configuration = voters) =>
  ({ kind: 'configuration', index, term, clusterId, configuration }) as const;

/** The log 1 1 2 2 2. */
const log: RaftStart['recovered'] = {
  hardState: { term: 3, votedFor: null },
  floor: { index: 0, term: 0, configuration: null },
  lastIndex: 5,
  runs: [
    { term: 1, firstIndex: 1 },
    { term: 2, firstIndex: 3 },
  ],
  configurations: [entryOf(1, 1)],
};

function start(recovered: Partial<RaftStart['recovered']>, others: Partial<RaftStart> = {}): Raft {
  const identity = { self: replica('n1'), group: 'main', clusterId, options: defaultRaftOptions };
  const found = { recovered: { ...log, ...recovered }, snapshot: null, appliedIndex: 0 };
  return new Raft({ ...identity, now: 0, ...found, ...others }, seeded(1));
}

const appliedBy = (core: Raft) => core.takeEffects().filter(({ kind }) => kind === 'apply');

describe('a core that starts with a committed position', () => {
  test('applies its log up to that position without a leader, and no further', () => {
    expect(appliedBy(start({ committed: { index: 4, term: 2 } }))).toEqual([
      { kind: 'apply', from: 1, to: 4 },
    ]);
  });

  test.each([
    ['has another term there', { index: 4, term: 3 }],
    ['ends before it', { index: 6, term: 2 }],
  ])('applies nothing if its log %s', (_, committed) => {
    expect(appliedBy(start({ committed }))).toEqual([]);
  });

  test.each([
    [2, 1, []],
    [5, 2, [{ kind: 'apply', from: 4, to: 5 }]],
  ])('applies only what follows the snapshot at 3, with the position %i/%i', (index, term, effects) => {
    const snapshot = { index: 3, term: 2, configuration: voters, size: 5, digest: 'f00d' };
    expect(appliedBy(start({ committed: { index, term } }, { snapshot, appliedIndex: 3 }))).toEqual(effects);
  });

  test('replays to a position after a hole once the hole is repaired', () => {
    const damage = { holes: [{ from: 3, to: 3 }], end: { index: 5, term: 2 } };
    const core = start({
      lastIndex: 2,
      runs: log.runs.slice(0, 1),
      damage,
      committed: { index: 4, term: 2 },
    });
    expect(appliedBy(core)).toEqual([]);
    core.repaired(0, log);
    expect(appliedBy(core)).toEqual([{ kind: 'apply', from: 1, to: 4 }]);
  });

  test.each([
    [3, true],
    [4, false],
  ])('campaigns only until its removal at 4 is committed (position %i)', (index, campaigns) => {
    const configurations = [entryOf(1, 1), entryOf(4, 2, votersOf('n2', 'n3'))];
    expect(mayCampaign(start({ configurations, committed: { index, term: 2 } }).state)).toBe(campaigns);
  });

  test.each([
    [3, 'follower'],
    [4, 'candidate'],
  ])('skips the vote hold-off only if it is the committed sole voter (position %i)', (index, role) => {
    const configurations = [entryOf(1, 1), entryOf(4, 2, votersOf('n1'))];
    expect(start({ configurations, committed: { index, term: 2 } }).state.role).toBe(role);
  });

  test('keeps the vote hold-off if damage may hide a later configuration with more voters', () => {
    const configurations = [entryOf(1, 1), entryOf(4, 2, votersOf('n1'))];
    const damage = { holes: [], end: null };
    const { state } = start({ configurations, damage, committed: { index: 4, term: 2 } });
    expect(state.silentUntil).toBe(defaultRaftOptions.electionTimeoutMinMs);
  });
});

describe('the position to save', () => {
  test.each([
    [5, 0, { index: 4, term: 2 }],
    [2, 0, { index: 2, term: 1 }],
    [5, 4, null],
  ])('with 4 committed, %i durable and %i saved is %o', (durableIndex, savedIndex, position) => {
    const { state } = start({ committed: { index: 4, term: 2 } });
    expect(positionToSave(state, durableIndex, savedIndex)).toEqual(position);
  });

  test('excludes entries of a reopened log that may differ from the applied ones', () => {
    const { state } = start({ committed: { index: 2, term: 1 } }, { appliedIndex: 5 });
    expect(state.commitIndex).toBe(5);
    expect(positionToSave(state, 5, 0)).toEqual({ index: 2, term: 1 });
  });
});
