import { describe, expect, test } from 'vitest';
import type { MemberId } from '../../../src/raft/identity.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { appendEntries } from '../../support/messages.ts';
import { clusterId, group, memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

const joinRequest = (address: string) =>
  ({ kind: 'JoinRequest', address, metadata: {}, lastLogIndex: 0 }) as const;
const silentAfterMs = 20 * defaultRaftOptions.electionTimeoutMaxMs;

describe('a node that sent a JoinRequest', () => {
  test('is marked as no longer asking to join (isSilent) a fixed time after its own last request', () => {
    const n1 = new Single();
    const activeNewcomers = () =>
      n1.state.newcomers.filter(({ isSilent }) => !isSilent).map(({ member }) => member.id);
    n1.receive('x', joinRequest('x:1'));
    n1.now = 100;
    n1.receive('y', joinRequest('y:1'));
    n1.now = 200;
    n1.receive('x', joinRequest('x:1'));
    expect(activeNewcomers()).toEqual(['y', 'x']);
    n1.at(99 + silentAfterMs);
    expect(activeNewcomers()).toEqual(['y', 'x']);
    n1.at(100 + silentAfterMs);
    expect(activeNewcomers()).toEqual(['x']);
    n1.at(200 + silentAfterMs);
    expect(activeNewcomers()).toEqual([]);
    expect(n1.state.timers.newcomers).toBeNull();
  });

  test('is marked as no longer asking to join (isSilent) once it becomes a member at the address that it reported', () => {
    const n1 = new Single({ configuration: votersOf('n1', 'n2') });
    for (const id of ['x', 'y'])
      n1.receive(id, joinRequest(id === 'x' ? memberOf('x').address : 'corrected:1'));
    const configuration = { ...votersOf('n1', 'n2', 'x', 'y'), id: '2.1' };
    n1.receive(
      'n2',
      appendEntries({
        term: 1,
        prev: [1, 1],
        entries: [{ kind: 'configuration', index: 2, term: 1, clusterId, configuration }],
        leaderCommit: 2,
      }),
    );
    expect(n1.state.commitIndex).toBe(2);
    expect(n1.state.newcomers.map(({ member, isSilent }) => [member.id, isSilent])).toEqual([
      ['x', true],
      ['y', false],
    ]);
  });
});

describe('a leader that inherits the readmission of n3', () => {
  const [n2, n3] = [memberOf('n2'), memberOf('n3')];
  const successor = { ...n3, incarnation: 'another' };
  const newLeader = (): Single =>
    new Single({ configuration: { ...votersOf('n1', 'n2', 'n3'), learners: [successor] } }).lead();
  const heartbeatRounds = (n1: Single, responders: readonly MemberId[]): void => {
    for (let count = 0; count < 30 && n1.state.change === null; count += 1) {
      n1.at(n1.state.timers.heartbeat ?? n1.now);
      const progress = { round: n1.state.lastRound, matchIndex: 2, verifiedIndex: 2 };
      for (const { id, incarnation } of responders) {
        n1.receiveEnvelope({
          clusterId,
          group,
          from: { id, incarnation, boot: 1 },
          to: memberOf('n1'),
          message: { kind: 'HeartbeatResponse', term: 2, ...progress, promiseMs: 500, stamp: 0 },
        });
      }
    }
  };

  test('lets the learner replace the old incarnation only after that has stopped responding', () => {
    const n1 = newLeader();
    heartbeatRounds(n1, [n2, n3, successor]);
    expect([n1.state.change, n1.events.filter(({ kind }) => kind.startsWith('membership'))]).toEqual([
      null,
      [],
    ]);
    heartbeatRounds(n1, [n2, successor]);
    expect(n1.state.change).not.toBeNull();
  });

  test.each([
    ['removes the learner if only the old incarnation responds', [n2, n3], []],
    ['keeps the learner if both incarnations respond', [n2, n3, successor], [successor]],
    ['keeps the learner if neither incarnation responds', [n2], [successor]],
  ])('%s', (_, responders, learners) => {
    const n1 = newLeader();
    heartbeatRounds(n1, responders);
    expect(n1.state.role).toBe('leader');
    const { voters } = votersOf('n1', 'n2', 'n3');
    expect(n1.state.configurations.at(-1)?.configuration).toMatchObject({ voters, learners });
  });
});
