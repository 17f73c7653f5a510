import { describe, expect, test } from 'vitest';
import type { Configuration } from '../../src/raft/membership/configuration.ts';
import { defaultRaftOptions, type RaftOptions, validateRaftOptions } from '../../src/raft/options.ts';
import { InvariantViolation, Raft, type RaftStart } from '../../src/raft/raft.ts';
import { appendEntries } from '../support/messages.ts';
import { Cluster } from './cluster.ts';
import { clusterId, command, configurationEntry, logOf, memberOf, replica, votersOf } from './sample-log.ts';
import { seeded } from './seeded.ts';
import { Single } from './single.ts';

const voters = votersOf('n1', 'n2', 'n3');
const empty: RaftStart = {
  self: replica('n1'),
  group: 'main',
  clusterId: null,
  options: defaultRaftOptions,
  now: 0,
  recovered: {
    hardState: { term: 0, votedFor: null },
    floor: { index: 0, term: 0, configuration: null },
    lastIndex: 0,
    runs: [],
    configurations: [],
  },
  snapshot: null,
  appliedIndex: 0,
};
const snapshotAt7 = { index: 7, term: 3, configuration: voters, size: 5, digest: 'f00d' };
const startWith =
  (recovered: Partial<RaftStart['recovered']>, snapshot: RaftStart['snapshot'] = null) =>
  () =>
    new Raft(
      {
        ...empty,
        recovered: { ...empty.recovered, ...recovered },
        snapshot,
        appliedIndex: snapshot?.index ?? 0,
      },
      seeded(1),
    );

describe("the core's options", () => {
  test('are valid by default', () => {
    expect(validateRaftOptions(defaultRaftOptions)).toEqual([]);
  });

  test.each<[Partial<RaftOptions>, string[]]>([
    [
      { electionTimeoutMaxMs: 500 },
      ['electionTimeoutMaxMs (500) must be greater than electionTimeoutMinMs (500)'],
    ],
    [
      { heartbeatIntervalMs: 251 },
      ['heartbeatIntervalMs (251) must be at most half of electionTimeoutMinMs (500)'],
    ],
    [{ inflightMessagesMax: 0 }, ['inflightMessagesMax must be an integer of at least 1; it is 0']],
    [{ applyEntriesMax: 1.5 }, ['applyEntriesMax must be an integer of at least 1; it is 1.5']],
    [
      { heartbeatIntervalMs: Number.NaN, electionTimeoutMaxMs: 400 },
      [
        'heartbeatIntervalMs must be an integer of at least 1; it is NaN',
        'electionTimeoutMaxMs (400) must be greater than electionTimeoutMinMs (500)',
      ],
    ],
  ])('%j are refused, with all problems reported at once', (change, problems) => {
    const found = validateRaftOptions({ ...defaultRaftOptions, ...change });
    expect(found.length).toBe(problems.length);
    for (const [position, problem] of problems.entries()) expect(found[position]).toContain(problem);
    const start = { ...empty, options: { ...defaultRaftOptions, ...change } };
    expect(() => new Raft(start, seeded(1))).toThrow(RangeError);
  });
});

describe('validation of the state that the Raft core recovers from the storage at startup', () => {
  test.each<[string, Partial<RaftStart['recovered']>, string]>([
    [
      'a log that ends below its floor',
      { floor: { index: 5, term: 1, configuration: voters } },
      'it ends at 0, below its compaction point 5',
    ],
    ['entries without terms', { lastIndex: 3 }, 'it has entries up to 3 but no terms for them'],
    [
      'a first term run that starts too late',
      { lastIndex: 3, runs: [{ term: 1, firstIndex: 2 }] },
      'the run of term 1 from 2',
    ],
    [
      'decreasing terms',
      {
        lastIndex: 3,
        runs: [
          { term: 2, firstIndex: 1 },
          { term: 1, firstIndex: 2 },
        ],
      },
      'the run of term 1 from 2 follows term 2 from 1',
    ],
    [
      'a term run beyond the end of the log',
      {
        lastIndex: 1,
        runs: [
          { term: 1, firstIndex: 1 },
          { term: 2, firstIndex: 3 },
        ],
      },
      'beyond the last index 1',
    ],
    [
      'an entry whose term is above the saved term',
      { lastIndex: 1, runs: [{ term: 1, firstIndex: 1 }] },
      'an entry of term 1, but the stored term is 0',
    ],
    [
      'the same configuration entry twice',
      {
        hardState: { term: 1, votedFor: null },
        lastIndex: 1,
        runs: [{ term: 1, firstIndex: 1 }],
        configurations: [configurationEntry(voters), configurationEntry(voters)],
      },
      'the configuration at 1 is not after 1',
    ],
    [
      'a configuration beyond the end of the log',
      { configurations: [configurationEntry(voters)] },
      'the configuration at 1 is not after 0 and within the log, which ends at 0',
    ],
  ])('refuses %s', (_name, recovered, message) => {
    expect(startWith(recovered)).toThrow(InvariantViolation);
    expect(startWith(recovered)).toThrow(message);
  });

  test("accepts a log that starts at a snapshot, and uses the snapshot's configuration", () => {
    const raft = startWith(
      {
        hardState: { term: 4, votedFor: null },
        floor: { index: 7, term: 3, configuration: voters },
        lastIndex: 9,
        runs: [{ term: 3, firstIndex: 8 }],
      },
      snapshotAt7,
    )();
    expect(raft.state).toMatchObject({ commitIndex: 7, appliedIndex: 7, settledIndex: 7 });
    expect(raft.deadline).toBeGreaterThanOrEqual(500);
  });
});

describe('starting with a snapshot and a log left by a crash', () => {
  const hardState = { term: 3, votedFor: replica('n2') };
  const heldLog = {
    hardState,
    lastIndex: 9,
    runs: [
      { term: 1, firstIndex: 1 },
      { term: 3, firstIndex: 6 },
    ],
  };
  const open = (
    recovered: Partial<RaftStart['recovered']>,
    snapshot: RaftStart['snapshot'],
    appliedIndex = 7,
  ) => {
    const raft = new Raft(
      { ...empty, recovered: { ...empty.recovered, ...recovered }, snapshot, appliedIndex },
      seeded(1),
    );
    return { state: raft.state, writes: raft.takeEffects().filter((effect) => effect.kind === 'write') };
  };
  const floor = { index: 7, term: 3, configuration: voters };

  test('a snapshot ahead of the log replaces it, and the first write stores the new compaction point', () => {
    const { state, writes } = open(
      { hardState, lastIndex: 6, runs: [{ term: 1, firstIndex: 1 }] },
      snapshotAt7,
    );
    expect(state).toMatchObject({
      log: { floorIndex: 7, floorTerm: 3, lastIndex: 7, runs: [] },
      commitIndex: 7,
      settledIndex: 7,
      appliedIndex: 7,
      durable: { index: 7 },
      hardState,
    });
    expect(state.configurations).toEqual([{ index: 7, configuration: voters }]);
    expect(writes).toMatchObject([{ floor, entries: [] }]);
  });

  test('a snapshot that conflicts with the log discards the entire log', () => {
    const runs = [
      { term: 1, firstIndex: 1 },
      { term: 2, firstIndex: 7 },
    ];
    const { state, writes } = open({ hardState, lastIndex: 9, runs }, snapshotAt7);
    expect(state.log).toMatchObject({ floorIndex: 7, floorTerm: 3, lastIndex: 7, runs: [] });
    expect(writes).toMatchObject([{ floor, entries: [] }]);
  });

  test('a snapshot with a term above the hard state raises the term and clears the vote', () => {
    const old = { term: 2, votedFor: replica('n2') };
    const { state, writes } = open(
      { hardState: old, lastIndex: 6, runs: [{ term: 1, firstIndex: 1 }] },
      snapshotAt7,
    );
    expect(state.hardState).toEqual({ term: 3, votedFor: null });
    expect(state.durable.hardState).toEqual(old);
    expect(writes).toMatchObject([
      { hardState: { term: 3, votedFor: null }, entries: [] },
      { floor, entries: [] },
    ]);
  });

  test('a snapshot whose last entry is in the log leaves the log intact, and commits the entries up to it', () => {
    const { state, writes } = open(heldLog, snapshotAt7);
    expect(state).toMatchObject({
      log: { floorIndex: 0, lastIndex: 9 },
      commitIndex: 7,
      settledIndex: 7,
      keepFrom: 1,
      snapshot: snapshotAt7,
    });
    expect(writes).toEqual([]);
  });

  test('entries that the running state machine applied beyond the snapshot are not applied again', () => {
    const { state } = open(heldLog, snapshotAt7, 12);
    expect(state).toMatchObject({ commitIndex: 12, settledIndex: 7, appliedIndex: 12 });
  });

  test('the core throws if the state machine was not restored from the snapshot', () => {
    expect(() => open(heldLog, snapshotAt7, 6)).toThrow('was not restored from the snapshot at 7');
    expect(() => open(heldLog, snapshotAt7, 7)).not.toThrow();
  });

  test.each<[string, RaftStart['snapshot'], string]>([
    ['is missing', null, 'the log begins after 7/3, but the latest snapshot is none'],
    ['ends below the floor', { ...snapshotAt7, index: 6 }, 'the latest snapshot is 6/3'],
    ['has a different term at the floor', { ...snapshotAt7, term: 2 }, 'the latest snapshot is 7/2'],
  ])('the core throws if the snapshot %s', (_name, snapshot, message) => {
    const recovered = { hardState, floor, lastIndex: 7 };
    expect(startWith(recovered, snapshot)).toThrow(InvariantViolation);
    expect(startWith(recovered, snapshot)).toThrow(message);
    expect(startWith(recovered, snapshotAt7)).not.toThrow();
  });
});

describe('an AppendEntries that overlaps the floor (compaction point)', () => {
  const compactedCore = () => {
    const raft = new Raft(
      {
        ...empty,
        clusterId,
        recovered: {
          hardState: { term: 3, votedFor: null },
          floor: { index: 7, term: 3, configuration: voters },
          lastIndex: 9,
          runs: [{ term: 3, firstIndex: 8 }],
          configurations: [],
        },
        snapshot: snapshotAt7,
        appliedIndex: 7,
      },
      seeded(1),
    );
    return raft;
  };
  const receiveAppend = (raft: Raft, prevLogIndex: number, terms: number[]) => {
    raft.receive(0, {
      clusterId,
      group: 'main',
      from: replica('n2'),
      to: { id: 'n1', incarnation: 'n1-incarnation' },
      message: appendEntries({
        term: 3,
        prev: [prevLogIndex, 2],
        entries: terms.map((term, position) => command(prevLogIndex + 1 + position, term)),
      }),
    });
    return raft.takeEffects();
  };

  test('matches if it starts below the floor, because those entries are committed', () => {
    const raft = compactedCore();
    receiveAppend(raft, 5, [2, 3, 3, 3, 3]);
    expect(raft.state.log.lastIndex).toBe(10);
    expect(raft.state.verifiedIndex).toBe(10);
  });

  test('changes nothing if it ends below the floor', () => {
    const raft = compactedCore();
    receiveAppend(raft, 3, [2, 2]);
    expect(raft.state.log.lastIndex).toBe(9);
    expect(raft.state.verifiedIndex).toBe(5);
  });

  test('throws if it has a different term at the floor', () => {
    expect(() => receiveAppend(compactedCore(), 7, [3])).toThrow(
      'has a conflicting entry at 7, but the local log is committed up to 7',
    );
  });
});

describe('wasMember (whether the replica was ever a committed member) after a start', () => {
  const others = votersOf('n2', 'n3');
  const withN1 = { ...others, learners: [memberOf('n1')] };
  const withOldIncarnation = {
    ...others,
    voters: [replica('n1', 1, 0), ...others.voters].map((one) => ({ ...one, address: '' })),
  };
  const at = (index: number, configuration: Configuration) => ({
    ...configurationEntry({ ...configuration, id: `${index}.1` }),
    index,
  });
  test.each([
    { what: 'the bootstrap configuration lists the replica', entries: [at(1, voters)], is: true },
    {
      what: 'only the latest configuration, which may be rolled back, lists the replica',
      entries: [at(1, others), at(2, withN1)],
      is: false,
    },
    {
      what: 'a configuration that was followed by another lists the replica',
      entries: [at(1, others), at(2, withN1), at(3, others)],
      is: true,
    },
    {
      what: 'only an aborted joint configuration lists the replica',
      entries: [at(1, others), at(2, { ...withN1, outgoing: others.voters }), at(3, others)],
      is: false,
    },
    {
      what: 'the replica was only a learner waiting to replace its old incarnation',
      entries: [at(1, others), at(2, { ...withOldIncarnation, learners: [memberOf('n1')] }), at(3, others)],
      is: false,
    },
  ])('is $is if $what', ({ entries, is }) => {
    expect(new Single({ entries }).state.wasMember).toBe(is);
  });
});

describe('bootstrapping a cluster', () => {
  test('writes entry 1 in term 1 with a vote for the bootstrapping replica itself, which campaigns at once', () => {
    const n1 = new Single({ entries: [], cluster: null });
    expect(n1.core.deadline).toBe(null);
    n1.core.bootstrap(0, clusterId, voters);
    n1.drain();
    expect(n1.writes).toEqual([
      {
        kind: 'write',
        writeId: { boot: 1, sequence: 1 },
        hardState: { term: 1, votedFor: { id: 'n1', incarnation: 'n1-incarnation' } },
        entries: [configurationEntry(voters)],
      },
    ]);
    expect(n1.core.deadline).toBe(0);
    n1.at(0);
    expect(n1.state.role).toBe('pre-candidate');
  });

  test('with a sole voter makes that voter the leader', () => {
    const n1 = new Single({ entries: [], cluster: null });
    n1.core.bootstrap(0, clusterId, votersOf('n1'));
    n1.drain().persistAll();
    expect(n1.state).toMatchObject({ role: 'leader', commitIndex: 2, hardState: { term: 2 } });
    expect(n1.applies).toMatchObject([{ from: 1, to: 2 }]);
  });

  test('on one of three replicas makes that replica the leader, and the others receive the configuration', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], {
      start: () => ({ entries: [], hardState: { term: 0, votedFor: null } }),
    });
    cluster.core('n1').bootstrap(0, clusterId, voters);
    cluster.drain(cluster.replica('n1'));
    cluster.run(200);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    for (const { applied } of cluster.replicas)
      expect(applied.map(({ kind }) => kind)).toEqual(['configuration', 'noop']);
  });

  test('resumes if only the vote of an earlier attempt reached the disk', () => {
    const votedFor = { id: 'n1', incarnation: 'n1-incarnation' };
    // A sole voter campaigns in term 2 before its first write has finished.
    for (const term of [1, 2]) {
      const n1 = new Single({ entries: [], hardState: { term, votedFor } });
      n1.core.bootstrap(0, clusterId, voters);
      expect([n1.core.state.log.lastIndex, n1.core.state.hardState.term]).toEqual([1, term]);
    }
    for (const hardState of [
      { term: 1, votedFor: null },
      { term: 2, votedFor: { id: 'n2', incarnation: 'n2-incarnation' } },
      { term: 1, votedFor, missing: { term: 1, index: 1 } },
    ]) {
      const { core } = new Single({ entries: [], hardState });
      expect(() => core.bootstrap(0, clusterId, voters)).toThrow('not empty');
    }
  });

  test('is refused if the replica is not empty, is not one of the voters, or belongs to another cluster', () => {
    const bootstrap =
      (n1: Single, configuration = voters, id = clusterId) =>
      () =>
        n1.core.bootstrap(0, id, configuration);
    expect(bootstrap(new Single())).toThrow(
      'cannot bootstrap a replica that is not empty: term 1, last index 1',
    );
    expect(bootstrap(new Single({ entries: [], hardState: { term: 3, votedFor: null } }))).toThrow(
      'not empty: term 3',
    );
    expect(bootstrap(new Single({ entries: [] }), votersOf('n2', 'n3'))).toThrow(
      'n1 (n1-incarnation) is not a voter',
    );
    expect(bootstrap(new Single({ entries: [] }), voters, 'another')).toThrow(
      'n1 belongs to cluster c0ffee00c0ffee00, not another',
    );
    expect(() => new Single().core.adoptCluster(0, 'another')).toThrow(InvariantViolation);
  });
});

describe('a storage that is reopened while the state machine keeps running', () => {
  test('applied entries that the log has lost count as committed, and are not applied again', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]), appliedIndex: 5 });
    expect(n1.state).toMatchObject({ commitIndex: 5, appliedIndex: 5, settledIndex: 0 });
    expect(n1.applies).toEqual([]);
    const entries = [command(4, 1), command(5, 1), command(6, 1)];
    n1.receive('n2', appendEntries({ term: 1, prev: [3, 1], entries, leaderCommit: 6 }));
    expect(n1.applies).toEqual([{ kind: 'apply', from: 6, to: 6 }]);
  });

  test('stale entries on disk at already applied indexes are replaced without an error', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1, 1]), appliedIndex: 4 });
    const entries = [command(3, 2), command(4, 2)];
    n1.receive('n2', appendEntries({ term: 2, prev: [2, 1], entries, leaderCommit: 3 }));
    expect(n1.state.log.runs.at(-1)).toEqual({ term: 2, firstIndex: 3 });
    expect(n1.state).toMatchObject({ commitIndex: 4, settledIndex: 3 });
    expect(n1.applies).toEqual([]);
  });

  test('the core throws if it is elected with a log that ends below its applied index', () => {
    const n1 = new Single({ entries: logOf(voters, [1, 1, 1]), appliedIndex: 5 });
    expect(() => n1.lead()).toThrow('elected in term 2 with a log that ends at 3, below the commit index 5');
  });
});
