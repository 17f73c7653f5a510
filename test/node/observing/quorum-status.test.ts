import { describe, expect, it } from 'vitest';
import { quorumOf } from '../../../src/node/base/quorum-status.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { memberOf, votersOf } from '../../raft/sample-log.ts';
import { Single } from '../../raft/single.ts';

const heartbeat = (round: number) =>
  ({ kind: 'Heartbeat', term: 2, round, leaderCommit: 0, freshness: null }) as const;

/** Advances the time without delivering any message. */
function wait(n1: Single, ms: number): void {
  n1.now += ms;
  n1.core.staleness(n1.now);
}

describe('the quorum status of a replica', () => {
  it('is reachable on a follower that has contact with its leader', () => {
    const n1 = new Single().receive('n2', heartbeat(1));
    expect(quorumOf(n1.state)).toEqual({ reachable: true, missing: [] });
  });

  it('is unreachable on a campaigning replica until another voter responds', () => {
    const n1 = new Single().at(500);
    n1.at(n1.core.deadline ?? 0);
    expect(quorumOf(n1.state)).toEqual({
      reachable: false,
      missing: [
        { id: 'n2', sinceMs: null },
        { id: 'n3', sinceMs: null },
      ],
    });
    n1.receive('n3', { kind: 'PreVoteResponse', term: 1, granted: false });
    expect(quorumOf(n1.state)).toEqual({ reachable: true, missing: [{ id: 'n2', sinceMs: null }] });
  });

  it('becomes unreachable on a leader without recent contact, with the time since each voter was last seen', () => {
    const n1 = new Single({ options: { checkQuorum: false, clockGapMs: 1_000_000 } }).lead();
    n1.receive('n3', { kind: 'VoteResponse', term: 2, granted: true });
    expect(quorumOf(n1.state)).toEqual({ reachable: true, missing: [] });
    wait(n1, 2000);
    expect(quorumOf(n1.state).missing).toEqual([]);
    wait(n1, 1);
    expect(quorumOf(n1.state)).toEqual({
      reachable: false,
      missing: [
        { id: 'n2', sinceMs: 2001 },
        { id: 'n3', sinceMs: 2001 },
      ],
    });
  });

  it('becomes unreachable on a learner that loses contact with its leader, although it never campaigns', () => {
    const configuration: Configuration = { ...votersOf('n2', 'n3', 'n4'), learners: [memberOf('n1')] };
    const n1 = new Single({ configuration }).receive('n2', heartbeat(1));
    wait(n1, 999);
    expect(quorumOf(n1.state)).toEqual({ reachable: true, missing: [] });
    n1.at(1000);
    expect(n1.core.deadline).toBe(null);
    wait(n1, 1001);
    expect(quorumOf(n1.state)).toEqual({
      reachable: false,
      missing: [
        { id: 'n2', sinceMs: 2001 },
        { id: 'n3', sinceMs: null },
        { id: 'n4', sinceMs: null },
      ],
    });
  });
});
