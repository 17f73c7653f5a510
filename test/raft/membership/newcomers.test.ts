import { describe, expect, test } from 'vitest';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { clusterId, memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const ask = (address: string) => ({ kind: 'JoinRequest', address, metadata: {}, lastLogIndex: 0 }) as const;
const silentAfterMs = 20 * defaultRaftOptions.electionTimeoutMaxMs;

describe('a newcomer that sent a JoinRequest', () => {
  test('is marked silent a fixed time after its own last request', () => {
    const n1 = new Single();
    const asking = () =>
      n1.state.newcomers.filter(({ isSilent }) => !isSilent).map(({ member }) => member.id);
    n1.hear('x', ask('x:1'));
    n1.now = 100;
    n1.hear('y', ask('y:1'));
    n1.now = 200;
    n1.hear('x', ask('x:1'));
    expect(asking()).toEqual(['y', 'x']);
    n1.at(99 + silentAfterMs);
    expect(asking()).toEqual(['y', 'x']);
    n1.at(100 + silentAfterMs);
    expect(asking()).toEqual(['x']);
    n1.at(200 + silentAfterMs);
    expect(asking()).toEqual([]);
    expect(n1.state.timers.newcomers).toBeNull();
  });

  test('is marked silent once it becomes a member at the address that it reported', () => {
    const n1 = new Single({ configuration: votersOf('n1', 'n2') });
    for (const id of ['x', 'y']) n1.hear(id, ask(id === 'x' ? memberOf('x').address : 'corrected:1'));
    const configuration = { ...votersOf('n1', 'n2', 'x', 'y'), id: '2.1' };
    n1.hear('n2', {
      kind: 'AppendEntries',
      term: 1,
      prevLogIndex: 1,
      prevLogTerm: 1,
      entries: [{ kind: 'configuration', index: 2, term: 1, clusterId, configuration }],
      leaderCommit: 2,
    });
    expect(n1.state.commitIndex).toBe(2);
    expect(n1.state.newcomers.map(({ member, isSilent }) => [member.id, isSilent])).toEqual([
      ['x', true],
      ['y', false],
    ]);
  });
});
