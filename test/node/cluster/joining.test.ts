import { describe, expect, it } from 'vitest';
import { Joining } from '../../../src/node/membership/joining.ts';
import { type Configuration, emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { JoinAnswer, JoinOutcome } from '../../../src/raft/message.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { ManualClock } from '../manual-clock.ts';

const self = { id: 'n1', incarnation: 'i', boot: 3 };
const member = (id: string) => ({ id, incarnation: 'i', address: id });
const listing = (...ids: string[]): Configuration => ({
  ...emptyConfiguration,
  id: '1.1',
  voters: ids.map(member),
});

/**
 * Sets up `Joining` for a replica that has no cluster (null), or whose log contains just the given
 * configuration.
 */
function joiningOf(configuration: Configuration | null, seeds: string[] = ['s1', 's2']) {
  const clock = new ManualClock();
  const calls: string[] = [];
  const state = {
    self,
    leader: null as { id: string; incarnation: string } | null,
    removed: false,
    wasMember: false,
    commitIndex: 0,
    clusterId: (configuration === null ? null : 'c') as string | null,
    log: { lastIndex: configuration === null ? 0 : 9, floorIndex: 0 },
    configurations: [
      { index: configuration === null ? 0 : 1, configuration: configuration ?? emptyConfiguration },
    ],
    options: defaultRaftOptions,
  };
  const joining = new Joining(
    state as unknown as RaftState,
    {
      clock,
      metadata: { zone: 'a' },
      seeds: seeds.map((id) => ({ id, address: `${id}:1` })),
      address: () => 'here',
    },
    {
      send: (to, { address, lastLogIndex }) => calls.push(`ask ${to} ${address} ${lastLogIndex}`),
      answered: (from, { answer }) => calls.push(`${from} says ${answer}`),
      retired: () => calls.push('retired'),
      bootRolledBack: () => calls.push('boot went back'),
      removed: () => calls.push('removed'),
      hintsChanged: () => {},
    },
  );
  const answer = (outcome: JoinOutcome, leader: JoinAnswer['leader'] = null): void =>
    joining.onAnswer(
      {
        clusterId: 'c',
        group: 'default',
        from: { id: 's1', incarnation: 'i', boot: 1 },
        to: { id: 'n1', incarnation: 'i' },
        message: { kind: 'JoinAnswer', answer: outcome, boot: 3, leader },
      },
      { kind: 'JoinAnswer', answer: outcome, boot: 3, leader },
    );
  return { clock, calls, state, joining, answer };
}

describe("a replica's requests to join the cluster", () => {
  it('are sent repeatedly by a replica without data until it has a leader', () => {
    const { clock, calls, state, joining } = joiningOf(null);
    joining.afterDrain();
    clock.advance(299);
    expect(calls).toEqual([]);
    clock.advance(1);
    expect(calls).toEqual(['ask s1 here 0', 'ask s2 here 0']);
    clock.advance(300);
    expect(calls).toHaveLength(4);
    state.leader = { id: 's1', incarnation: 'i' };
    state.configurations = [{ index: 1, configuration: listing('s1', 'n1') }];
    state.log.lastIndex = 1;
    joining.afterDrain();
    clock.advance(10_000);
    expect(calls).toHaveLength(4);
    expect([clock.timersSet, joining.hints]).toEqual([0, []]);
  });

  it('continue while the local log does not list the leader, whose address is therefore unknown', () => {
    const { clock, calls, state, joining, answer } = joiningOf(listing('n1', 'n2'));
    state.leader = { id: 'n7', incarnation: 'i' };
    joining.afterDrain();
    clock.advance(300);
    expect(calls).toEqual(['ask n2 here 9', 'ask s1 here 9', 'ask s2 here 9']);
    answer('ask-leader', { id: 'n7', address: 'n7:1' });
    expect(joining.hints[0]).toEqual({ id: 'n7', incarnation: null, address: 'n7:1' });
    clock.advance(300);
    expect(calls.slice(4)).toEqual(['ask n7 here 9', 'ask n2 here 9', 'ask s1 here 9', 'ask s2 here 9']);
  });

  it('are postponed by two election timeouts when an empty replica stores the id of a cluster that contacted it, however long it has already waited', () => {
    const { clock, calls, state, joining } = joiningOf(null);
    joining.afterDrain();
    clock.advance(299);
    state.clusterId = 'c';
    clock.advance(2 * defaultRaftOptions.electionTimeoutMaxMs);
    expect(calls).toEqual([]);
    clock.advance(1);
    expect(calls).toEqual(['ask s1 here 0', 'ask s2 here 0']);
  });

  it('are sent by a member only after two maximum election timeouts without a leader', () => {
    const { clock, calls, joining, state } = joiningOf(listing('n1', 'n2'), []);
    joining.afterDrain();
    clock.advance(2 * defaultRaftOptions.electionTimeoutMaxMs - 1);
    expect(calls).toEqual([]);
    clock.advance(1);
    expect(calls).toEqual(['ask n2 here 9']);
    state.leader = { id: 'n2', incarnation: 'i' };
    joining.afterDrain();
    state.leader = null;
    joining.afterDrain();
    clock.advance(2 * defaultRaftOptions.electionTimeoutMaxMs - 1);
    expect(calls).toHaveLength(1);
  });

  it('are never sent by a sole voter, a replica without seeds, or a removed replica', () => {
    const [sole, withoutSeeds, removed] = [
      joiningOf(listing('n1')),
      joiningOf(null, []),
      joiningOf(listing('n2')),
    ];
    removed.state.removed = true;
    for (const { joining, clock, calls } of [sole, withoutSeeds, removed]) {
      joining.afterDrain();
      clock.advance(60_000);
      expect(calls).toEqual([]);
    }
  });

  it('that are answered with `waiting-for-operator` (only an operator can admit it) make the replica consider itself removed only if it was once a member', () => {
    const stranger = joiningOf(null);
    const member = joiningOf(listing('n1', 'n2'));
    member.state.wasMember = true;
    for (const { joining, clock, answer } of [stranger, member]) {
      joining.afterDrain();
      clock.advance(2_000);
      answer('waiting-for-operator');
    }
    expect(stranger.calls).not.toContain('removed');
    expect(member.calls).toContain('removed');
  });

  it('that a deposed leader answers with `waiting-for-operator` do not stop a replica that was just added', () => {
    const { clock, calls, state, joining, answer } = joiningOf(listing('n1', 'n2'));
    joining.afterDrain();
    clock.advance(2_000);
    state.wasMember = true;
    joining.afterDrain();
    clock.advance(499);
    answer('waiting-for-operator');
    expect(calls).not.toContain('removed');
    clock.advance(1);
    answer('waiting-for-operator');
    expect(calls).toContain('removed');
  });

  it('are sent immediately by a member that its own log shows as removed, once it has no leader', () => {
    const { clock, calls, state, joining, answer } = joiningOf(listing('n2'), []);
    state.wasMember = true;
    state.leader = { id: 'n2', incarnation: 'i' };
    joining.afterDrain();
    clock.advance(10_000);
    expect(calls).toEqual([]);
    state.leader = null;
    joining.afterDrain();
    clock.advance(0);
    expect(calls).toEqual(['ask n2 here 9']);
    // The replica was added again, and a leader that its log does not list makes contact before the previous
    // leader's answer arrives.
    state.leader = { id: 'n7', incarnation: 'i' };
    answer('waiting-for-operator');
    expect(calls).not.toContain('removed');
    state.leader = null;
    answer('waiting-for-operator');
    expect(calls).toContain('removed');
  });

  it('must be in progress for an answer to count: an answer before the first request or after stop() is ignored', () => {
    const { calls, clock, joining, answer } = joiningOf(null);
    joining.afterDrain();
    answer('retired');
    expect(calls).toEqual([]);
    clock.advance(300);
    joining.stop();
    answer('retired');
    expect(calls).not.toContain('retired');
    expect(clock.timersSet).toBe(0);
  });
});
